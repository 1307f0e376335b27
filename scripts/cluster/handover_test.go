package cluster

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"hb/core/api"
	"hb/core/files/space"
	"hb/netutil/nettest"
)

// script runs a shell script with an hb that asks n, and returns what it has printed.
func (c *cluster) script(n *node, script string) string {
	c.t.Helper()
	r := output(c.t, c.shell(n, script))
	if r.code != 0 {
		c.t.Fatalf("on %s: exit %d of %s\n%s%s", n.Name, r.code, script, r.out, r.err)
	}
	return strings.TrimSpace(r.out)
}

// copiesOn returns the copies of results that a member has.
func copiesOn(n *node) []string {
	files, _ := filepath.Glob(filepath.Join(n.Data(), "results", "*", "*[0-9]")) // the pattern is valid
	return files
}

func (c *cluster) countCopies(members []*node) (n int) {
	for _, m := range members {
		n += len(copiesOn(m))
	}
	return n
}

// powerOff makes a machine vanish without a word.
func (c *cluster) powerOff(l *lan, n *node) {
	l.plug(slices.Index(c.nodes, n), false)
	c.kill(n)
}

func TestResultsOutliveTheirWorkerAndAMember(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	members := slices.Clone(c.nodes)
	w := c.addWorker(l, "w1", c.workerToken())
	// The first attempt of line 3 fails, and line 4 fails for good.
	tried := filepath.Join(t.TempDir(), "tried")
	list := c.script(members[0], `seq 4 | hb submit --pool spot --each - --retries 1 --fetch {}.out --fetch 'logs/*.txt:logs-{}' env -- sh -c '
		seq ${0}0000 | tee $0.out; echo warning $0 >&2; echo note >logs/$0.txt; echo unnamed >extra
		test $0 != 3 || ! mkdir `+tried+` || exit 1; test $0 != 4' {}`)
	if r := c.hb(members[0], "task", "wait", "--timeout", "2m", list); r.code != 1 {
		t.Fatalf("hb task wait: exit %d: %s", r.code, r.err)
	}
	if n := c.countCopies(members); n != 2*6 {
		t.Errorf("the members have %d copies of six attempts, want two of each", n)
	}
	c.powerOff(l, w)
	leader := c.leader(members[0])
	c.powerOff(l, leader)

	check := func(m *node) {
		c.script(m, `hb wait leader; code=0; hb fetch `+list+` || code=$?; test $code = 1 # for line 4
			for i in 1 2 3 4; do seq ${i}0000 | cmp - $i.out; grep -q note logs-$i/$i.txt; done
			hb logs `+list+`.2 >out 2>err; seq 20000 | cmp - out; grep -qx 'warning 2' err
			hb logs --all-attempts `+list+`.3 >out 2>err; test $(grep -cx 30000 out) = 2
			hb fetch `+list+`.1 logs/1.txt --to one; grep -qr note one
			! hb fetch `+list+`.1 extra 2>err; grep -q 'fetch did not name them' err`)
	}
	for _, m := range members {
		if m != leader {
			check(m)
		}
	}
	// A member that is forgotten takes its copies along, so the others make new ones.
	survivor := c.other(leader)
	c.must(survivor, "forget", "--force", "--yes", leader.Name)
	survivors := slices.DeleteFunc(slices.Clone(members), func(n *node) bool { return n == leader })
	nettest.Eventually(t, "both members have all copies", func() bool { return c.countCopies(survivors) == 2*6 })
	c.must(survivor, "task", "delete", list)
	nettest.Eventually(t, "the copies are deleted with their task", func() bool { return c.countCopies(survivors) == 0 })
}

func TestReplicateLetsOutputBeReadWhileItsMemberIsDown(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	leader := c.leader(c.nodes[0])
	member := c.other(leader)
	config, err := os.ReadFile(member.Config)
	if err == nil {
		config = append(config, "[tasks.env]\ncommand = ['env']\nuser = 'root'\nargs = true\naccept_files = true\n"...)
		err = errors.Join(os.WriteFile(member.Config, config, 0o644), member.Cmd.Process.Signal(syscall.SIGHUP))
	}
	if err != nil {
		t.Fatal(err)
	}
	nettest.Eventually(t, "the member defines the task", func() bool { return strings.Contains(c.must(leader, "tasks", "defined"), "env") })
	c.must(leader, "schedule", "add", "nightly", "@daily", "--replicate", "--on", member.Name, "env", "--", "seq", "50000")
	c.script(leader, `hb task wait $(hb schedule run nightly)`)
	plain := c.script(leader, `id=$(hb submit --on `+member.Name+` env -- seq 50000); hb task wait $id; echo $id`)
	files := c.script(leader, `id=$(hb submit --replicate --on `+member.Name+` --fetch f env -- sh -c 'seq 9 >f'); hb task wait $id; echo $id`)
	if here, all := len(copiesOn(member)), c.countCopies(c.nodes); here != 0 || all != 2 {
		t.Errorf("there are %d copies, %d of them beside the originals; want one of each task elsewhere", all, here)
	}
	if shown := c.must(leader, "task", "show", files); !strings.Contains(shown, "copied to 2 members") {
		t.Errorf("hb task show does not count the copies:\n%s", shown)
	}
	c.powerOff(l, member)
	for _, n := range c.nodes {
		if n != member {
			c.script(n, `hb logs nightly >out; seq 50000 | cmp - out; hb fetch `+files+`; seq 9 | cmp - f; ! hb logs `+plain+` >out`)
		}
	}
}

