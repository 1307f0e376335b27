package worker

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/wire"
)

// A rig drives a worker with a leader and a disk that answer at once.
type rig struct {
	*Worker
	silent   bool // the leader does not answer
	onlyHere int
	hello    *wire.WorkerHello // the last
	goodbyes []string          // those that differ from the one before
	stop     *node.Stop

	downAfter time.Duration // of the worker's token
}

func newRig(idleExit time.Duration, ephemeral bool) *rig {
	o := started().opts
	o.IdleExit, o.Ephemeral = idleExit, ephemeral
	r := &rig{Worker: New(o, node.Restored{Instance: 1})}
	r.now = core.Instant(time.Hour)
	r.step(node.Seeds{Addrs: started().link.seeds})
	return r
}

func (r *rig) step(ev node.Event) {
	for _, f := range append([]node.Effect(nil), r.Step(r.now, ev)...) {
		switch f := f.(type) {
		case node.SaveIdentity:
			r.step(node.IdentitySaved{})
		case node.Journal:
			r.step(node.Journaled{Seq: f.Seq})
		case node.CountResults:
			r.step(node.ResultsCounted{OnlyHere: r.onlyHere})
		case node.Stop:
			r.stop = &f
		case node.SendFrame:
			if e, _ := wire.DecodeEnvelope(f.Data); e.GetWorkerHello() != nil && !r.silent {
				r.answer(e.GetWorkerHello())
			}
		}
	}
}

func (r *rig) answer(h *wire.WorkerHello) {
	if h.Goodbye != r.hello.GetGoodbye() {
		r.goodbyes = append(r.goodbyes, h.Goodbye)
	}
	r.hello = h
	e := listing(1, 1)
	e.GetWorkerStatus().Recorded, e.GetWorkerStatus().Up = true, h.Goodbye == ""
	e.GetWorkerStatus().DownAfterNanos = int64(r.downAfter)
	if h.Goodbye == directory.Left {
		e.Body = &wire.Envelope_Refusal{Refusal: &wire.Refusal{Final: true}}
	}
	r.tell(e)
}

func (r *rig) tell(e *wire.Envelope) {
	r.step(node.Frame{From: seed.addr, Peer: seed.id, Key: seed.key, Data: wire.EncodeEnvelope(e)})
}

// until lets time pass until done reports true or the worker has stopped, but at most limit. It
// returns how much has passed.
func (r *rig) until(limit time.Duration, done func() bool) time.Duration {
	start := r.now
	for r.stop == nil && r.now.Sub(start) < limit && (done == nil || !done()) {
		r.now = max(r.now+1, r.Next())
		r.step(node.Tick{})
	}
	return r.now.Sub(start)
}

func TestAnIdleWorkerStopsAndOnlyAnEphemeralOneLeaves(t *testing.T) {
	for ephemeral, want := range map[bool]int{false: 1, true: 2} {
		r := newRig(time.Minute, ephemeral)
		took := r.until(time.Hour, nil)
		if took < time.Minute || took > time.Minute+6*time.Second || r.stop.Fault != nil || len(r.goodbyes) != want || r.end.left != ephemeral {
			t.Errorf("ephemeral %t: it stops after %v with %v and the goodbyes %q", ephemeral, took, r.stop, r.goodbyes)
		}
	}
}

func TestATaskThatIsOnItsWayKeepsAnIdleWorker(t *testing.T) {
	r := newRig(time.Minute, true)
	r.until(time.Hour, func() bool { return r.hello != nil && r.hello.Load.Slots == 0 })
	r.tell(grant(nil))
	r.until(time.Hour, nil)
	if r.stop != nil || r.hello.Load.Slots == 0 || !r.work.HasAttempts() {
		t.Errorf("it has stopped with %v, or offers %d slots", r.stop, r.hello.Load.Slots)
	}
}

func TestAWorkerWithResultsThatOthersLackIsNotIdle(t *testing.T) {
	r := newRig(time.Minute, true)
	r.onlyHere = 1
	r.until(time.Hour, nil)
	if r.stop != nil || r.hello.Load.Slots == 0 {
		t.Fatalf("it has stopped with %v, or offers %d slots", r.stop, r.hello.Load.Slots)
	}
	r.onlyHere = 0
	if took := r.until(time.Hour, nil); took > 15*time.Second {
		t.Errorf("it stops %v after the results have gone", took)
	}
}

func TestOnlyAnEphemeralWorkerGivesUpWithoutALeader(t *testing.T) {
	for ephemeral, want := range map[bool]time.Duration{false: 2 * time.Hour, true: 10 * time.Minute} {
		r := newRig(0, ephemeral)
		r.until(time.Minute, nil)
		r.silent = true
		if took := r.until(2*time.Hour, nil); took.Round(time.Minute) != want || ephemeral && r.stop.Fault.Code != core.CodeNoNode {
			t.Errorf("ephemeral %t: after %v it has stopped with %v", ephemeral, took, r.stop)
		}
	}
}

func TestAnEphemeralWorkerWaitsAsLongAsItsClusterWaitsForIt(t *testing.T) {
	for _, tt := range []struct {
		downAfter time.Duration
		busy      bool
		want      time.Duration
	}{
		{0, true, time.Hour},
		{5 * time.Minute, false, 10 * time.Minute},
		{15 * time.Minute, false, 16 * time.Minute},
		{15 * time.Minute, true, time.Hour},
		{2 * time.Hour, true, 121 * time.Minute},
	} {
		r := newRig(0, true)
		r.downAfter = tt.downAfter
		r.until(time.Minute, nil)
		if tt.busy {
			r.tell(grant(nil))
		}
		r.silent = true
		took := r.until(3*time.Hour, func() bool { return r.end.expelled != nil })
		if took.Round(time.Minute) != tt.want {
			t.Errorf("--down-after %v, busy %t: it gives up after %v, want %v", tt.downAfter, tt.busy, took, tt.want)
		}
	}
}

func TestAnEphemeralWorkerStopsEvenIfNobodyConfirmsThatItLeaves(t *testing.T) {
	r := newRig(0, true)
	r.until(time.Minute, nil)
	r.silent = true
	r.step(node.Shutdown{})
	if took := r.until(time.Hour, nil); took > 10*time.Second || r.stop.Fault != nil {
		t.Errorf("it stops after %v with %v", took, r.stop)
	}
}
