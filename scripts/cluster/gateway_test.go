package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/trust/pki"
	"hb/netutil/nettest"
	"hb/scripts/nodes"
)

// recipe returns the fenced block of hb-workers(7) that contains a text.
func recipe(t *testing.T, containing string) string {
	t.Helper()
	page, err := os.ReadFile("../../man/hb-workers.7.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?ms)^```\\w*\n(.*?)^```$").FindAllStringSubmatch(string(page), -1) {
		if strings.Contains(block[1], containing) {
			return block[1]
		}
	}
	t.Fatalf("hb-workers(7) has no recipe with %q", containing)
	return ""
}

func needProgram(t *testing.T, name, what string) {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil {
		t.Skipf("SKIPPED: %s is not installed, so %s is NOT tested in this run", name, what)
	}
}

// serve runs a program on a new host until the test ends, and waits until it listens on a port.
// The word CONFIG stands for a file with the given text.
func (c *cluster) serve(l *lan, port int, config string, argv ...string) *node {
	c.t.Helper()
	l.more(len(c.nodes))
	n := c.set(l, len(c.nodes), argv[0])
	if err := os.WriteFile(n.Config, []byte(config), 0o644); err != nil {
		c.t.Fatal(err)
	}
	argv[slices.Index(argv, "CONFIG")] = n.Config
	n.Instead, n.Addr = argv, strings.Replace(n.Addr, "7117", fmt.Sprint(port), 1)
	c.start(n)
	nettest.Eventually(c.t, argv[0]+" listens", func() bool {
		return strings.Contains(output(c.t, nodes.Command(n.Netns, "ss", "-Hltn")).out, fmt.Sprintf(":%d ", port))
	})
	return n
}

// balancer starts the load balancer of hb-workers(7) in front of the first three hosts.
func (c *cluster) balancer(t *testing.T, l *lan) *node {
	t.Helper()
	return c.serve(l, 7117, strings.ReplaceAll(recipe(t, "listen hb"), "10.0.0.", "10.77.0."), "haproxy", "-db", "-f", "CONFIG")
}

// walledWorker makes a host that reaches only the given one, with the hb.toml of a worker.
func (c *cluster) walledWorker(l *lan, name string, only *node) *node {
	c.t.Helper()
	host := len(c.nodes)
	l.more(host)
	l.drop(host, fmt.Sprintf("iifname eth0 ip saddr != 10.77.0.%d", slices.Index(c.nodes, only)+1))
	n := c.set(l, host, name)
	if err := os.WriteFile(n.Config, fmt.Appendf(nil, workerConfig, name, n.Data(), n.Socket), 0o644); err != nil {
		c.t.Fatal(err)
	}
	return n
}

// startThrough joins a worker at an address, and starts it.
func (c *cluster) startThrough(n *node, token, addr string) {
	c.t.Helper()
	if r := n.run(c.t, "join", token, addr, "--no-start"); r.code != 0 {
		c.t.Fatalf("hb join on %s: exit %d, %s", n.Name, r.code, r.err)
	}
	c.start(n)
	c.must(n, "wait", "ready", "--timeout", "60s")
}

// checkTransfers checks that files and long output travel between a member and every worker of the pool spot.
func (c *cluster) checkTransfers(member *node, workers ...*node) {
	c.t.Helper()
	for _, w := range workers {
		script := `seq 300000 >in; hb run --pool spot --on ` + w.Name + ` --send in --fetch out env -- sh -c 'tee out <in' >printed; cmp in out; cmp in printed`
		if r := output(c.t, c.shell(member, script)); r.code != 0 {
			c.t.Errorf("from %s to %s: exit %d: %s%s", member.Name, w.Name, r.code, r.out, r.err)
		}
	}
}

// A heldTask is an exclusive task that runs until it is released.
type heldTask struct{ id, dir string }

func (c *cluster) hold(member, worker *node) heldTask {
	c.t.Helper()
	h := heldTask{dir: c.t.TempDir()}
	script := `cd "$0"; echo >>starts; until test -e release; do sleep 0.1; done`
	h.id = strings.TrimSpace(c.must(member, "submit", "--pool", "spot", "--on", worker.Name, "--exclusive", worker.Name, "env", "--", "sh", "-c", script, h.dir))
	nettest.Eventually(c.t, "the task runs", func() bool { return h.starts() > 0 })
	return h
}

