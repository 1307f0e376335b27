package runner

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// This file has the phase between the end of an attempt's process and its report, in which the
// driver hands the results over to the members. The driver decides when that has failed. Only an
// attempt that somebody wants ended has a deadline here.

const (
	// sendAfterKill is how long the hand-over of an attempt may go on that is cancelled or evicted.
	sendAfterKill = 30 * time.Second
	// sendAtLeast is the time for a hand-over when the process has used up the grace of a stop.
	sendAtLeast = 3 * time.Second
)

// addHandOver adds to the spec of an intent what a later run of the node needs to hand the
// attempt's results over.
func addHandOver(intent, spec *wire.Spec) {
	intent.Replicate = true
	intent.Once, intent.Array, intent.Fetch, intent.Items = spec.Once, spec.Array, spec.Fetch, spec.Items
	for _, kv := range spec.Env {
		if strings.HasPrefix(kv, ledger.EnvArrayIndex+"=") {
			intent.Env = []string{kv}
		}
	}
}

// mustSend reports whether an attempt with this result has results that are yet to be handed over.
func (a *attempt) mustSend(r *wire.Result) bool {
	return a.handsOver && r != nil && r.Copies == 0 && r.NotCopied == "" && ledger.NeedsCopy(a.spec, r)
}

// beginSending starts the hand-over of an attempt whose process has ended.
func (m *Machine) beginSending(now core.Instant, a *attempt, r *wire.Result) {
	m.move(a, sending)
	a.result, a.again = r, 0
	if !a.spec.Repeatable() {
		// A power cut must not make a known end unknown. Other tasks had better run again then,
		// because their files may not have reached the disk.
		m.note(a)
		m.journal(&wire.Record{Body: &wire.Record_Ended{Ended: m.done(a)}})
	}
	if a.cause != byItself {
		m.limitSending(now, a)
	}
	m.send(a)
	m.changed()
}

// send asks the driver for the hand-over. Nobody will fetch the files of an attempt that was
// interrupted and runs again, so only its output is sent.
func (m *Machine) send(a *attempt) {
	spec := a.spec
	runsAgain := a.result.Cancelled && !spec.Once && (a.cause == byStop || a.cause == bySuperseded)
	if runsAgain {
		spec = &wire.Spec{}
	}
	m.put(SendResults{a.grant(spec)})
}

// resumeSending starts the hand-overs again that an earlier run of the node has not finished.
func (m *Machine) resumeSending() {
	for _, a := range m.live {
		if a.phase == sending {
			m.send(a)
		}
	}
}

// limitSending sets the time at which a hand-over is given up, unless it has an earlier one.
func (m *Machine) limitSending(now core.Instant, a *attempt) {
	deadline := now.Add(sendAfterKill)
	if a.stopBy != 0 {
		deadline = max(a.stopBy, now.Add(sendAtLeast))
	}
	if a.again == 0 || deadline < a.again {
		a.again = deadline
	}
	m.reportsDue = core.Earlier(m.reportsDue, a.again)
}

// abortSending ends an attempt whose hand-over has reached its deadline.
func (m *Machine) abortSending(now core.Instant, a *attempt) {
	why := "the task was cancelled or evicted before they had arrived"
	if a.stopBy != 0 {
		why = "the node was stopped before they had arrived"
	}
	m.put(AbortResults{a.fence})
	m.resultsSent(now, ResultsSent{Fence: a.fence, Why: why})
}

// resultsSent ends an attempt whose hand-over is done, or has failed.
func (m *Machine) resultsSent(now core.Instant, ev ResultsSent) {
	a, ok := m.find(ev.Fence)
	if !ok || a.phase != sending {
		return
	}
	r := proto.CloneOf(a.result)
	r.Copies, r.NotCopied = ev.Copies, ev.Why
	if m.isCutOff(a, r) {
		r = &wire.Result{Lost: true, Error: "the worker was stopped or drained before the members had its results"}
	}
	a.again = 0
	m.end(now, a, r)
}

// isCutOff reports whether a worker is stopped with the only copy of the results of an attempt that
// has run to its end. The worker may never return, so the attempt counts as lost. An eviction is often
// the notice of such a stop, so it has the same effect if the task may run again.
func (m *Machine) isCutOff(a *attempt, r *wire.Result) bool {
	evicted := a.again != 0 && !a.spec.Once
	stopping := m.opt.HandsOver && (a.stopBy != 0 || evicted)
	return stopping && r.Copies == 0 && !r.Cancelled
}
