package cluster_test

import (
	"bufio"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hb/commands/apptest"
	"hb/core/text/shellwords"
)

// pictures is for people: whether the page looks well is not a thing that a test can judge.
var pictures = flag.String("pictures", "", "have the tests of hb web put pictures of the page into `DIR`")

// openPage runs hb web for a node, and gives the link that it prints.
func openPage(t *testing.T, socket string) string {
	t.Helper()
	hb := exec.Command(apptest.Program(), "web", "--no-browser", "--socket", socket)
	hb.Args[0] = "hb"
	out, err := hb.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := hb.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		hb.Process.Kill()
		hb.Wait()
	})
	link, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(link)
}

// show opens the page of a scene, and waits until it is whole.
func (b *browser) show(s *scene) {
	b.t.Helper()
	jobs := min(s.tasks, 4)
	if s.name != "" { // the newest task has a command of its own
		jobs++
	}
	b.open(openPage(b.t, serveScene(b.t, s)))
	b.until(fmt.Sprintf(`document.querySelectorAll("#members li").length === %d && document.querySelectorAll("#tasks li").length === %d && document.querySelector("#trips").textContent && document.querySelector("#lanes .lane")`,
		s.members, jobs))
}

// keep writes a picture, if somebody wants to look.
func (b *browser) keep(name string, width int) {
	if *pictures != "" {
		b.picture(filepath.Join(*pictures, fmt.Sprintf("%s-%d.png", name, width)))
	}
}

func TestThePageFitsEveryScreenWhateverThereIs(t *testing.T) {
	b := startBrowser(t)
	for _, c := range []struct {
		name, state string
		scene       scene
	}{
		{"nothing", "all is well", scene{members: 1}},
		{"three", "all is well", scene{members: 3, tasks: 40}},
		{"three-trouble", "1 thing to look at", scene{members: 3, tasks: 40, trouble: true}},
		{"hundred", "all is well", scene{members: 100, tasks: 10_000}},
		{"trouble", "2 things to look at", scene{members: 100, tasks: 400, trouble: true}},
	} {
		b.show(&c.scene)
		b.until(`document.querySelector("#state").textContent === "` + c.state + `"`)
		for _, width := range []int{360, 1280, 2560} {
			b.size(width, width == 1280)
			if over := b.eval(`document.documentElement.scrollWidth - document.documentElement.clientWidth`); over != 0.0 {
				t.Errorf("%s is %v wider than a window of %d", c.name, over, width)
			}
			if top := b.eval(`Math.max(...["#timeline", "#events", "#schedules"].map((at) => document.querySelector(at).getBoundingClientRect().top))`); width == 1280 && top.(float64) > 600 {
				t.Errorf("%s: the timeline, events or schedules begin only at %v", c.name, top)
			}
			if top := b.eval(`document.querySelector("#figures").getBoundingClientRect().top`); width == 1280 && top.(float64) > 600 {
				t.Errorf("%s: the load begins only at %v", c.name, top)
			}
			b.keep(c.name, width)
		}
	}
	if worst := b.eval(`document.querySelector("#wrong .what").textContent`); worst != "no leader: 3 of 5 voters are dead: web2, web3, web4" {
		t.Errorf("first it says %q", worst)
	}
	b.complaints()
}

func TestLargeTextOverlapsNothing(t *testing.T) {
	const spilling = `[...document.querySelectorAll(".rows li > *, .rows li > a > *")]
		.filter((e) => e.clientWidth && e.scrollWidth > e.clientWidth + 1 && getComputedStyle(e).overflowX === "visible")
		.map((e) => e.textContent).join()`
	b := startBrowser(t)
	b.show(&scene{members: 3, tasks: 40})
	b.sees("#schedules", `/succeeded/`)
	b.eval(`document.documentElement.style.fontSize = "24px"`)
	for _, width := range []int{600, 1280} {
		b.size(width, false)
		b.eval(`document.querySelector("#schedules").scrollIntoView(); new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))`)
		if got := b.eval(spilling); got != "" {
			t.Errorf("in a window of %d, these are wider than their columns: %v", width, got)
		}
		b.keep("large", width)
	}
	b.complaints()
}