func (h heldTask) starts() int {
	text, _ := os.ReadFile(filepath.Join(h.dir, "starts"))
	return len(text)
}

// release lets the task end, and checks that it has run only once.
func (c *cluster) release(member *node, h heldTask) {
	c.t.Helper()
	if err := os.WriteFile(filepath.Join(h.dir, "release"), nil, 0o644); err != nil {
		c.t.Fatal(err)
	}
	c.must(member, "task", "wait", "--timeout", "60s", h.id)
	if n := h.starts(); n != 1 {
		c.t.Errorf("the task has started %d times:\n%s", n, c.must(member, "task", "show", h.id))
	}
}

// outlastLease returns when a lease that was not renewed since the call has ended.
func (c *cluster) outlastLease(member, worker *node) {
	c.t.Helper()
	c.leader(member) // a submit waits only five seconds for an election
	c.must(member, "run", "--pool", "spot", "--on", worker.Name, "--timeout", "90s", "env", "--", "sleep", "12")
}

func TestWorkersBehindABalancerKeepTheirTasksWhenTheRelayAndTheLeaderDie(t *testing.T) {
	needProgram(t, "haproxy", "a load balancer")
	t.Parallel()
	l, c := founded(t, 3)
	members, token := slices.Clone(c.nodes), c.workerToken()
	gate := c.balancer(t, l)
	var workers []*node
	for i := range 3 { // the balancer takes turns, so their connections go through different members
		workers = append(workers, c.walledWorker(l, fmt.Sprint("w", i), gate))
		c.startThrough(workers[i], token, gate.Addr)
	}
	for _, m := range members {
		c.checkTransfers(m, workers[0])
	}
	if r := workers[0].run(t, "doctor", "--json"); !strings.Contains(r.out, `"bad":0`) || !strings.Contains(r.out, "through another member") {
		t.Errorf("hb doctor: %s", r.out)
	}
	leader := c.leader(members[0])
	followers := slices.DeleteFunc(slices.Clone(members), func(n *node) bool { return n == leader })
	var held []heldTask
	for _, w := range workers {
		held = append(held, c.hold(leader, w))
	}
	relay, survivor := followers[0], followers[1]
	if c.tunnels(relay) < c.tunnels(survivor) {
		relay, survivor = survivor, relay
	}
	if c.tunnels(relay) == 0 {
		t.Fatal("no worker uses a tunnel")
	}
	l.plug(slices.Index(members, relay), false)
	c.outlastLease(survivor, workers[0])
	l.plug(slices.Index(members, relay), true)
	c.must(relay, "wait", "members=3", "quorum", "--timeout", "60s")
	l.plug(slices.Index(members, c.leader(survivor)), false)
	c.outlastLease(survivor, workers[0])
	for _, h := range held {
		c.release(survivor, h)
	}
}

// tunnels returns how many tunnels go through a member.
func (c *cluster) tunnels(n *node) (count int) {
	c.t.Helper()
	_, _ = fmt.Sscan(c.metric(n, "hb_worker_tunnels"), &count) // a missing figure counts as none
	return count
}

func TestAWorkerWorksThroughOneMemberThatDoesNotVote(t *testing.T) {
	t.Parallel()
	l, c, token := begin(t, 2)
	leader := c.nodes[0]
	c.kill(leader)
	authority := leader.authority(t)
	c.start(leader)
	c.must(leader, "wait", "ready", "leader", "--timeout", "60s")
	c.join(c.set(l, 1, "n2"), token)
	c.must(leader, "wait", "members=2", "--timeout", "60s")
	door := c.other(leader)
	w := c.walledWorker(l, "w1", door)
	c.startThrough(w, c.workerToken(), door.Addr)
	c.checkTransfers(leader, w)
	c.kill(w)
	w.until(t, authority, time.Now().Add(24*time.Hour))
	c.start(w)
	nettest.Eventually(t, "the leader renews its certificate", func() bool {
		own, err := pki.Load(w.Data())
		return err == nil && time.Until(own.Identity.Expiry) > pki.RenewBefore
	})
}