func TestResultsThatNoMemberHasRoomForStayOnTheWorker(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	for _, m := range c.nodes {
		c.kill(m) // a node sees only the mounts from before its start
		mountSmall(t, filepath.Join(m.Data(), "results"), "8m")
		c.start(m)
	}
	member := c.nodes[0]
	c.must(member, "wait", "healthy", "--timeout", "60s")
	c.addWorker(l, "w1", c.workerToken())
	id := c.script(member, `id=$(hb submit --pool spot --fetch big env -- sh -c 'head -c 20M /dev/zero >big'); hb task wait $id
		hb fetch $id; test $(wc -c <big) = 20971520; echo $id`)
	var task api.Task
	c.json(member, &task, "task", "show", id)
	if r := task.Result; r.Copies != 0 || !strings.Contains(r.NotCopied, "no room") {
		t.Errorf("the result has %d copies, and says %q", r.Copies, r.NotCopied)
	}
	for _, args := range [][]string{{"status"}, {"task", "show", id}} {
		if r := c.hb(member, args...); !strings.Contains(r.out, "only on w1") {
			t.Errorf("hb %s does not say where the results are:\n%s%s", args[0], r.out, r.err)
		}
	}
}

func TestADrainAndAStopWaitForAFetchFromTheWorker(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	member := c.nodes[0]
	w := c.addWorker(l, "w1", c.workerToken())
	id := c.script(member, `id=$(hb submit --pool spot --fetch named env -- sh -c 'touch named; head -c 64M /dev/urandom >big'); hb task wait $id; echo $id`)
	fetch := c.shell(member, `hb fetch `+id+` big --to -`)
	pipe, err := fetch.StdoutPipe()
	if err == nil {
		err = fetch.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	big := bufio.NewReader(pipe)
	if _, err := big.Peek(1); err != nil {
		t.Fatal(err)
	}
	for _, n := range []*node{member, w} {
		if r := c.hb(n, "drain", "w1", "--timeout", "4s"); r.code != 124 {
			t.Errorf("hb drain on %s during a fetch: exit %d, want a timeout: %s", n.Name, r.code, r.err)
		}
	}
	if err := w.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	nettest.Eventually(t, "the worker has said that it stops", func() bool {
		return !strings.Contains(c.must(member, "members", "--workers", "-o", "plain"), "alive")
	})
	n, err := io.Copy(io.Discard, big)
	if failed := fetch.Wait(); n != 64<<20 || err != nil || failed != nil {
		t.Errorf("the fetch has brought %d bytes: %v, %v", n, err, failed)
	}
	<-w.Ended()
}

func TestAWorkerDeletesWhatWasDeletedWhileItWasDown(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	member := c.other(c.leader(c.nodes[0]))
	w := c.addWorker(l, "w1", c.workerToken())
	id := c.script(member, `id=$(hb submit --pool spot env -- echo password); hb task wait $id; echo $id`)
	spools := func() int {
		files, _ := os.ReadDir(filepath.Join(w.Data(), "spool"))
		return len(files)
	}
	c.kill(w)
	if r := c.hb(member, "task", "delete", id); r.code != 0 || !strings.Contains(r.err, "still on w1") || spools() != 1 {
		t.Fatalf("hb task delete: exit %d, with %d spools left: %s", r.code, spools(), r.err)
	}
	c.kill(member)
	c.start(member)
	c.start(w)
	nettest.Eventually(t, "the worker has deleted the output", func() bool { return spools() == 0 })
}

func TestAWorkerWithAFullDiskStartsNoTask(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	member, token := c.nodes[0], c.workerToken()
	l.more(len(c.nodes))
	full := c.set(l, len(c.nodes), "full")
	mountSmall(t, full.Dir, "64m")
	if err := os.WriteFile(full.Config, fmt.Appendf(nil, workerConfig, full.Name, full.Data(), full.Socket), 0o644); err != nil {
		t.Fatal(err)
	}
	c.startThrough(full, token, member.Addr)
	c.script(member, `hb run --pool spot env -- true`)
	// Less than half of the log's reserve stays free, but enough for the journal.
	filler := filepath.Join(full.Dir, "filler")
	disk, err := space.Of(full.Dir)
	if err == nil {
		err = os.WriteFile(filler, make([]byte, min(disk.Free.Bytes, 64<<20)-1_300_000), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	id := c.script(member, `hb submit --pool spot env -- seq 20000`)
	nettest.Eventually(t, "the worker takes no tasks", func() bool { return strings.Contains(c.must(member, "task", "show", id), "takes no tasks") })
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	c.script(member, `hb task wait `+id+`; hb logs `+id+` >out; seq 20000 | cmp - out`)
}

// mountSmall mounts a small file system on a new directory until the test ends.
func mountSmall(t *testing.T, dir, size string) {
	t.Helper()
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		err = syscall.Mount("hb-small", dir, "tmpfs", 0, "mode=755,size="+size)
	}
	if err != nil {
		t.Skipf("SKIPPED: no tmpfs here, so a full disk is NOT tested in this run: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
}
