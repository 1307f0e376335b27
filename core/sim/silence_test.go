package sim

import (
	"testing"
	"time"

	"hb/core/node/lifecycle"
	"hb/core/node/tasks"
	"hb/core/sim/simtest"
	"hb/core/wire"
)

// disruptions are faults of the voters that end by themselves.
var disruptions = map[string]func(w *World, voters []int){
	"freezes": func(w *World, voters []int) {
		for _, host := range voters {
			w.Pause(host, 3*time.Second)
		}
	},
	"long freezes": func(w *World, voters []int) {
		for _, host := range voters {
			w.Pause(host, 7*time.Second)
		}
	},
	"cuts": func(w *World, voters []int) {
		w.Partition(voters[:1], voters[1:])
		w.Partition(voters[1:2], voters[2:])
		w.after(3*time.Second, w.Heal)
	},
	"crashes": func(w *World, voters []int) {
		for _, host := range voters {
			w.Kill(host)
			w.after(3*time.Second, func() { w.Restart(host) })
		}
	},
	"transfers": func(w *World, voters []int) { w.Ask(voters[0], lifecycle.TransferLeader{}) },
}

// A series is a disruption that repeats for ever.
type series struct {
	kind     string
	interval time.Duration
}

func (s series) String() string { return s.kind + " every " + s.interval.String() }

func (s series) begin(w *World, voters []int) {
	disruptions[s.kind](w, voters)
	w.after(s.interval, func() { s.begin(w, voters) })
}

func TestRepeatedOutagesKeepNoDeadWorkerUp(t *testing.T) {
	const s = time.Second
	for _, faults := range []series{
		{"freezes", 10 * s}, {"freezes", 6 * s}, {"long freezes", 14 * s}, {"cuts", 28 * s}, {"cuts", 9 * s},
		{"crashes", 28 * s}, {"crashes", 9 * s}, {"transfers", 20 * s}, {"transfers", 2 * s},
	} {
		t.Run(faults.String(), func(t *testing.T) {
			simtest.Each(t, simtest.Counts{Short: 1, Full: 3}, func(t *testing.T, seed uint64) {
				p := pool{newPool(Options{Seed: seed}, 2), t}
				defer p.Close()
				id := p.mintTask()
				p.insist(0, tasks.Submit{Task: id, Spec: &wire.Spec{Name: "job", Argv: []string{Work, "1h"}, Pool: honestPool}})
				p.pass(3 * s)
				dead, living := 3, 4
				if p.Task(id).Attempts[0].Node != uint64(p.hosts[dead].workerID()) {
					dead, living = living, dead
				}
				p.PowerCut(dead)
				faults.begin(p.World, []int{0, 1, 2})
				p.after(135*s, func() {
					if attempts := p.Task(id).Attempts; len(attempts) != 2 {
						t.Errorf("after 135 s the attempts are %v, want two", attempts)
					}
				})
				stayUp(p.World, []int{living}, 160*s)
				p.pass(0)
			})
		})
	}
}

func TestRepeatedOutagesKeepNoDeadMemberUp(t *testing.T) {
	const s = time.Second
	for _, faults := range []series{{"freezes", 7 * s}, {"freezes", 5 * s}, {"long freezes", 11 * s}, {"cuts", 6 * s}, {"transfers", 2 * s}} {
		t.Run(faults.String(), func(t *testing.T) {
			simtest.Each(t, simtest.Counts{Short: 2, Full: 20}, func(t *testing.T, seed uint64) {
				w := New(Options{Seed: seed, Nodes: 3, Voters: 3})
				defer w.Close()
				d := startFailovers(w, w.chance("script"))
				d.wait(d.upTo(s))
				w.PowerCut(2)
				faults.begin(w, []int{0, 1})
				stayUp(w, []int{0, 1}, 45*s)
				if err := w.Err(); err != nil || w.isUp(2) {
					t.Errorf("after 45 s the dead member is up: %t; error: %v", w.isUp(2), err)
				}
			})
		})
	}
}

// Each of the silences has its own 30 seconds, however long the outage before them was.
func TestAWorkerHasItsWholeTimeAfterEachLongOutage(t *testing.T) {
	p := startPool(t)
	for range 3 {
		p.Lose(3, 1)
		p.PowerCut(0, 1, 2)
		p.pass(5 * time.Minute)
		for host := range poolMembers {
			p.Restart(host)
		}
		p.after(24*time.Second, func() { p.Lose(3, 0) })
		stayUp(p.World, []int{3, 4}, 35*time.Second)
	}
	p.pass(0)
}

func TestAWorkerThatLosesOnlyItsLinkToTheLeaderKeepsItsTasks(t *testing.T) {
	p := startPool(t)
	plain := p.start(&wire.Spec{Argv: []string{Work, "40s"}})
	leased := p.start(&wire.Spec{Argv: []string{Work, "40s"}, Exclusive: "k"})
	setBoth(p.World, 3, p.Leader(), Link{NoUDP: true, NoTCP: true})
	p.wantOneAttempt(plain)
	p.wantOneAttempt(leased)
}

// The cut begins as the worker gets the task. TCP backs off, so the worker is heard only seconds after it ends.
func TestTheWaitForAStartCountsFromTheWorkersReturn(t *testing.T) {
	stayedUp := 0
	for i := range 20 {
		p := startPool(t)
		p.start(&wire.Spec{Argv: []string{Work, "1h"}})
		p.pass(time.Duration(i) * 50 * time.Millisecond)
		p.Lose(3, 1)
		p.after(5400*time.Millisecond+time.Duration(i%4)*time.Second, func() { p.Lose(3, 0) })
		id := p.start(&wire.Spec{Argv: []string{Work, "1h"}, Rerun: true})
		wentDown := p.advance(func() bool { return !p.isUp(3) }, 20*time.Second)
		if wentDown {
			continue
		}
		stayedUp++
		if attempts := p.Task(id).Attempts; len(attempts) != 1 || attempts[0].Outcome != "" {
			t.Errorf("round %d: the attempts are %v, want one that is open", i, attempts)
		}
	}
	if stayedUp == 0 {
		t.Error("the worker went down in every round, so this test proves nothing")
	}
}

func TestElectionsKeepNoTaskOnAMemberThatIsDown(t *testing.T) {
	onThreeVoters(t, func(d *failovers, leader, _, victim int) {
		w := d.w
		id := w.mintTask()
		spec := &wire.Spec{Argv: []string{Work, "1h"}, On: w.hosts[victim].name, Once: true}
		answer[tasks.Submitted](t, w, w.Ask(leader, tasks.Submit{Task: id, Spec: spec}))
		d.wait(time.Second)
		w.PowerCut(victim)
		series{"transfers", 5 * time.Second}.begin(w, []int{leader})
		until(t, w, time.Minute, func() bool { return w.Task(id).Attempts[0].Outcome != "" })
	})
}

func TestDrainingADeadMemberDoesNotProlongTheWaitForIt(t *testing.T) {
	w := New(Options{Seed: 1, Nodes: 3, Voters: 3})
	defer w.Close()
	d := startFailovers(w, w.chance("script"))
	submitSpec(t, w, 0, &wire.Spec{Name: "job", Argv: []string{Work, "1h"}, Once: true, On: "n3"})
	d.wait(time.Second)
	w.Kill(2)
	d.wait(8 * time.Second)
	w.insist(0, lifecycle.Drain{Node: w.referee.who[2], On: true, KillAfter: -1})
	until(t, w, 4*time.Second, func() bool { return w.referee.ledger.Granted() == 0 })
}
