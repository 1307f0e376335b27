package cluster

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"hb/core/api"
	"hb/core/sim/truth"
	"hb/core/wire/released"
	"hb/scripts/nodes"
)

var truthTable = flag.Bool("truth", false, "play the table of faults on real nodes, beside the last release")

const (
	// truthFault is how long the answers are judged after a fault or a start.
	truthFault = truth.Bound + 10*time.Second
	// clearlySlower exceeds what chance adds: a link is probed every five seconds.
	clearlySlower = 6 * time.Second
)

func TestRealNodesTellTheTruth(t *testing.T) {
	if !*truthTable {
		t.Skip("SKIPPED: the table of faults on real nodes is NOT tested in this run; scripts/soak truth runs it")
	}
	release := released.Last(t)
	old := older(t, release.Commit)
	for _, s := range truth.Situations() {
		if s.Voters < 3 || s.Members == 5 || s.Long || !s.Discovery {
			continue
		}
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			var now, before truthResult
			t.Run("build", func(t *testing.T) { now = playTruth(t, s, binary(t)) })
			if now.wrong == nil && now.took <= clearlySlower { // no time of the release could fail it
				t.Logf("%v: %v", s, now)
				return
			}
			t.Run("release", func(t *testing.T) { before = playTruth(t, s, old) })
			t.Logf("%v: %v; hb %s: %v", s, now, release.Version, before)
			if now.wrong != nil {
				t.Error(now.wrong)
			} else if now.took > before.took+clearlySlower {
				t.Error("this build is clearly slower")
			}
		})
	}
}

// A truthResult is how one program has fared in one situation.
type truthResult struct {
	took  time.Duration // from the fault to the last wrong answer
	wrong error         // the first wrong answer after the bound
}

func (r truthResult) String() string {
	if r.wrong != nil {
		first, _, _ := strings.Cut(r.wrong.Error(), "\n")
		return "WRONG (" + first + ")"
	}
	return fmt.Sprintf("right after %.0f s", r.took.Seconds())
}

// A truthTrial plays one situation.
type truthTrial struct {
	*cluster
	lan   *lan
	facts truth.Facts
	wrong error
}

func playTruth(t *testing.T, s truth.Situation, program string) truthResult {
	r := &truthTrial{cluster: &cluster{t: t}, lan: newLAN(t, s.Members)}
	r.form(s, program)
	r.strike()
	var started []int
	if s.Start == truth.AllRestart {
		started = r.running()
		r.restart(started)
	}
	took := r.observe("the fault", started)
	if s.Start == truth.OneRestarts {
		spared := slices.DeleteFunc(r.running(), r.facts.Struck)
		started = spared[len(spared)-1:]
		r.restart(started)
		r.observe("the restart", started)
	}
	r.facts.Victims = nil
	r.strike()
	r.observe("the repair", nil)
	return truthResult{took: took, wrong: r.wrong}
}

// form starts the cluster, and chooses the victims.
func (r *truthTrial) form(s truth.Situation, program string) {
	for i := range s.Members {
		n := r.add(fmt.Sprint("n", i+1), fmt.Sprintf("10.77.0.%d:7117", i+1))
		n.Netns = r.lan.host(i)
		n.Sealed = true
		n.Program = program
		words := []string{"init"}
		if i > 0 {
			words = []string{"join", r.token, r.nodes[0].Addr}
		}
		done := n.set(r.t, words...)
		if done.code != 0 {
			r.t.Fatalf("hb %s: %s", words[0], done.err)
		}
		if i == 0 {
			r.token = strings.TrimSpace(done.out)
		}
		r.start(n)
		r.must(n, "wait", "ready", "--timeout", "60s")
	}
	r.must(r.nodes[0], "voters", "set", strconv.Itoa(s.Voters))
	for _, n := range r.nodes {
		r.must(n, "wait", "healthy", fmt.Sprint("members=", s.Members), fmt.Sprint("voters=", s.Voters), "--timeout", "60s")
	}
	var status api.Status
	r.json(r.nodes[0], &status, "status")
	var voters []int
	for _, v := range status.Voters {
		voters = append(voters, r.number(v.Name))
	}
	r.facts = s.Facts(r.number(status.Leader.Name), voters)
}

// number returns the index of the node with a name, or -1.
func (r *truthTrial) number(name *string) int {
	return slices.IndexFunc(r.nodes, func(n *node) bool { return name != nil && n.Name == *name })
}

func (r *truthTrial) running() (hosts []int) {
	for i := range r.nodes {
		if r.facts.Runs(i) {
			hosts = append(hosts, i)
		}
	}
	return hosts
}

// restart ends all the nodes before it starts one.
func (r *truthTrial) restart(hosts []int) {
	for _, i := range hosts {
		r.signal(i, syscall.SIGSTOP)
	}
	for _, i := range hosts {
		r.kill(r.nodes[i])
	}
	for _, i := range hosts {
		r.start(r.nodes[i])
	}
}

