package cluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hb/core/trust/pki"
	"hb/netutil/nettest"
	"hb/scripts/nodes"
)

const workerConfig = `[node]
name = %q
allow_exec = true
slots = 2
has = {gpu = 1}
data = %q
socket = %q

[tasks.env]
command = ["env"]
user = "root"
args = true
accept_files = true

[tasks.hello]
command = ["true"]
user = "root"

[tasks.reveal]
command = ["sh", "-c", "cat $CREDENTIALS_DIRECTORY/db"]
user = "root"
secrets = ["db"]
`

// addWorker joins a worker on a new host, and starts it.
func (c *cluster) addWorker(l *lan, name, token string) *node {
	c.t.Helper()
	l.more(len(c.nodes))
	n := c.set(l, len(c.nodes), name)
	if err := errors.Join(os.MkdirAll(n.Dir, 0o755), os.WriteFile(n.Config, fmt.Appendf(nil, workerConfig, name, n.Data(), n.Socket), 0o644)); err != nil {
		c.t.Fatal(err)
	}
	c.joinWorker(n, token)
	c.start(n)
	c.must(n, "wait", "ready", "--timeout", "60s")
	return n
}

func (c *cluster) joinWorker(n *node, token string) (stderr string) {
	c.t.Helper()
	r := n.run(c.t, "join", token, c.nodes[0].Addr, "--name", n.Name, "--no-start")
	if r.code != 0 {
		c.t.Fatalf("hb join on %s: exit %d, %s", n.Name, r.code, r.err)
	}
	return r.err
}

func (c *cluster) workerToken(flags ...string) string {
	c.t.Helper()
	return strings.TrimSpace(c.must(c.nodes[0], append([]string{"token", "create", "--worker", "spot"}, flags...)...))
}

func tokenID(t *testing.T, text string) string {
	t.Helper()
	token, err := pki.ParseToken(text)
	if err != nil {
		t.Fatal(err)
	}
	return token.ID()
}

// shell runs a script in a new directory, with an hb that asks n.
func (c *cluster) shell(n *node, script string) *exec.Cmd {
	cmd := nodes.Command(n.Netns, "sh", "-ec", `hb() { "$0" "$@"; }; `+script, binary(c.t))
	cmd.Dir, cmd.Env = c.t.TempDir(), append(os.Environ(), "HB_SOCKET="+n.Socket, "HB_TIMEOUT=2m")
	return cmd
}

func TestWorkersDoWhatTheirTokenAllows(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	member := c.other(c.leader(c.nodes[0]))
	first := c.workerToken("--values", "app/")
	w := c.addWorker(l, "w1", first)
	check := func(n *node, script string, code int, want string) {
		t.Helper()
		if r := output(t, c.shell(n, script)); r.code != code || !strings.Contains(r.out+r.err, want) {
			t.Errorf("%s# %s: exit %d, %q, %q; want %d, %q", n.Name, script, r.code, r.out, r.err, code, want)
		}
	}
	check(member, "hb wait workers=1; echo swordfish | hb set --secret db -; hb set app/url here; hb set other there; hb members", 0, "worker")
	check(member, "hb members -o plain | wc -l; hb members --workers -o plain | cut -f1", 0, "3\nw1\n")
	check(member, "hb run --pool spot --exclusive k env -- seq 1000000 >got; seq 1000000 | cmp - got", 0, "")
	check(member, "hb run --pool spot --all --drain env -- echo turn", 0, "w1: turn")
	check(member, `echo copied >a; hb copy --pool spot --to "$PWD/b" a; cat b`, 0, "copied")
	check(member, "hb submit -- true", 77, "no member may run it")
	check(member, "hb submit --on w1 -- true", 77, "needs --pool spot")
	check(member, "hb submit env", 66, "add --pool spot")
	check(member, "hb submit --need gpu=1 hello", 77, "the worker w1 has 1 gpu: add --pool spot")
	check(member, `echo >a; hb copy --priority high --pool spot --to "$PWD/b" a; hb task show --json $(hb tasks -o plain | tail -n 1 | cut -f1)`, 0, `"priority":"high"`)
	for _, flags := range []string{"", "--array 1-3"} {
		check(member, fmt.Sprintf(`echo >a; run() { id=$(hb submit --pool spot --send a %s env -- sh -c "echo $1 | tee out"); hb task wait $id; }
			has() { grep -rq $1 %s/$2; }; run spared; run doomed; has doomed spool; has doomed work
			test -z "$(hb task delete $id 2>&1)"; has spared spool; has spared work; has doomed spool || has doomed work || echo gone`, flags, w.Data()), 0, "gone")
	}
	check(member, "hb wait worker=1", 64, "workers=N")
	check(member, "hb submit --pool spto -- true", 66, "no worker is in the pool")
	check(member, "hb submit --pool spot reveal", 77, "does not list the task's secrets")
	check(w, "hb get app/url; hb tag gpu=yes; hb drain; hb resume; hb status", 0, "heregpu=yes")
	for _, line := range []string{"get other", "get db", "set a b", "submit hello", "tasks", "log", "token create", "snapshot save s", "voters set 1", "drain n1"} {
		check(w, "hb "+line, 77, "worker")
	}
	check(w, "cat /proc/net/udp* | grep -c ': ' || grep -c ' 0A ' /proc/net/tcp", 1, "0\n0\n") // no port
	revoked := c.workerToken()
	c.must(member, "token", "revoke", tokenID(t, revoked))
	if said := c.joinWorker(w, revoked); !strings.Contains(said, "the token was not applied") || !strings.Contains(said, "hb token create --worker") {
		t.Errorf("hb join with a revoked token: %s", said)
	}
	check(w, "hb get app/url", 0, "here")
	if said := c.joinWorker(w, c.workerToken("--secret", "db", "--any-task")); !strings.Contains(said, "the token was applied") {
		t.Errorf("hb join with other rights: %s", said)
	}
	check(w, "hb wait ready; hb get app/url", 77, "may not read")
	check(member, "hb run --where gpu=yes reveal", 0, "swordfish")
	check(w, "grep -rl swordfish --exclude-dir=spool --exclude-dir=journal "+w.Data(), 1, "") // those have the task's output
	check(member, "hb token create; hb forget --yes --force w1 2>said; grep 'is revoked' said; cat said", 0, "to revoke them: hb token revoke "+tokenID(t, first)+"\n")
	if err := w.Wait(); err == nil || !strings.Contains(w.Log.String(), "was forgotten") {
		t.Errorf("the forgotten worker ends with %v: %s", err, w.Log)
	}
}

