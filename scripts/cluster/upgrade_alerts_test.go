package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/wire/released"
)

func TestARollingUpgradeRepeatsNoAlertAndLosesNone(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	old := older(t, released.Last(t).Commit)
	c := loopback(t, 3)
	for _, n := range c.nodes {
		n.Program = old
	}
	c.startAll()
	a := c.nodes[0]
	c.must(a, "wait", "members=3", "voters=3", "--timeout", "120s")
	dir := t.TempDir()
	touch := func(name string) {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	// expect waits until the channel mail or chat has sent as many messages as it should, and compares them.
	expect := func(channel string, want ...string) {
		t.Helper()
		var got []string
		c.eventually(channel+" has sent "+strings.Join(want, ", "), 3*time.Minute, func() bool {
			sent, _ := os.ReadFile(filepath.Join(dir, channel)) // it does not exist before the first message
			got = strings.Fields(string(sent))
			return len(got) >= len(want)
		})
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("%s has sent %q, want %q", channel, got, want)
		}
	}
	run := func(job string) {
		t.Helper()
		c.hb(a, "task", "wait", "--timeout", "60s", strings.TrimSpace(c.must(a, "schedule", "run", job)))
	}
	const send = `cd "$0" && test -e "$1-works" && echo "$HB_EVENT_KIND:$HB_EVENT_NAME" >>"$1"`
	touch("mail-works")
	for _, channel := range []string{"mail", "chat"} {
		for _, kind := range []string{"failing", "overdue", "recovered"} {
			c.must(a, "schedule", "add", channel+"-"+kind, "--event", kind+":broken,late", "--", "sh", "-c", send, dir, channel)
		}
	}
	c.must(a, "schedule", "add", "broken", "@yearly", "--all", "--", "test", "-e", filepath.Join(dir, "repaired"))
	c.must(a, "schedule", "add", "late", "@yearly", "--overdue-after", "1s", "--", "true")
	run("broken")
	expect("mail", "failing:broken", "overdue:late")
	for _, alert := range []string{"mail-failing", "mail-overdue"} { // a shutdown would have them run again
		var sc api.Schedule
		c.json(a, &sc, "schedule", "show", alert)
		c.must(a, "task", "wait", "--timeout", "60s", *sc.Task)
	}

	for _, n := range c.nodes {
		if err := n.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		if err := n.Wait(); err != nil {
			t.Errorf("%s ended with %v:\n%s", n.Name, err, n.Log)
		}
		n.Cmd = nil
		n.Program = ""
		c.start(n)
		for _, each := range c.nodes {
			c.must(each, "wait", "ready", "members=3", "voters=3", "--timeout", "120s")
		}
	}
	c.eventually("the feature level has risen", time.Minute, func() bool { return c.status(a).Features.Cluster == int(core.FeaturesNow) })
	run("broken")
	if r := c.hb(a, "check"); !strings.Contains(r.out, "broken") || !strings.Contains(r.out, "late") {
		t.Errorf("hb check says %q, want both jobs", r.out)
	}
	touch("chat-works")
	expect("chat", "failing:broken", "overdue:late")
	touch("repaired")
	run("broken")
	expect("mail", "failing:broken", "overdue:late", "recovered:broken")
	c.must(a, "schedule", "add", "late", "@yearly", "--replace", "--overdue-after", "1h", "--", "true")
	run("late")
	for _, channel := range []string{"mail", "chat"} {
		expect(channel, "failing:broken", "overdue:late", "recovered:broken", "recovered:late")
	}
}
