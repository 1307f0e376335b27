package cluster

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// plantedBug replaces three methods of the ledger. Each panics after the state has been changed.
const plantedBug = `
func (s *State) fired(o *Outcome, sc *wire.Schedule, t *wire.Task) {
	s.firedWithoutBug(o, sc, t)
	if sc.Name == "poison" {
		panic("planted bug")
	}
}

func (s *State) keepLastEnd(t *wire.Task) {
	if t.Spec.Name == "poison-end" {
		panic("planted bug")
	}
	s.keepLastEndWithoutBug(t)
}

func (s *State) create(o *Outcome, t *wire.Task, targets []core.NodeID, missing []*wire.Missing) {
	s.createWithoutBug(o, t, targets, missing)
	if t.Spec.Name == "poison-submit" {
		panic("planted bug")
	}
}
`

// buildWithBug builds an hb whose ledger panics when a schedule named poison makes a task, when a
// task named poison-submit is submitted, and when one named poison-end ends.
func buildWithBug(t *testing.T) string {
	t.Helper()
	dir, replace := t.TempDir(), map[string]string{}
	replaced := regexp.MustCompile(`(func \(s \*State\) (fired|keepLastEnd|create))\(`)
	for name, added := range map[string]string{"schedules.go": plantedBug, "tasks.go": ""} {
		source, err := filepath.Abs("../../core/consensus/ledger/" + name)
		text, readErr := os.ReadFile(source)
		replace[source] = filepath.Join(dir, name)
		text = append(replaced.ReplaceAll(text, []byte("${1}WithoutBug(")), added...)
		if err := errors.Join(err, readErr, os.WriteFile(replace[source], text, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	overlay, program := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "hb")
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err := errors.Join(err, os.WriteFile(overlay, list, 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-ldflags=-s", "-overlay", overlay, "-o", program, "hb").CombinedOutput(); err != nil {
		t.Fatalf("building hb with a planted bug: %v\n%s", err, out)
	}
	return program
}

var wayOut = regexp.MustCompile(`hb recover --before (\d+)`)

// stoppedByBug waits until a node has stopped at the planted bug, and returns the entry that it names.
func (c *cluster) stoppedByBug(n *node, command string) string {
	c.t.Helper()
	select {
	case <-n.Ended():
	case <-time.After(time.Minute):
		c.t.Fatalf("%s still runs, want it to stop at the planted bug", n.Name)
	}
	code, said := n.Cmd.ProcessState.ExitCode(), n.Log.String()
	n.Cmd = nil
	hint := wayOut.FindStringSubmatch(said)
	if code != 65 || hint == nil {
		c.t.Fatalf("%s: got exit %d, want 65 and a hint with --before:\n%s", n.Name, code, said)
	}
	wantAll(c.t, said, "log entry "+hint[1]+" (", command, "planted bug", "ledger.(*State).fired")
	return hint[1]
}

// recoverOn runs hb recover with the node's own program, and checks the exit code.
func (c *cluster) recoverOn(n *node, code int, args ...string) string {
	c.t.Helper()
	r := output(c.t, exec.Command(n.Program, append([]string{"recover", "--yes", "--data", n.Data()}, args...)...))
	if r.code != code {
		c.t.Fatalf("hb recover %v on %s: got exit %d, want %d:\n%s%s", args, n.Name, r.code, code, r.out, r.err)
	}
	return r.err + r.out
}

func wantAll(t testing.TB, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(unfold(got), want) {
			t.Fatalf("want %q in:\n%s", want, got)
		}
	}
}

func TestABugInTheLedgerLeavesAWayOut(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	buggy := buildWithBug(t)
	t.Run("running cluster", func(t *testing.T) {
		t.Parallel()
		bugStopsRunningCluster(t, buggy)
	})
	t.Run("at a submit", func(t *testing.T) {
		t.Parallel()
		bugStopsSubmit(t, buggy)
	})
	t.Run("at the end of a task", func(t *testing.T) {
		t.Parallel()
		bugStopsEnd(t, buggy)
	})
	t.Run("only voter after an upgrade", func(t *testing.T) {
		t.Parallel()
		bugStopsReplay(t, buggy)
	})
}

// bugStopsRunningCluster has the bug hit whenever a member comes up, as all do after a recovery.
func bugStopsRunningCluster(t *testing.T, buggy string) {
	c := loopback(t, 4)
	for _, n := range c.nodes {
		n.Program = buggy
	}
	voters, late := c.nodes[:3], c.nodes[3]
	for _, n := range voters {
		c.start(n)
	}
	for _, n := range voters {
		c.must(n, "wait", "ready", "members=3", "voters=3", "leader", "--timeout", "60s")
	}
	first := c.leader(voters[0])
	ids := map[string]bool{c.submit(first, "true"): true}
	c.succeed(first, ids)
	c.must(first, "schedule", "add", "poison", "--event", "agreed-up", "--", "true")
	c.start(late)
	entry := c.stoppedByBug(first, "member_up n4 from "+first.Name)

	args := []string{"--before", entry}
	for _, n := range c.nodes {
		c.kill(n)
		if n != first && n != late {
			args = append(args, n.Data())
		}
	}
	wantAll(t, c.recoverOn(first, 65), "hb recover --before "+entry, "ledger.(*State).fired")
	wantAll(t, c.recoverOn(first, 0, args...), "Given up: entries "+entry+" to ", "1 member_up", "hb resume --cluster")
	c.start(first)
	c.must(first, "wait", "ready", "leader", "--timeout", "60s")
	for _, n := range voters {
		if n != first {
			c.recoverOn(n, 0, "--rejoin")
			n.Args = []string{"--seed", first.Addr}
			c.start(n)
		}
	}
	c.must(first, "wait", "members=3", "voters=3", "--timeout", "60s")
	if r := c.hb(first, "submit", "--", "true"); r.code != 1 {
		t.Errorf("hb submit in the pause: got exit %d, want 1: %s", r.code, r.err)
	}
	c.must(first, "schedule", "remove", "poison")
	c.must(first, "resume", "--cluster")
	for _, n := range voters {
		c.must(n, "wait", "ready", "--timeout", "60s")
		c.sameHistory(n, ids)
	}
	c.must(first, "run", "--all", "--", "true")
}

// bugStopsReplay lets an hb without the bug apply the entry and many later ones, before one with
// the bug replays them.
func bugStopsReplay(t *testing.T, buggy string) {
	l, c, token := begin(t, 2)
	voter, member := c.nodes[0], c.set(l, 1, "n2")
	c.join(member, token)
	c.must(member, "wait", "ready", "members=2", "--timeout", "60s")
	c.addWorker(l, "w1", c.workerToken())
	stolen := c.addWorker(l, "w2", c.workerToken())
	stolenID := c.id(stolen)
	leaked := tokenID(t, strings.TrimSpace(c.must(voter, "token", "create")))
	c.must(voter, "drain", "n1")
	c.must(voter, "drain", "n2")
	once := strings.TrimSpace(c.must(voter, "submit", "--once", "hello"))
	c.must(voter, "schedule", "add", "poison", "--event", "set:go", "hello")

	c.must(voter, "set", "go", "1")
	c.must(voter, "resume", "n1")
	c.must(voter, "task", "wait", once)
	c.kill(stolen)
	c.must(voter, "forget", "--force", "--yes", "w2")
	c.must(voter, "token", "revoke", leaked)
	c.must(voter, "voters", "set", "1")
	l.more(len(c.nodes))
	newcomer := c.set(l, len(c.nodes), "n3")
	c.join(newcomer, token)
	c.must(newcomer, "wait", "ready", "--timeout", "60s")
	c.must(member, "get", "go")
	fence := c.lastFence(voter)

	c.halt(newcomer)
	var entry string
	for _, n := range []*node{member, voter, voter} { // the second start shows that the entry is not skipped
		if n.Cmd != nil {
			c.halt(n)
		}
		n.Program = buggy
		c.start(n)
		entry = c.stoppedByBug(n, "set_value go by root@n1")
	}
	wantAll(t, c.recoverOn(voter, 65, "--force"), "hb recover --before "+entry)
	said := c.recoverOn(voter, 0, "--before", entry)
	wantAll(t, said, "belong to the cluster again: w2", "all join tokens are revoked", "--new-authority", "hb forget --force --yes "+stolenID,
		"must join again with hb join TOKEN: n3", "runs one again): "+once)

	c.start(voter)
	c.must(voter, "wait", "ready", "leader", "--timeout", "60s")
	_, repairs, _ := strings.Cut(said, "As soon as the node runs, type:\n")
	for line := range strings.Lines(repairs) {
		c.must(voter, strings.Fields(line)[1:]...)
	}
	c.recoverOn(member, 0, "--rejoin")
	c.start(member)
	if r := newcomer.run(t, "join", token, "--no-start"); !strings.Contains(r.err, "was revoked") {
		t.Fatalf("hb join on n3 with a token from before the recovery: got exit %d and %q, want a refusal", r.code, r.err)
	}
	token = strings.TrimSpace(c.must(voter, "token", "create"))
	if r := newcomer.run(t, "join", token, "--no-start"); r.code != 0 {
		t.Fatalf("hb join on n3: got exit %d, want 0: %s", r.code, r.err)
	}
	c.start(newcomer)
	c.must(voter, "wait", "members=3", "workers=1", "--timeout", "60s")
	c.must(voter, "set", "go", "2") // no task is made of it in the pause
	c.must(voter, "schedule", "remove", "poison")
	c.must(voter, "resume", "--cluster")
	c.must(voter, "run", "--pool", "spot", "hello")

	var task struct{ Status string }
	c.json(voter, &task, "task", "show", once)
	if task.Status != "unknown" {
		t.Errorf("the task with --once is %s, want unknown", task.Status)
	}
	if after := c.lastFence(voter); after <= fence {
		t.Errorf("the last fence is %d, want more than the %d from before the recovery", after, fence)
	}
}