// A cloud shuts a worker down, and the cluster forgets it. Later its disk turns out to be stolen.
func TestAWorkerThatIsScaledInIsNoProblemAndForgetNamesItsToken(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	l, c := founded(t, 3)
	member, token := c.nodes[0], c.workerToken("--forget-after", "10s")
	c.workerToken() // another token of the pool, which is not to be named
	c.halt(c.addWorker(l, "w1", token))
	if said := c.must(member, "status"); strings.Contains(said, "hb forget") || strings.Contains(said, "dead: w1") {
		t.Errorf("hb status reports the worker that was shut down:\n%s", said)
	}
	if r := c.hb(member, "check"); !strings.Contains(r.out, "dead=0") {
		t.Errorf("hb check says %s%s, want dead=0", r.out, r.err)
	}
	c.eventually("the worker is forgotten", time.Minute, func() bool {
		r := c.hb(member, "members", "--workers", "-o", "plain")
		return r.code == 1 && r.out == "" // nothing matches
	})
	want := "hb token revoke " + tokenID(t, token) + "\n"
	if r := c.hb(member, "forget", "--yes", "w1"); r.code != 66 || !strings.HasSuffix(r.err, ": "+want) {
		t.Errorf("hb forget: exit %d, %q; want 66, and a hint that ends in %q", r.code, r.err, want)
	}
	c.addWorker(l, "w2", token)
}

func TestWorkersReturnEveryFileWhileTheLeaderIsLost(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	leader, token, runs := c.leader(c.nodes[0]), c.workerToken(), filepath.Join(t.TempDir(), "runs")
	member := c.other(leader)
	c.addWorker(l, "w1", token)
	c.addWorker(l, "w2", token)
	results := make(chan result, 1)
	run := c.shell(member, `for i in $(seq 40); do seq ${i}000 >$i.log; done
		ls *.log | hb run --pool spot --each - --send {} --fetch {}.gz env -- sh -c 'echo >>`+runs+`; sleep 0.3; gzip $0' {}
		for f in *.log; do gunzip <$f.gz | cmp - $f; done`)
	go func() { results <- output(t, run) }()
	count := func() int { text, _ := os.ReadFile(runs); return len(text) }
	nettest.Eventually(t, "some tasks run", func() bool { return count() >= 8 || len(results) > 0 })
	l.plug(slices.Index(c.nodes, leader), false)
	c.kill(leader)
	if r := <-results; r.code != 0 || count() != 40 {
		t.Errorf("exit %d after %d runs: %s%s", r.code, count(), r.out, r.err)
	}
}

