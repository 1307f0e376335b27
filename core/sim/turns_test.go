package sim

import (
	"fmt"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/wire"
)

// letReboot has all hosts say that they may be rebooted.
func letReboot(t *testing.T, w *World) {
	t.Helper()
	offer := &wire.Offer{Free: true, Reboots: true}
	for i, h := range w.hosts {
		w.Configure(i, offer)
		h.later(0, node.Reconfigured{Slots: max(1, w.options.Slots), Offer: offer})
	}
	until(t, w, time.Minute, func() bool {
		for _, m := range w.referee.ledger.Directory().Members() {
			if !m.Offer.GetReboots() {
				return false
			}
		}
		return true
	})
}

// rollingReboot is a task that reboots one host after the other, and checks each.
func rollingReboot(parallel uint32) *wire.Spec {
	return &wire.Spec{
		Name: "reboot", Argv: []string{"reboot"}, All: true, Once: true, Parallel: parallel,
		Turns: &wire.Turns{Bare: true, Reboot: true, Check: []string{Work, "50ms"}},
	}
}

// TestARollingRebootOutlivesItsLeaders reboots all hosts, while leaders die: each boots once,
// and there are always enough that vote.
func TestARollingRebootOutlivesItsLeaders(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := startCluster(t, 300+seed, 5)
			letReboot(t, w)
			asked := int(seed) % 5 // who reboots on the way, too
			rafts := map[core.RaftID]*host{}
			for i, h := range w.hosts {
				rafts[w.Node(i).Part().Raft] = h
			}
			id := submitSpec(t, w, asked, rollingReboot(1+uint32(seed)))
			kill := w.now + 7*time.Second
			until(t, w, 30*time.Minute, func() bool {
				lead := w.Leader()
				if lead < 0 {
					return false
				}
				there, voters := 0, w.Node(lead).Part().Voters
				for _, raft := range voters {
					if rafts[raft].powered {
						there++
					}
				}
				if there <= len(voters)/2 {
					t.Fatalf("%d of %d voters are there", there, len(voters))
				}
				if seed%2 == 1 && w.now > kill && there == len(voters) {
					kill = w.now + 40*time.Second
					w.Kill(lead)
					w.after(time.Second, func() {
						if w.hosts[lead].powered {
							w.Restart(lead)
						}
					})
				}
				return ledger.IsFinal(w.Task(id).GetStatus())
			})
			if p := w.Task(id); p.Status != ledger.Succeeded {
				for _, e := range w.referee.ledger.Elements(id) {
					t.Logf("%d on %v: %s %s", e.N, core.NodeID(e.Target), e.Status, e.Reason)
				}
				t.Fatalf("it ends as %s: %s", p.Status, p.Reason)
			}
			for _, h := range w.hosts {
				if h.children.boots != 1 {
					t.Errorf("%s has rebooted %d times", h.name, h.children.boots)
				}
			}
			for _, m := range w.referee.ledger.Directory().Members() {
				if m.Drained {
					t.Errorf("%s stays drained", m.Row.Name)
				}
			}
		})
	}
}

func TestAHostThatDoesNotComeBackStopsARollingReboot(t *testing.T) {
	w := startCluster(t, 310, 4)
	letReboot(t, w)
	spec := rollingReboot(1)
	spec.TimeLimitNanos = int64(2 * time.Minute)
	id := submitSpec(t, w, 0, spec)
	dead := -1
	until(t, w, 20*time.Minute, func() bool {
		for i, h := range w.hosts {
			if dead < 0 && !h.powered {
				dead = i
			}
		}
		if dead >= 0 && w.hosts[dead].powered {
			w.PowerCut(dead) // as soon as it is there again
		}
		return ledger.IsFinal(w.Task(id).GetStatus())
	})
	m, _ := w.referee.ledger.Directory().Member(w.referee.who[dead])
	if p := w.Task(id); p.Status != ledger.Failed || !m.Drained {
		t.Fatalf("it ends as %s: %s, and the host is %v", p.Status, p.Reason, m)
	}
	rebooted := 0
	for _, h := range w.hosts {
		if h.children.boots > 0 {
			rebooted++
		}
	}
	if rebooted != 1 {
		t.Fatalf("%d were rebooted", rebooted)
	}
	w.Restart(dead)
}

func TestAFailingCheckIsRepeatedEveryTwoSecondsForAMinute(t *testing.T) {
	w := startCluster(t, 310, 1)
	began := w.now
	id := submitSpec(t, w, 0, &wire.Spec{Name: Work, Argv: []string{Work}, All: true, Parallel: 1, Turns: &wire.Turns{Check: []string{Work, "1ms", "exit=1"}}})
	until(t, w, 5*time.Minute, func() bool { return ledger.IsFinal(w.Task(id).GetStatus()) })
	if tries, took := w.referee.elements(id)[1].Failures, w.now-began; tries < 28 || tries > 31 || took > 62*time.Second {
		t.Errorf("%d tries in %v", tries, took)
	}
}
