package commit_test

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/part/parttest"
	"hb/core/wire"
)

// A wiring connects a sender with a leader, and delivers only what a test chooses.
type wiring struct {
	sender, leader *parttest.Cluster
	applied        int // how many commands the leader has applied
}

func newWiring() *wiring {
	w := &wiring{sender: parttest.New(3, nil), leader: parttest.New(3, nil)}
	w.sender.Self.ID = 2
	w.leader.Apply(&wire.Command{Proposer: 3, Id: 1, Body: note().Body})
	w.sender.Apply(note())
	w.leader.OnApplied = func(*ledger.Outcome) { w.applied++ }
	return w
}

// sent removes and returns the copies that are on their way to the leader.
func (w *wiring) sent() (copies []*wire.Propose) {
	for _, f := range parttest.Sent[*wire.Envelope_Propose](w.sender) {
		copies = append(copies, f.GetPropose())
	}
	w.sender.Frames = nil
	return copies
}

// roundTrip delivers copies to the leader, and its answers to the sender.
func (w *wiring) roundTrip(copies []*wire.Propose) {
	for _, m := range copies {
		w.leader.Commit.HandlePropose(2, m)
	}
	w.leader.Settle()
	for _, f := range parttest.Sent[*wire.Envelope_Proposed](w.leader) {
		w.sender.Commit.HandleProposed(f.GetProposed())
	}
	w.leader.Frames = nil
}

// deliver is like roundTrip, and also delivers what the sender sends in return.
func (w *wiring) deliver(copies []*wire.Propose) {
	w.roundTrip(copies)
	w.roundTrip(w.sent())
}

func (w *wiring) pass(d time.Duration) {
	w.sender.Pass(d)
	w.leader.Now = w.leader.Now.Add(d)
}

func (w *wiring) reelect() {
	w.leader.Commit.Deposed()
	w.leader.Term++
}

func move() *wire.Command {
	return &wire.Command{Body: &wire.Command_MoveLock{MoveLock: &wire.MoveLock{Name: "db", Node: 2}}}
}

func exec() *wire.Command {
	return &wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Spec: &wire.Spec{Exec: true}}}}
}

func TestALateCopyChangesNothing(t *testing.T) {
	twoCopies := func(w *wiring) (first, second []*wire.Propose) {
		propose(w.sender, move())
		first = w.sent()
		w.sender.Commit.Resend()
		return first, w.sent()
	}
	// Each script returns the copies that are still under way.
	scripts := map[string]func(w *wiring) []*wire.Propose{
		"the first of two": func(w *wiring) []*wire.Propose {
			first, second := twoCopies(w)
			w.deliver(second)
			return first
		},
		"the second of two": func(w *wiring) []*wire.Propose {
			first, second := twoCopies(w)
			w.deliver(first)
			return second
		},
		"withdrawn and overtaken": func(w *wiring) []*wire.Propose {
			propose(w.sender, move())
			late := w.sent()
			w.sender.Commit.Withdraw(func(*wire.Command) bool { return true }, core.Faultf(core.CodeNo, "withdrawn"))
			propose(w.sender, note())
			w.deliver(w.sent())
			return late
		},
		"an abandoned exec": func(w *wiring) []*wire.Propose {
			propose(w.sender, exec())
			w.pass(10 * time.Second)
			return w.sent()
		},
		"an exec that was abandoned after its challenge": func(w *wiring) []*wire.Propose {
			propose(w.sender, exec())
			w.roundTrip(w.sent())
			w.pass(10 * time.Second)
			return w.sent()
		},
	}
	meanwhile := map[string]func(w *wiring){
		"nothing":     func(*wiring) {},
		"an election": (*wiring).reelect,
		"a snapshot":  func(w *wiring) { w.leader.Commit.LedgerReplaced() },
		"many writes": func(w *wiring) {
			for id := range uint64(5000) {
				w.leader.Apply(&wire.Command{Proposer: 3, Id: 2 + id, Body: &wire.Command_Deed{Deed: &wire.Deed{}}})
			}
		},
	}
	for name, script := range scripts {
		for event, happen := range meanwhile {
			w := newWiring()
			late := script(w)
			happen(w)
			w.applied = 0
			w.deliver(late)
			if len(late) == 0 || w.applied != 0 {
				t.Errorf("%s, after %s: %d of %d copies were applied, want none of some", name, event, w.applied, len(late))
			}
		}
	}
}

func TestADoubtCostsNoWrite(t *testing.T) {
	for name, doubt := range map[string]func(w *wiring){
		"none":                     func(*wiring) {},
		"the sender's term is old": (*wiring).reelect,
		"the link is slow":         func(w *wiring) { w.pass(4 * time.Second) },
		"the clocks differ":        func(w *wiring) { w.leader.Now = w.leader.Now.Add(1000 * time.Hour) },
		"the sender had higher numbers": func(w *wiring) {
			w.roundTrip([]*wire.Propose{{Id: 1, Command: &wire.Command{Proposer: 2, Id: 1, Body: note().Body}, Serial: 1 << 60}})
		},
	} {
		for _, command := range []*wire.Command{move(), note(), exec()} {
			w := newWiring()
			results := propose(w.sender, command)
			doubt(w)
			w.roundTrip(w.sent())
			w.pass(4 * time.Second)
			w.roundTrip(w.sent())
			if w.applied != 1 || len(*results) != 1 || (*results)[0].Fence == 0 {
				t.Errorf("%s, %T: applied %d times with the results %+v, want once", name, command.Body, w.applied, *results)
			}
		}
	}
}

func TestAnAbandonedExecDoesNotOutwaitAHungDisk(t *testing.T) {
	w := newWiring()
	w.leader.DiskBusy = true
	propose(w.sender, exec())
	w.deliver(w.sent())
	w.pass(30 * time.Second)
	w.sent()
	w.leader.DiskBusy = false
	w.deliver(nil)
	if w.applied != 0 {
		t.Errorf("applied %d times, want never", w.applied)
	}
}
