package cluster

import (
	"bufio"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/scripts/nodes"
)

var badWorker = flag.Duration("badworker", 0, "how long a worker misbehaves in each way; 0 skips the test")

// maxSlowdown is the factor by which a worker may slow the work of another pool.
const maxSlowdown = 1.5

// timeLists returns the median time of a list with 16 MB of new files, run again and again for d.
func timeLists(c *cluster, n *node, d time.Duration) time.Duration {
	const list = `for i in $(seq 16); do head -c 1000000 /dev/urandom >$i; done
		seq 16 | hb run --pool spot --each - --send {} --fetch {}.sum env -- sh -c 'cksum $0 >$0.sum' {}
		test -s 16.sum; rm ./*`
	var times []time.Duration
	for end := time.Now().Add(d); time.Now().Before(end); {
		start := time.Now()
		if r := output(c.t, c.shell(n, list)); r.code != 0 {
			c.t.Fatalf("the list: exit %d, want 0: %s%s", r.code, r.out, r.err)
		}
		times = append(times, time.Since(start))
	}
	slices.Sort(times)
	return times[len(times)/2].Round(time.Millisecond)
}

func TestABadWorkerHardlySlowsAnotherPool(t *testing.T) {
	if *badWorker == 0 {
		t.Skip("SKIPPED: it measures time, so how much a bad worker slows another pool is NOT tested in this run; see scripts/soak badworker")
	}
	program := filepath.Join(t.TempDir(), "badworker")
	if out, err := exec.Command("go", "build", "-o", program, "hb/scripts/cmd/badworker").CombinedOutput(); err != nil {
		t.Fatalf("building the worker: %v\n%s", err, out)
	}
	l, c := founded(t, 3)
	leader := c.leader(c.nodes[0])
	c.addWorker(l, "w1", c.workerToken())
	host := l.more(len(c.nodes))
	before := timeLists(c, leader, *badWorker/6)
	for _, trick := range []string{"stall", "flood", "reconnect"} {
		token := strings.TrimSpace(c.must(leader, "token", "create", "--worker", trick))
		if r := output(t, c.shell(leader, "head -c 1000000 /dev/urandom >f; hb submit --send f --pool "+trick+" -- true")); r.code != 0 {
			t.Fatalf("hb submit: exit %d, want 0: %s", r.code, r.err)
		}
		bad := nodes.Command(host, program, "-token", token, "-leader", leader.Addr, "-for", badWorker.String(), trick)
		bad.Stderr = os.Stderr
		pipe, err := bad.StdoutPipe()
		if err == nil {
			err = bad.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = bad.Process.Kill() })
		said := bufio.NewScanner(pipe)
		if !said.Scan() || said.Text() != "ready" {
			t.Fatalf("%s: the worker said %q, want ready", trick, said.Text())
		}
		beside := timeLists(c, leader, *badWorker)
		said.Scan()
		if err := bad.Wait(); err != nil || said.Text() == "0" {
			t.Fatalf("%s: the worker has ended with %v after %s rounds, want success and some", trick, err, said.Text())
		}
		after := timeLists(c, leader, *badWorker/6)
		factor := 2 * beside.Seconds() / (before + after).Seconds()
		t.Logf("%s (%s times): a list takes %v, against %v before and %v after: a factor of %.2f", trick, said.Text(), beside, before, after, factor)
		if factor >= maxSlowdown {
			t.Errorf("%s: got a factor of %.2f, want less than %.1f", trick, factor, maxSlowdown)
		}
		before = after
	}
}
