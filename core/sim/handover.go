package sim

import (
	"bytes"
	"fmt"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/sim/copydrill"
	"hb/core/wire"
)

// A handOverBook holds the results that hosts have handed over. How they travel is tested in
// package copydrill; here it matters what waits for them, and what the log then says.
type handOverBook struct {
	spools map[core.Fence][]byte // the copies that the members have
	failed map[core.Fence]bool   // the attempts whose hand-over has failed, or was given up
	// takes, if it is not 0, is how long each hand-over takes. None fails then.
	takes time.Duration
}

func newHandOverBook() handOverBook {
	return handOverBook{spools: map[core.Fence][]byte{}, failed: map[core.Fence]bool{}}
}

// DelayHandOvers makes each hand-over of results from now on succeed after d.
func (w *World) DelayHandOvers(d time.Duration) { w.referee.handOvers.takes = d }

// sendResults hands the output of an attempt over after a while, or fails to.
func (h *host) sendResults(fence core.Fence) {
	book := &h.w.referee.handOvers
	takes, fails := book.takes, false
	if takes == 0 {
		takes, fails = time.Duration(h.luck.ExpFloat64()*float64(20*time.Millisecond)), h.luck.IntN(20) == 0
		if h.luck.IntN(20) == 0 {
			takes += time.Duration(h.luck.Int64N(int64(8 * time.Second)))
		}
	}
	h.ifRunning(takes, func() {
		if fails {
			book.failed[fence] = true
			h.step(node.ResultsSent{Fence: fence, Why: "no member has room for them"})
			return
		}
		book.spools[fence] = nil
		if k := h.children.byFence[fence]; k != nil {
			book.spools[fence] = k.spool
		}
		h.step(node.ResultsSent{Fence: fence, Copies: 2})
	})
}

// readCopy answers a question for output that was handed over.
func (h *host) readCopy(q *wire.RunnerRead) {
	out := &wire.RunnerOutput{Ticket: q.Ticket}
	spool, copied := h.w.referee.handOvers.spools[core.Fence(q.Fence)]
	if copied {
		rest := spool[min(q.From, uint64(len(spool))):]
		out.Data = bytes.Clone(wholeRecords(rest, int(q.MaxBytes)))
		out.Eof = len(out.Data) == len(rest)
	} else {
		out.Error = "no member has a copy"
	}
	h.later(h.reading(), output(out))
}

// confirm checks what the log says of the results of an attempt that an honest host has run.
func (b *handOverBook) confirm(t *wire.Task, a *wire.Attempt, k *child) error {
	_, copied := b.spools[k.Fence]
	mustCopy := (a.Pool != "" || t.Spec.Replicate) && k.program.err != "" && !a.Result.Lost
	switch {
	case a.Result.Copies > 0 && !copied:
		return fmt.Errorf("task %s: attempt %d has ended with copies, but none were made", ledger.Name(t), a.N)
	case a.Result.Copies == 0 && mustCopy && !b.failed[k.Fence]:
		return fmt.Errorf("task %s: attempt %d has ended without a hand-over: %v", ledger.Name(t), a.N, a.Result)
	}
	return nil
}

// confirmHandOvers checks the results of a task's attempts against the hand-overs.
func (r *referee) confirmHandOvers(t *wire.Task) {
	for _, a := range t.Attempts {
		k := r.runs.runs[core.Fence(a.Fence)]
		if a.Result != nil && k != nil && k.started != nil && !r.w.hosts[k.host].isLiar() {
			r.check("results are handed over before their attempt ends", r.handOvers.confirm(t, a, k))
		}
	}
}

// copyDrill runs package copydrill with the seed of a run.
func copyDrill(o Options, r *Report) error {
	report, v := copydrill.Run(o.Seed, o.Trace)
	r.Hash ^= report.Hash
	if v == nil {
		return nil
	}
	return &Violation{Seed: o.Seed, Invariant: v.Invariant, Detail: v.Detail, At: v.At, Replay: replayCommand(o.withDefaults())}
}
