package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/cluster"
	"hb/core/node/lifecycle"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/sim/simtest"
	"hb/core/wire"
)

var cutLink = Link{NoUDP: true, NoTCP: true}

// whole starts a cluster of n members with so many voters, led by host 0.
func whole(t *testing.T, seed uint64, n, voters int) *World {
	t.Helper()
	w := New(Options{Seed: seed, Nodes: n, Voters: voters, Sealed: seed%2 == 1})
	t.Cleanup(w.Close)
	w.Start(n)
	ready := func() bool {
		return w.Leader() == 0 && len(w.Node(0).Part().Voters) == voters && !w.Node(0).Part().Joint && len(w.referee.ledger.Directory().Members()) == n
	}
	if err := w.Until(ready, time.Minute); err != nil {
		t.Fatal(err)
	}
	passes(t, w, 3*time.Second)
	return w
}

func passes(t *testing.T, w *World, d time.Duration) {
	t.Helper()
	if err := w.For(d); err != nil {
		t.Fatal(err)
	}
}

func setBoth(w *World, a, b int, l Link) {
	w.SetLink(a, b, l)
	w.SetLink(b, a, l)
}

func statusOn(t *testing.T, w *World, host int) status.View {
	t.Helper()
	call := w.Ask(host, status.Get{})
	if err := w.Until(func() bool { return call.Done }, time.Second); err != nil {
		t.Fatal(err)
	}
	return call.Answer().(status.View)
}

// judgeShape checks a cluster of voters whose links have just been broken.
func judgeShape(t *testing.T, w *World) {
	t.Helper()
	hub := false
	for a := range w.hosts {
		links := 0
		for b := range w.hosts {
			if a == b || w.network.sound(a, b) {
				links++
			}
		}
		hub = hub || links > len(w.hosts)/2
	}
	// A task that is submitted at the moment of the cut ends within the limit, too.
	var runs []*runCall
	for i := range w.hosts {
		runs = append(runs, w.startRun(i))
	}
	passes(t, w, runLimit)
	for _, r := range runs {
		if r.stop(); hub {
			r.judge(runLimit)
		} else if r.told == nil || r.task != nil {
			t.Errorf("without a majority, the client of host %d got %v and was told %v", r.host, r.task, r.told)
		}
	}
	if hub {
		w.CheckLiveness()
	}
	if err := w.Err(); err != nil {
		t.Fatal(err)
	}
}

func TestEveryDirectedGraphOfThreeVoters(t *testing.T) {
	skipIfShort(t)
	arcs := [][2]int{{0, 1}, {1, 0}, {0, 2}, {2, 0}, {1, 2}, {2, 1}}
	for graph := range 1 << len(arcs) {
		t.Run(fmt.Sprintf("%06b", graph), func(t *testing.T) {
			w := whole(t, uint64(graph)+1, 3, 3)
			for bit, arc := range arcs {
				if graph>>bit&1 == 1 {
					w.SetLink(arc[0], arc[1], cutLink)
				}
			}
			judgeShape(t, w)
		})
	}
}

// shapes returns one graph of each kind on five vertices, as the edges that are
// missing. With rooted, graphs differ also by the place of vertex 0.
func shapes(rooted bool) (all [][][2]int) {
	var edges [][2]int
	for a := range 5 {
		for b := range a {
			edges = append(edges, [2]int{b, a})
		}
	}
	seen := map[int]bool{}
	for graph := range 1 << len(edges) {
		if seen[graph] {
			continue
		}
		var missing [][2]int
		for bit, e := range edges {
			if graph>>bit&1 == 1 {
				missing = append(missing, e)
			}
		}
		all = append(all, missing)
		for code := range 5 * 5 * 5 * 5 * 5 {
			p := []int{code % 5, code / 5 % 5, code / 25 % 5, code / 125 % 5, code / 625}
			if len(slices.Compact(slices.Sorted(slices.Values(p)))) < 5 || rooted && p[0] != 0 {
				continue
			}
			image := 0
			for _, e := range missing {
				image |= 1 << slices.Index(edges, [2]int{min(p[e[0]], p[e[1]]), max(p[e[0]], p[e[1]])})
			}
			seen[image] = true
		}
	}
	return all
}