func (r *truthTrial) signal(i int, sig syscall.Signal) {
	if err := r.nodes[i].Cmd.Process.Signal(sig); err != nil {
		r.t.Fatal(err)
	}
}

// strike makes the machines agree with the facts.
func (r *truthTrial) strike() {
	for to, n := range r.nodes {
		rules := "add table inet hb; add chain inet hb in { type filter hook input priority 0 ; }; flush chain inet hb in"
		for from := range r.nodes {
			const drop = "; add rule inet hb in ip saddr 10.77.0.%d meta l4proto { %s } drop"
			udp, tcp := r.facts.Passes(from, to)
			if !udp {
				rules += fmt.Sprintf(drop, from+1, "udp, icmp")
			}
			if !tcp {
				rules += fmt.Sprintf(drop, from+1, "tcp")
			}
		}
		r.lan.nft(to, rules)
		switch {
		case r.facts.Runs(to) && n.Cmd == nil:
			r.lan.plug(to, true)
			r.start(n)
		case r.facts.Runs(to):
			r.signal(to, syscall.SIGCONT)
		case r.facts.Fault == truth.Frozen:
			r.signal(to, syscall.SIGSTOP)
		default:
			r.lan.plug(to, false)
			r.kill(n)
		}
	}
}

// observe judges all running nodes again and again, while an administrator examines the fault on
// one of them. It returns when the last wrong answer was asked for.
func (r *truthTrial) observe(phase string, started []int) (lastWrong time.Duration) {
	began := time.Now()
	var mu sync.Mutex
	var group sync.WaitGroup
	if len(r.facts.Victims) > 0 {
		group.Go(func() { r.examine(r.nodes[slices.DeleteFunc(r.running(), r.facts.Struck)[0]]) })
	}
	for _, i := range r.running() {
		group.Go(func() {
			poll := time.NewTicker(time.Second)
			defer poll.Stop()
			for last := false; !last; <-poll.C {
				at := time.Since(began)
				last = at >= truthFault
				a, found, err := r.ask(r.nodes[i], last)
				var early error
				if err == nil {
					err = r.facts.Judge(i, a)
					if slices.Contains(started, i) {
						early = r.facts.JudgeStart(i, a)
					}
				}
				mu.Lock()
				if err != nil {
					lastWrong = max(lastWrong, at)
				}
				if r.wrong == nil && (early != nil || err != nil && at >= truth.Bound) {
					r.wrong = fmt.Errorf("%.0f s after %s, machine %d says: %w\nfacts: %+v\nproblems: %q",
						at.Seconds(), phase, i, errors.Join(early, err), r.facts, found)
				}
				mu.Unlock()
			}
		})
	}
	group.Wait()
	return lastWrong
}

// examine types hb doctor and hb probe. They must not harm the node, whatever they find.
func (r *truthTrial) examine(n *node) {
	for _, words := range [][]string{{"wait", "members=1"}, {"doctor", "--data", n.Data()}, {"probe"}} {
		output(r.t, nodes.Command(n.Netns, n.Program, append([]string{"--socket", n.Socket}, words...)...))
	}
}

// ask returns what a node says, and its problems. With check, the severity is that of the command hb check.
func (r *truthTrial) ask(n *node, check bool) (truth.Answer, []string, error) {
	cl := n.client()
	defer cl.Close()
	a := truth.Answer{Status: make([]string, len(r.nodes)), Agreed: make([]string, len(r.nodes)), Members: -1, Severity: "OK"}
	members, err := cl.Members(r.t.Context())
	if err != nil {
		return a, nil, err
	}
	list, err := cl.Problems(r.t.Context(), false)
	if err != nil {
		return a, nil, err
	}
	for _, m := range members.Members {
		a.Status[r.number(&m.Name)] = m.Status
		if m.Agreed != nil {
			a.Agreed[r.number(&m.Name)] = *m.Agreed
		}
		if m.Status == "alive" { // the count of a second request may rightly differ
			a.Alive++
		}
	}
	a.Members = list.Status.Members
	a.Leader = r.number(list.Status.Leader.Name)
	var found []string
	for _, p := range list.All() {
		found = append(found, fmt.Sprint(p.Code, ": ", p.What))
		if p.Severity == api.Critical {
			a.Severity = "CRITICAL"
		} else if p.Severity == api.Warning && a.Severity == "OK" && p.Code != "node-starved" {
			a.Severity = "WARNING"
		}
	}
	if check {
		var result struct{ Status string }
		err = json.Unmarshal([]byte(r.hb(n, "check", "--json", "--warning", "node-starved=").out), &result)
		a.Severity = result.Status
	}
	return a, found, err
}