func TestWorkersThatCannotReachAMemberAreNamed(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	leader := c.leader(c.nodes[0])
	member := c.other(leader)
	w := c.addWorker(l, "w1", c.workerToken())
	// The member accepts no connections, not even from a relay. The other members use those that it opens.
	l.drop(slices.Index(c.nodes, member), "tcp dport 7117 tcp flags == syn")
	// Short output comes from the record, long before the pulls are given up.
	if got := c.must(member, "run", "--pool", "spot", "--timeout", "20s", "env", "--", "echo", "short"); got != "short\n" {
		t.Errorf("output %q", got)
	}
	var beside sync.WaitGroup // all of these wait for timeouts
	defer beside.Wait()
	id := strings.TrimSpace(c.must(leader, "submit", "--pool", "spot", "env", "--", "sh", "-c", "seq 100000; sleep 15"))
	beside.Go(func() {
		// Live output is only on the worker. Once the task has ended, it comes from a copy.
		r := c.hb(member, "logs", "--follow", id)
		if r.code != 0 || !strings.HasSuffix(r.out, "\n100000\n") || strings.Count(r.err, "waiting: the output is on the worker w1") != 1 {
			t.Errorf("hb logs: exit %d after %d bytes: %s", r.code, len(r.out), r.err)
		}
		if r := c.hb(member, "task", "delete", id); r.code != 0 || !strings.Contains(r.err, "are still on w1") {
			t.Errorf("hb task delete: exit %d: %s", r.code, r.err)
		}
	})
	beside.Go(func() {
		r := w.run(t, "doctor", "--json")
		for _, want := range []string{`-filtered"`, member.Addr, `"disk`, `"links"`, `"clock"`} {
			if r.code > 1 || !strings.Contains(r.out, want) {
				t.Errorf("hb doctor: exit %d, want %s: %s%s", r.code, want, r.out, r.err)
			}
		}
	})
	// A file that --fetch has not named stays on the worker.
	r := output(t, c.shell(member, `id=$(hb submit --pool spot --fetch o env -- touch o other); hb task wait $id; hb fetch $id; test -e o; hb fetch $id other`))
	if r.code == 0 || !strings.Contains(r.err, "the files are on the worker w1: it does not connect") || !strings.Contains(r.err, "--fetch did not name them") {
		t.Errorf("exit %d: %s", r.code, r.err)
	}
}

func TestWorkersRenewTheirCertificatesAndJoinAgain(t *testing.T) {
	t.Parallel()
	l, c := lanCluster(t, 1)
	member := c.nodes[0]
	authority := member.authority(t)
	c.start(member)
	c.must(member, "wait", "ready", "--timeout", "60s")
	w := c.addWorker(l, "w1", c.workerToken("--forget-after", "20s"))
	for _, left := range []time.Duration{24 * time.Hour, -time.Hour} {
		c.kill(w)
		w.until(t, authority, time.Now().Add(left))
		c.start(w)
		c.must(w, "wait", "ready", "--timeout", "60s")
		nettest.Eventually(t, "it has a new certificate for a worker", func() bool {
			own, err := pki.Load(w.Data())
			return err == nil && own.IsWorker() && time.Until(own.Identity.Expiry) > pki.RenewBefore
		})
	}
	c.must(w, "tag", "kept=yes")
	old := c.id(w)
	c.kill(w)
	nettest.Eventually(t, "it is forgotten", func() bool { return c.hb(member, "members", "--workers").code == 1 })
	c.start(w)
	c.must(member, "wait", "workers=1", "--timeout", "60s")
	c.must(member, "run", "--pool", "spot", "--where", "kept=yes", "--timeout", "60s", "env", "--", "true")
	if c.id(w) == old {
		t.Error("it has its old ID")
	}
}

func TestWorkersRunTasksAfterARestore(t *testing.T) {
	t.Parallel()
	l, c := lanCluster(t, 1)
	member, backup, lock := c.nodes[0], filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "lock")
	c.start(member)
	c.must(member, "wait", "ready", "--timeout", "60s")
	token := c.workerToken("--forget-after", "1h")
	c.addWorker(l, "known", token)
	c.must(member, "snapshot", "save", backup)
	c.must(member, "submit", "--pool", "spot", "env", "--", "flock", lock, "sleep", "600")
	nettest.Eventually(t, "the task runs", func() bool { _, err := os.Stat(lock); return err == nil })
	later := c.addWorker(l, "later", token)
	c.halt(member)
	r := c.offline("snapshot", "restore", "--yes", "--data", member.Data(), backup)
	if r.code != 0 || !strings.Contains(r.out, "need a new one (hb token create --worker POOL): spot\n") {
		t.Fatalf("hb snapshot restore: got %+v, want it to name the pool", r)
	}
	c.start(member)
	c.must(member, "wait", "workers=1", "--timeout", "60s")

	// The snapshot does not know the later worker, and the token that this worker has kept is revoked.
	select {
	case <-later.Ended():
	case <-time.After(2 * time.Minute):
		t.Fatal("the worker that joined after the snapshot still runs, want it to exit")
	}
	later.Cmd = nil
	wantAll(t, later.Log.String(), "was revoked", "hb join TOKEN")
	c.joinWorker(later, c.workerToken("--forget-after", "1h"))
	c.start(later)
	c.must(member, "wait", "workers=2", "--timeout", "60s")
	c.must(member, "run", "--pool", "spot", "--all", "--timeout", "60s", "env", "--", "flock", lock, "true") // the earlier task has ended
}
