package cluster_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// A watchedPage is one kind of page, open in a window of its own.
type watchedPage struct {
	*browser
	hash              string
	root              string // selects the page
	focused, selected string // select what its user holds
	// shows returns a pattern for the text of the page after so many steps of its work.
	shows func(steps int) string
}

// A watch is a cluster with work that advances in steps, and a page of each kind that shows it.
type watch struct {
	*realCluster
	pages []*watchedPage
	steps int
}

// startWatch submits work to a member, and opens each kind of page at a link of its own. Only with
// seesOutput may the user of the pages see what tasks print.
func startWatch(b *browser, c *realCluster, member string, seesOutput bool, link func() string) *watch {
	b.t.Helper()
	b.expectsOutage = true
	task := c.must("", slices.Concat([]string{"submit", "--on", member, "--name", "backup"}, c.gated("0", "1", "2", "3", "never"))...)
	list := c.must("0\n1\n2\n3\nnever\n", slices.Concat([]string{"submit", "--on", member, "--name", "encode", "--each", "-", "--parallel", "1"}, c.gated("{}"))...)
	c.must("", "schedule", "add", "nightly", "@yearly", "--on", member, "--", "true")
	w := &watch{realCluster: c, steps: -1}
	w.advance()

	const dialog = "#detail[open]"
	listProgress := func(steps int) string { return fmt.Sprintf(`/%d of 5 ended/`, steps+1) }
	w.pages = []*watchedPage{
		{root: "#all", focused: "#schedules a.name", selected: "#lists .command", shows: listProgress},
		{hash: "task=" + list, root: dialog, focused: "#detail tbody a", selected: "#detail pre.command", shows: listProgress},
		{hash: "task=" + task, root: dialog, focused: "#detail pre.command", selected: "#detail .remedy code", shows: func(steps int) string {
			if !seesOutput {
				return `/runs for.*Output\s+[^\n]*may not/s`
			}
			lines := []string{"passed 0", "passed 1", "passed 2", "passed 3"}
			return `/Output\s+` + strings.Join(lines[:steps+1], `\s+`) + `\s*$/`
		}},
		{hash: "schedule=nightly", root: dialog, focused: "#detail tbody a", selected: "#detail pre.command", shows: func(steps int) string {
			return fmt.Sprintf(`/%d submitted/`, steps+1)
		}},
		{hash: "member=" + c.member(member).ID, root: dialog, focused: "#detail .rows a", selected: "#detail h2", shows: func(steps int) string {
			return fmt.Sprintf(`/(nightly: true.*){%d}/s`, steps+1)
		}},
	}
	for _, p := range w.pages {
		p.browser = b.newWindow()
		p.open(link())
		p.sees("#members", "/web1/")
		p.eval(fmt.Sprintf(`location.hash = %q`, p.hash))
		p.sees(p.root, p.shows(0))
		p.hold(p.focused, p.selected)
	}
	return w
}

// advance lets the task print a line, ends a line of the list, and runs the schedule.
func (w *watch) advance() {
	w.t.Helper()
	w.steps++
	w.openGate(strconv.Itoa(w.steps))
	w.ended("", "schedule", "run", "nightly")
}

// wrongAdvice matches what is untrue of a cluster of which only the page's node is away.
var wrongAdvice = regexp.MustCompile(`hb join|hb init|--timeout|No leader|all is well`)

// seesOutage waits until each page says why it is old, and checks that it has kept its content.
func (w *watch) seesOutage(why string) {
	w.t.Helper()
	for _, p := range w.pages {
		p.sees(p.root, why)
		p.sees(p.root, `/is from [\d -]*\d\d:\d\d:\d\d/`)
		p.sees(p.root, p.shows(w.steps))
		p.sees("#state", `/no answer/`)
		if said := wrongAdvice.FindString(p.text("body")); said != "" {
			w.t.Errorf("during the outage #%s says %q", p.hash, said)
		}
		p.keep("old-"+strings.Split(p.hash, "=")[0], 800)
	}
}

// seesRecovery advances the work, and waits until each page shows that and has nothing old.
func (w *watch) seesRecovery(when string) {
	w.t.Helper()
	w.must("", "wait", "leader", "--timeout", "60s")
	w.advance()
	for _, p := range w.pages {
		p.sees(p.root, p.shows(w.steps))
		p.until(`!document.querySelector(".old") && !/no answer$/.test(document.querySelector("#state").textContent)`)
		p.stillHolds(when + ", on #" + p.hash + ",")
	}
}

// freeze stops the process of the pages' node until their requests have timed out.
func (w *watch) freeze() {
	w.t.Helper()
	w.signal("web1", syscall.SIGSTOP)
	w.seesOutage(`/does not answer in time/`)
	w.signal("web1", syscall.SIGCONT)
	w.seesRecovery("after a freeze")
}

func TestEveryPageOutlastsARestartAndAFreezeOfItsNode(t *testing.T) {
	b := startBrowser(t)
	c := startDevCluster(t, 3)
	c.must("", "leader", "transfer", "web2")
	w := startWatch(b, c, "web2", true, func() string { return openPage(t, c.socket) })
	b.open(openPage(t, c.socket))
	b.sees("#trips", `/All 3 members/`)

	c.stop("web1")
	w.seesOutage(`/no node answers/`)
	b.eval(`document.querySelector("#probe").click()`)
	b.sees("#trips", `/All 3 members/`)
	b.visit("schedule=nightly", `/no node answers/`)
	c.start("web1")
	w.seesRecovery("after a restart")
	b.sees("#detail", `/2 submitted/`)
	b.until(`!document.querySelector(".old") && document.querySelector("#trips table")`)

	w.freeze()
	b.complaints()
}