// Host 0 leads at first, so the rooted graphs are the 34 shapes with each starting leader.
func TestEveryShapeOfFiveVotersWithEachLeader(t *testing.T) {
	skipIfShort(t)
	rooted := shapes(true)
	if len(shapes(false)) != 34 || len(rooted) != 90 {
		t.Fatalf("%d shapes and %d rooted ones, want 34 and 90", len(shapes(false)), len(rooted))
	}
	simtest.Each(t, simtest.Counts{Short: 20, Full: uint64(len(rooted))}, func(t *testing.T, seed uint64) {
		missing := rooted[seed%uint64(len(rooted))]
		t.Log("cut:", missing)
		w := whole(t, seed+1, 5, 5)
		for _, e := range missing {
			setBoth(w, e[0], e[1], cutLink)
		}
		judgeShape(t, w)
	})
}

func TestABrokenLinkIsNamedOnEveryMemberUntilItWorksAgain(t *testing.T) {
	for name, c := range map[string]struct {
		a, b int
		link Link
		want string
	}{
		"cut to the leader":     {0, 2, cutLink, "between n1 and n3 is down, and n2 relays"},
		"cut between followers": {1, 2, cutLink, "between n2 and n3 is down, and n1 relays"},
		"no TCP":                {0, 2, Link{NoTCP: true}, "between n1 and n3 is down, and n2 relays"},
		"no UDP":                {0, 2, Link{NoUDP: true}, "between n1 and n3 passes no UDP"},
	} {
		t.Run(name, func(t *testing.T) {
			w := whole(t, 1, 3, 3)
			setBoth(w, c.a, c.b, c.link)
			passes(t, w, 12*time.Second)
			for i := range w.hosts {
				if s := statusOn(t, w, i); s.Health != "degraded" || len(s.Faults.Links) != 1 || !strings.Contains(s.Faults.Links[0].Text, c.want) {
					t.Errorf("host %d says %s, %v; want %q", i, s.Health, s.Faults.Links, c.want)
				}
			}
			end := w.referee.log.end()
			if passes(t, w, 30*time.Second); w.referee.log.end() != end {
				t.Errorf("the log has grown from %d to %d while nothing changed", end, w.referee.log.end())
			}
			setBoth(w, c.a, c.b, Link{})
			passes(t, w, 15*time.Second)
			for i := range w.hosts {
				if s := statusOn(t, w, i); s.Health != "healthy" || len(s.Faults.Links) != 0 {
					t.Errorf("after the repair host %d says %s, %v", i, s.Health, s.Faults.Links)
				}
			}
		})
	}
}