func TestAWorkerKeepsItsLeaseWhenARouterForgetsItsConnections(t *testing.T) {
	t.Parallel()
	l, c, _ := begin(t, 1)
	member := c.nodes[0]
	w := c.addWorker(l, "w1", c.workerToken())
	h := c.hold(member, w)
	for line := range strings.Lines(output(t, nodes.Command(w.Netns, "ss", "-Htn", "state", "established")).out) {
		_, port, _ := strings.Cut(strings.Fields(line)[2], ":")
		l.drop(0, "tcp sport "+port)
		l.drop(1, "tcp dport "+port)
	}
	c.outlastLease(member, w)
	c.release(member, h)
}

func TestAWorkerWorksThroughAProxyThatOnlyItsJoinWasToldOf(t *testing.T) {
	needProgram(t, "tinyproxy", "an HTTP proxy")
	t.Parallel()
	l, c := founded(t, 3)
	members, token := slices.Clone(c.nodes), c.workerToken()
	// Only the proxy knows the name, and it connects to nothing else. ip-netns(8) describes the directory.
	etc := filepath.Join("/etc/netns", l.host(3))
	hosts := "10.77.0." + fmt.Sprint(slices.Index(members, c.other(c.leader(members[0])))+1) + " hb.example\n"
	filter := filepath.Join(t.TempDir(), "filter")
	t.Cleanup(func() { _ = os.RemoveAll(etc) })
	if err := errors.Join(os.MkdirAll(etc, 0o755), os.WriteFile(etc+"/hosts", []byte(hosts), 0o644), os.WriteFile(filter, []byte("^hb.example$\n"), 0o644)); err != nil {
		t.Fatal(err)
	}
	proxy := c.serve(l, 3128, fmt.Sprintf("Port 3128\nTimeout 600\nBasicAuth alice swordfish\nFilter %q\nFilterDefaultDeny Yes\n", filter), "tinyproxy", "-d", "-c", "CONFIG")
	w := c.walledWorker(l, "w1", proxy)
	join := func(env ...string) result {
		cmd := nodes.Command(w.Netns, binary(t), "join", "--allow-exec", token, "hb.example", "--no-start", "--config", w.Config)
		cmd.Env = append(os.Environ(), append([]string{"NO_PROXY=", "no_proxy="}, env...)...)
		return output(t, cmd)
	}
	right := "HTTPS_PROXY=http://alice:swordfish@" + proxy.Addr
	for want, r := range map[string]result{
		"wants a password":   join("HTTPS_PROXY=" + proxy.Addr),
		"cannot be resolved": join(right, "NO_PROXY=.example"),
	} {
		if r.code != 69 || !strings.Contains(r.err, want) {
			t.Errorf("hb join: exit %d, %q; want 69, %q", r.code, r.err, want)
		}
	}
	said := join(right)
	if said.code != 0 || !strings.Contains(said.err, "uses the proxy http://"+proxy.Addr) {
		t.Fatalf("hb join: exit %d, %s", said.code, said.err)
	}
	w.Instead = []string{"env", "-u", "HTTPS_PROXY", "-u", "https_proxy", binary(t), "node", "--config", w.Config}
	c.start(w)
	c.must(w, "wait", "ready", "--timeout", "60s")
	for _, m := range members {
		c.checkTransfers(m, w)
	}
	info, err := os.Stat(filepath.Join(w.Data(), "pki", "proxy"))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the stored proxy: %v, %v", info, err)
	}
	doctor := output(t, nodes.Command(w.Netns, "env", "-u", "HTTPS_PROXY", "-u", "https_proxy", binary(t), "doctor", "--json", "--config", w.Config))
	if all := said.err + w.Log.String() + doctor.out; strings.Contains(all, "swordfish") || !strings.Contains(doctor.out, `"bad":0`) {
		t.Errorf("the password shows, or hb doctor finds a fault:\n%s", all)
	}
}

// metric returns the value of a series on a node, or "".
func (c *cluster) metric(n *node, series string) string {
	c.t.Helper()
	for line := range strings.SplitSeq(c.get(n, "/metrics"), "\n") {
		if value, ok := strings.CutPrefix(line, series+" "); ok {
			return value
		}
	}
	return ""
}

// get returns a node's answer to a GET request.
func (c *cluster) get(n *node, path string) string {
	c.t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", n.Socket)
	}}}
	resp, err := client.Get("http://hb" + path)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(body)
}