func TestTheTimelineStartsWithTheRangeThatHasTheEvents(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the range of the timeline is NOT tested in this run")
	}
	const pressed = `document.querySelector("#timeline [aria-pressed=true]").textContent`
	b := startBrowser(t)
	for age, want := range map[time.Duration]string{time.Minute: "5 min", 20 * time.Minute: "1 h", 3 * time.Hour: "24 h", 30 * time.Hour: "24 h"} {
		b.open("about:blank")
		b.show(&scene{members: 1, founded: age})
		if got := b.eval(pressed); got != want {
			t.Errorf("with one event %v ago the range is %v, want %s", age, got, want)
		}
	}
	b.eval(`document.querySelectorAll("#timeline .choice button")[1].click(); dispatchEvent(new Event("resize"))`)
	if got := b.eval(pressed); got != "1 h" {
		t.Errorf("the user chose 1 h, and the range is %v", got)
	}
	b.complaints()
}

// Names come from whoever may start a node or submit a task.
func TestThePageShowsNamesAsTheyAreAndIsUsedByKeyboard(t *testing.T) {
	b := startBrowser(t)
	name := "<img src=x onerror=alert(1)>\u202e"
	b.show(&scene{members: 3, worker: true, tasks: 12, name: name})
	b.eval(`document.querySelectorAll("#tasks .choice button")[1].click()`)
	b.until(`document.querySelector("#more-tasks")`)
	b.eval(`document.querySelector("#more-tasks").click()`)
	b.until(`document.querySelectorAll("#tasks li").length === 12`)
	shown := strings.ReplaceAll(name, "\u202e", `\u202e`)
	for at, want := range map[string]string{"#members bdi": shown, "#tasks .rows .command": "python3: " + shellwords.Quote(name)} {
		if got := b.eval(`document.querySelector("` + at + `").textContent`); got != want {
			t.Errorf("%s shows %q, want %q", at, got, want)
		}
	}
	if n := b.eval(`document.images.length`); n != 0.0 {
		t.Errorf("%v images", n)
	}
	b.size(1280, false)
	b.until(`/spot\s+1 worker, 2 running.*7 waiting, the oldest for 5 min/s.test(document.querySelector("#pools").innerText)`)
	b.keep("pools", 1280)
	b.eval(`document.querySelector("#tasks .rows li:nth-child(3) a").focus()`)
	b.press("Enter", 13)
	b.until(`document.querySelector("#detail[open] pre[role=log]").textContent.includes("ok  step 40 of 40 <b>&amp;\nwarning: 3 files")`) // while it runs
	b.keep("task", 1280)
	b.press("Escape", 27)
	b.until(`!document.querySelector("#detail").open && document.activeElement.closest("#tasks li:nth-child(3)") && location.hash === ""`)
	b.eval(`document.querySelector("#members a").focus()`)
	b.press("Enter", 13)
	b.until(`document.querySelector("#detail[open] .rows li")`)
	b.until(`document.querySelector("#detail").textContent.includes("0 of 8 cpus, 0 B of 32.0 GiB mem")`)
	b.keep("member", 1280)
	b.eval(`[...document.querySelectorAll("#members a")].find((a) => a.textContent.includes("worker")).click()`)
	b.until(`/spot.*a=<img src=x>.*hb doctor/s.test(document.querySelector("#detail").textContent) && !document.images.length`)
	b.complaints()
}

// complaints fails the test for what the browser has found wrong with the page.
func (b *browser) complaints() {
	b.t.Helper()
	if len(b.errors) > 0 {
		b.t.Errorf("the browser complains: %s", strings.Join(b.errors, "\n"))
	}
}
