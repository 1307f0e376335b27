package sim

import (
	"slices"
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// BenchmarkLeaderFrozen is, in virtual time, how long after a leader of three fell
// silent the next entry is committed; and what a slow disk on the leader costs:
//
//	go test -run '^$' -bench Frozen -benchtime 1000x ./core/sim
//
// Ten leaders of one seed after the other are frozen, each at a moment of its own.
func BenchmarkLeaderFrozen(b *testing.B) {
	var took []time.Duration
	var w *World
	for b.Loop() {
		if n := len(took); n%10 == 0 {
			w = New(Options{Seed: uint64(5000 + n), Nodes: 3})
			w.Start(3)
			follow(b, w, 30*time.Second, status.Await{Conditions: []node.Condition{{Kind: "members", N: 3}, {Kind: "voters", N: 3}}})
		}
		leader := w.Leader()
		if err := w.For(time.Duration(len(took)%10*17) * time.Millisecond); err != nil {
			b.Fatal(err)
		}
		w.Pause(leader, 15*time.Second)
		from := w.now
		took = append(took, commitsAgain(b, w, (leader+1)%3)-from)
		if err := w.Until(func() bool { return !w.hosts[leader].paused }, 30*time.Second); err != nil {
			b.Fatal(err)
		}
		follow(b, w, 30*time.Second, status.Await{Conditions: []node.Condition{{Kind: "members", N: 3}, {Kind: "ready"}}})
	}
	w.Close()
	slices.Sort(took)
	at := func(q float64) float64 { return float64(took[int(q*float64(len(took)-1))].Milliseconds()) }
	b.ReportMetric(at(0.5), "p50-ms")
	b.ReportMetric(at(0.9), "p90-ms")
	b.ReportMetric(at(0.99), "p99-ms")
	b.ReportMetric(at(1), "max-ms")
	b.ReportMetric(0, "ns/op")
}

// commitsAgain has a client write every few milliseconds until that succeeds, and
// says when.
func commitsAgain(b *testing.B, w *World, at int) time.Duration {
	b.Helper()
	var again func()
	done := time.Duration(0)
	again = func() {
		if done == 0 {
			w.ask(w.hosts[at], node.AppendNote{Text: []byte("next")}, func(c *Call) {
				if _, ok := c.Answer().(node.Appended); ok && done == 0 {
					done = w.now
				}
			})
			w.after(5*time.Millisecond, again)
		}
	}
	again()
	if err := w.Until(func() bool { return done > 0 }, 20*time.Second); err != nil {
		b.Fatal(err)
	}
	return done
}

// follow asks hosts (all, if none is named) and waits for their answers.
func follow(b *testing.B, w *World, limit time.Duration, ask node.Request, hosts ...int) {
	b.Helper()
	if len(hosts) == 0 {
		for i := range w.hosts {
			hosts = append(hosts, i)
		}
	}
	var calls []*Call
	for _, i := range hosts {
		calls = append(calls, w.Ask(i, ask))
	}
	err := w.Until(func() bool { return !slices.ContainsFunc(calls, func(c *Call) bool { return !c.Done }) }, limit)
	if err != nil {
		b.Fatal(err)
	}
	for _, c := range calls {
		if c.Fault() != nil || c.Lost {
			b.Fatalf("%T of host %d: %v", ask, c.Host, c.Answer())
		}
	}
}

func TestOnLongLinksALeaderIsReplacedInFewTerms(t *testing.T) {
	const runs = 10
	var terms uint64
	var took time.Duration
	for seed := range uint64(runs) {
		w := startVoters(t, seed, 3+2*int(seed%2))
		for a := range w.hosts {
			for b := range a {
				setBoth(w, a, b, Link{Delay: longestTrip / 2, Loss: 0.02})
			}
		}
		pass(t, w, 20*time.Second)
		began, term := w.now, w.referee.log.term()
		w.PowerCut(w.Leader())
		until(t, w, time.Minute, func() bool { return w.referee.log.term() > term })
		took += w.now - began
		pass(t, w, 10*time.Second)
		terms += w.referee.log.term() - term
		w.Close()
	}
	if terms > 2*runs {
		t.Errorf("%d terms and %v for %d elections", terms, took, runs)
	}
}

func TestANewLeaderGrantsNothingToTheOneThatDied(t *testing.T) {
	for seed := range uint64(5) {
		w := startVoters(t, seed, 3)
		voters, id := voterHosts(w), w.mintTask()
		w.Kill(voters[0])
		w.Ask(voters[1], tasks.Submit{Task: id, Spec: &wire.Spec{Argv: []string{Work, "1ms"}, Once: true, On: w.hosts[voters[0]].name}})
		pass(t, w, time.Second)
		w.Restart(voters[0])
		ends(t, w, 20*time.Second, ledger.Succeeded, id)
		w.Close()
	}
}

func TestAChangeOfItsRowGetsASuspectNoWork(t *testing.T) {
	w := startVoters(t, 1, 3)
	voters, id := voterHosts(w), w.mintTask()
	leader, suspect := voters[0], voters[1]
	w.PowerCut(suspect)
	pass(t, w, 2*time.Second)
	w.Ask(leader, tasks.Submit{Task: id, Spec: &wire.Spec{Argv: []string{Work, "1ms"}, Once: true, On: w.hosts[suspect].name}})
	w.Ask(leader, node.SetVote{Node: w.referee.who[suspect], Vote: directory.VoteWanted})
	pass(t, w, time.Second)
	if task := w.Task(id); task.GetStatus() != ledger.Queued {
		t.Errorf("want the task queued: %v", task)
	}
}
