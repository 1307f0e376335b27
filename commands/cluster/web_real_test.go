package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// visit opens a view by its URL, and waits until its text matches a JavaScript regular expression.
func (b *browser) visit(hash, pattern string) {
	b.t.Helper()
	b.eval(fmt.Sprintf(`location.hash = %q`, hash))
	b.until(pattern + `.test(document.querySelector("#detail[open]").innerText)`)
}

// advice returns the commands that the open view advises.
func (b *browser) advice() []string {
	b.t.Helper()
	return strings.Split(b.eval(`[...document.querySelectorAll("#detail .remedy code")].map((c) => c.textContent).join("\n")`).(string), "\n")
}

// fits keeps pictures of the view, and checks that it needs no sceverywhere to the side.
func (b *browser) fits(name string) {
	b.t.Helper()
	for _, width := range []int{360, 1280} {
		b.size(width, false)
		if b.eval(`[document.documentElement, document.querySelector("#detail")].some((e) => e.scrollWidth > e.clientWidth)`) == true {
			b.t.Errorf("%s is wider than a window of %d", name, width)
		}
		b.keep(name, width)
	}
}

func TestThePagesOfARealClusterAndAllTheirAdvice(t *testing.T) {
	const markup = "<img src=x onerror=alert(1)>"
	b := startBrowser(t)
	c := startDevCluster(t, 3)

	c.must("", "schedule", "add", "nightly", "@yearly", "--on", "web2", "--", "sh", "-c", "sleep 0.$(($$ % 3)); echo done")
	for range 5 {
		c.ended("", "schedule", "run", "nightly")
	}
	c.must("", "schedule", "add", "nightly", "@yearly", "--replace", "--on", "web3", "--", "sh", "-c", "seq 5000; echo '"+markup+"'; exit 3")
	failed := c.ended("", "schedule", "run", "nightly")
	everywhere := c.ended("", "submit", "--all", "--", "true")
	var lines strings.Builder
	for n := 1; n <= 10_000; n++ {
		fmt.Fprintf(&lines, "%s %d\n", markup, n)
	}
	list := c.ended(lines.String(), "submit", "--each", "-", "--name", markup, "--", "test", "{}", "!=", markup+" 9876")
	c.must("", "leader", "transfer", "web1")
	c.kill("web3")
	c.must("", "wait", "members=2", "--timeout", "60s")
	running := c.must("0\n0\n600\n", "submit", "--each", "-", "--name", "encode", "--", "sleep", "{}")

	b.open(openPage(t, c.socket))
	b.until(`/2 of 3 ended/.test(document.querySelector("#lists").innerText) && /dead/.test(document.querySelector("#members").innerText)`)
	b.until(`document.querySelector("#schedules li")`)
	b.fits("front")

	if top := c.must("", "top", "-o", "table"); !strings.Contains(top, "list encode: 2 of 3 (66%)") {
		t.Errorf("hb top shows:\n%s", top)
	}

	// hb doctor would broadcast, so of the front page's advice only that is left out.
	const remedies = `[...document.querySelectorAll("#wrong .remedy li")].flatMap((li) => li.textContent.match(/: (hb (?!doctor).*)$/)?.[1] ?? []).join("\n")`
	front := strings.Split(b.eval(remedies).(string), "\n")
	var advised []string
	for _, view := range []struct{ name, hash, pattern string }{
		{"schedule", "schedule=nightly", `/last 6 runs.*failed exit 3\s+web3.*(succeeded\s+web2.*){5}/s`},
		{"failed-run", "task=" + failed, `/schedule was edited.*differs in: command.*ran on web3, and the last success on web2.*only the end.*5000\n<img/s`},
		{"list", "task=" + list, `/10,000 of 10,000 ended, 1 failed.*line\s+9876\s+failed exit 1\s+web.\s+<img[^\n]* 9876\s+1\s+succeeded/s`},
		{"line", "task=" + list + ".9876", `/part of.*--only 9876/s`},
		{"all", "task=" + everywhere, `/3 of 3 ended/`},
		{"running-line", "task=" + running + ".3", `/task cancel .*\.3/`},
		{"running-list", "task=" + running, `/2 of 3 ended/`},
	} {
		b.visit(view.hash, view.pattern)
		b.fits(view.name)
		advised = append(advised, b.advice()...)
	}
	for _, name := range []string{"web2", "web3"} {
		hash := b.eval(`[...document.querySelectorAll("#members a")].find((a) => a.querySelector("bdi").textContent === "` + name + `").hash`)
		b.visit(hash.(string), `/hb \w+ `+name+`/`)
		advised = append(advised, b.advice()...)
	}

	b.visit("task="+list, `/10,000 of/`)
	b.eval(`{ const box = document.querySelector("#detail input"); box.value = "> 777"; box.dispatchEvent(new Event("input")) }`)
	b.until(`document.querySelectorAll("#detail tbody tr").length === 11`)
	b.eval(`{ document.querySelector("#detail").close(); const box = document.querySelector("#find"); box.value = "NIGHT"; box.dispatchEvent(new Event("input")) }`)
	const filtered = `document.querySelectorAll("#schedules li").length === 1 && document.querySelectorAll("#tasks li").length === 1 && !document.querySelector("#members li")`
	b.until(filtered + ` && location.search === "?find=NIGHT" && !location.hash`)
	b.open(b.eval(`location.origin + location.pathname`).(string) + "?find=nigh#schedule=nightly")
	b.until(filtered + ` && document.querySelector("#find").value === "nigh" && document.querySelector("#detail[open] .durations a")`)
	if n := b.eval(`document.images.length`); n != 0.0 {
		t.Errorf("%v images", n)
	}
	b.complaints()

	for _, command := range front {
		if !slices.Contains(advised, command) {
			advised = slices.Insert(advised, 0, command)
		}
	}
	// The output of web3 is gone with it, and hb logs says so.
	for _, command := range advised {
		args := strings.Fields(command)[1:]
		switch args[0] {
		case "drain": // it would wait for the tasks that other advice has started
			args = append(args, "--no-wait")
		case "forget": // it would ask
			args = append(args, "--yes")
		}
		out, complaints, err := c.hb("", args...)
		switch {
		case command == "hb logs "+failed:
			if !strings.HasSuffix(out, "5000\n"+markup) || !strings.Contains(complaints, "only the end") {
				t.Errorf("%s prints %.100q and %q", command, out, complaints)
			}
		case command == "hb task cancel "+running && strings.Contains(complaints, "already ended"): // with its last line
		case err != nil && !strings.Contains(complaints, "is missing here"):
			t.Errorf("the page advises %s: %v: %s", command, err, complaints)
		}
	}
	if len(advised) < 15 || len(front) < 3 {
		t.Errorf("the pages advise only %q", advised)
	}
}