func TestEverythingWorksOnLongLinks(t *testing.T) {
	for _, rtt := range []time.Duration{170 * time.Millisecond, 300 * time.Millisecond, longestTrip} {
		t.Run(rtt.String(), func(t *testing.T) {
			w := whole(t, 3, 4, 3)
			for a := range w.hosts {
				for b := range a {
					setBoth(w, a, b, Link{Delay: rtt / 2})
				}
			}
			passes(t, w, 30*time.Second)
			w.CheckLiveness()
			for _, answer := range w.askAll(status.GetLeader{}) {
				if v, _ := answer.(cluster.LeaderView); !v.Confirmed {
					t.Errorf("hb leader gets %v", answer)
				}
			}
			old := w.Leader()
			w.PowerCut(old)
			if err := w.Until(func() bool { return w.Leader() >= 0 }, 10*time.Second+10*rtt); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// A member that answers pings but takes no stream is put down, so that its tasks move.
func TestTasksLeaveAMemberThatOnlyGossipReaches(t *testing.T) {
	w := whole(t, 5, 4, 3)
	for other := range 3 {
		setBoth(w, 3, other, Link{NoTCP: true})
	}
	var calls []*Call
	for range 8 {
		_, call := w.Submit(1, Work, "1s")
		calls = append(calls, call)
	}
	done := func() bool {
		return !slices.ContainsFunc(calls, func(c *Call) bool {
			return !c.Done || w.Task(c.Body.(tasks.Submit).Task).GetStatus() != ledger.Succeeded
		})
	}
	if err := w.Until(done, runLimit); err != nil {
		t.Fatal(err)
	}
	member := func() *wire.Agreed {
		m, _ := w.referee.ledger.Directory().Member(w.hosts[3].identity())
		return m
	}
	if m := member(); m.State != directory.Down || m.Reason != ledger.Unreachable {
		t.Fatalf("the log has it %s (%s)", m.State, m.Reason)
	}
	index := member().Index
	if passes(t, w, time.Minute); member().Index != index {
		t.Errorf("it has flapped: %v", member())
	}
	setBoth(w, 3, 1, Link{})
	if err := w.Until(func() bool { return member().State == directory.Up }, runLimit); err != nil {
		t.Fatal(err)
	}
}

// Heartbeats are datagrams; entries are not.
func TestALeaderWhoseStreamsAllFailGivesWay(t *testing.T) {
	w := whole(t, 7, 3, 3)
	setBoth(w, 0, 1, Link{NoTCP: true})
	setBoth(w, 0, 2, Link{NoTCP: true})
	passes(t, w, runLimit)
	if w.CheckLiveness(); w.Err() != nil || w.Leader() == 0 {
		t.Fatalf("host %d leads: %v", w.Leader(), w.Err())
	}
}

func TestTasksLeaveAMemberThatStartsNone(t *testing.T) {
	w := whole(t, 9, 3, 3)
	w.StallRunner(2, time.Hour)
	var ids []core.TaskID
	for range 6 {
		id, _ := w.Submit(1, Work, "1s")
		ids = append(ids, id)
	}
	done := func() bool {
		return !slices.ContainsFunc(ids, func(id core.TaskID) bool { return w.Task(id).GetStatus() != ledger.Succeeded })
	}
	if err := w.Until(done, runLimit); err != nil {
		t.Fatal(err)
	}
	if s := statusOn(t, w, 1); s.Health != "degraded" || len(s.Faults.Impaired) != 1 {
		t.Errorf("another member says %s, %v", s.Health, s.Faults.Impaired)
	}
	for _, id := range ids {
		output := w.Ask(0, tasks.FollowOutput{Task: id, Follow: true})
		if err := w.Until(func() bool { return output.Done }, runLimit); err != nil {
			t.Fatal(err)
		}
	}
}

func TestARollingRunSparesTheOnlyRelayBetweenVoters(t *testing.T) {
	w := whole(t, 11, 3, 3)
	setBoth(w, 0, 2, cutLink)
	passes(t, w, 12*time.Second)
	id := submitSpec(t, w, 0, &wire.Spec{Name: "x", Argv: []string{Work, "100ms"}, All: true, Once: true, Parallel: 1, Turns: &wire.Turns{}})
	drained := func() bool {
		m, _ := w.referee.ledger.Directory().Member(w.hosts[1].identity())
		return m.Drained
	}
	if w.Until(drained, 30*time.Second) == nil {
		t.Fatal("the relay has its turn")
	}
	setBoth(w, 0, 2, Link{})
	if err := w.Until(func() bool { return w.Task(id).Status == ledger.Succeeded }, 30*time.Second); err != nil {
		t.Fatal(err)
	}
}

// The ends of a broken link forget it when they reboot, and need some seconds to find it again.
func TestARollingRebootSparesTheOnlyRelayBetweenVoters(t *testing.T) {
	skipIfShort(t)
	for run := range 9 {
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			relay, a, b := run%3, (run+1)%3, (run+2)%3
			w := whole(t, 11+uint64(run), 3, 3)
			letReboot(t, w)
			setBoth(w, a, b, cutLink)
			passes(t, w, 12*time.Second)
			id := submitSpec(t, w, relay, rollingReboot(1))
			if w.Until(func() bool { return !w.hosts[relay].powered }, 3*time.Minute) == nil {
				t.Fatal("the relay reboots")
			}
			setBoth(w, a, b, Link{})
			until(t, w, 3*time.Minute, func() bool { return w.Task(id).Status == ledger.Succeeded })
		})
	}
}

// The leader hears of such a member only through others, also when it is new or has restarted.
func TestAMemberThatOnlyARelayReachesIsAgreedUp(t *testing.T) {
	w := New(Options{Seed: 13, Nodes: 4})
	t.Cleanup(w.Close)
	w.Start(3)
	passes(t, w, 10*time.Second)
	setBoth(w, 0, 3, cutLink)
	setBoth(w, 2, 3, cutLink)
	for life := range uint32(2) {
		w.Kill(3)
		w.Restart(3)
		up := func() bool {
			m, _ := w.referee.ledger.Directory().Member(w.hosts[3].identity())
			return m.GetState() == directory.Up && m.Row.Instance == life+1
		}
		if err := w.Until(up, 30*time.Second); err != nil {
			t.Fatal(err)
		}
		if w.CheckLiveness(); w.Err() != nil {
			t.Fatal(w.Err())
		}
	}
}

// An idle member learns of the broken link only when it has to use it.
func TestAMemberBehindABrokenLinkReadsAndLeaves(t *testing.T) {
	for seed := range uint64(8) {
		w := whole(t, 40+seed, 4, 3)
		voting := voters(t, w, 0)
		idle := slices.IndexFunc(w.hosts, func(h *host) bool { return !slices.Contains(voting, slices.Index(w.hosts, h)) })
		setBoth(w, 0, idle, cutLink)
		passes(t, w, time.Duration(1+2*seed)*time.Second)
		if seed%4 < 2 {
			c := w.Ask(idle, status.GetLeader{})
			until(t, w, runLimit, func() bool { return c.Done })
			if c.Fault() != nil {
				t.Errorf("seed %d: the first read fails: %v", seed, c.Fault())
			}
		}
		leave(t, w, idle)
		passes(t, w, 10*time.Second)
		if s := statusOn(t, w, 0); s.Health != "healthy" {
			t.Errorf("seed %d: the leader says %s", seed, s.Health)
		}
	}
}

func TestAMemberLeavesThoughTheAnswerIsLost(t *testing.T) {
	w := whole(t, 51, 4, 3)
	voting := voters(t, w, 0)
	idle := slices.IndexFunc(w.hosts, func(h *host) bool { return !slices.Contains(voting, slices.Index(w.hosts, h)) })
	id := w.hosts[idle].identity()
	w.hosts[idle].asked = true // to stop
	c := w.Ask(idle, lifecycle.Leave{})
	until(t, w, runLimit, func() bool {
		m, _ := w.referee.ledger.Directory().Member(id)
		return m.State == directory.Left
	})
	for _, i := range voting {
		setBoth(w, i, idle, cutLink)
	}
	if passes(t, w, 10*time.Second); c.Done {
		t.Fatal("the answer was not lost")
	}
	for _, i := range voting[1:] {
		setBoth(w, i, idle, Link{})
	}
	until(t, w, time.Minute, func() bool { return c.Done })
	if passes(t, w, 10*time.Second); c.Fault() != nil || statusOn(t, w, 0).Health != "healthy" {
		t.Errorf("the leave ended with %v, and the leader says %s", c.Fault(), statusOn(t, w, 0).Health)
	}
}
