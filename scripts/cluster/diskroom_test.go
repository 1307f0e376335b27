package cluster

import (
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"hb/core/api"
)

func TestAMachineGetsOnlyTheFilesForWhichItReportsRoom(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := block(t, 10, 2)
	large, small := c.nodes[0], c.nodes[1]
	for _, n := range c.nodes {
		n.Args = append(n.Args, "--slots", "1")
	}
	work := filepath.Join(small.Data(), "work")
	mountSmall(t, work, "8m")
	c.startAll()
	c.must(large, "wait", "ready", "leader", "members=2", "--timeout", "90s")
	c.must(large, "run", "--on", small.Name, "--", "sleep", "2") // its reports include the disk
	list := c.script(large, `
		head -c 12582912 /dev/urandom >a; cp a b; echo >c; echo >d
		printf '%s\n' a b c d | hb submit --each - --send {} -- sh -c '[ $(wc -c <"$1") = 1 ] || sleep 600' sh {}`)
	line := func(n string) (task api.Task) {
		c.json(large, &task, "task", "show", list+"."+n)
		return task
	}
	c.eventually("the small lines have succeeded", time.Minute, func() bool {
		return line("3").Status == "succeeded" && line("4").Status == "succeeded"
	})
	waiting := line("2")
	if len(waiting.Attempts) > 0 || waiting.Waiting == nil {
		t.Fatalf("the second large line is %s after %d attempts, want it to wait without any", waiting.Status, len(waiting.Attempts))
	}
	if want := regexp.MustCompile(`n2 has room on its disk for 7\.\dM, and the files take 12M`); !want.MatchString(*waiting.Waiting) {
		t.Errorf("it waits because %q, want %q in that", *waiting.Waiting, want)
	}
	if err := syscall.Mount("", work, "", syscall.MS_REMOUNT, "size=64m"); err != nil {
		t.Fatal(err)
	}
	c.eventually("the line runs on the disk that has grown", time.Minute, func() bool { return line("2").Status == "running" })
	if got := len(line("2").Attempts); got != 1 {
		t.Errorf("the line has had %d attempts, want 1", got)
	}
	c.must(large, "task", "cancel", list)
}
