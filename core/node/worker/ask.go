package worker

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/node/lifecycle"
	"hb/core/node/requests"
	"hb/core/node/values"
	"hb/core/wire"
)

const (
	// askTimeout is how long a request waits for the leader.
	askTimeout = 8 * time.Second
	// askRetry is how often a question is repeated, and a watched value read.
	askRetry = time.Second
)

// A question is a client's request that the leader answers, possibly in several rounds.
type question struct {
	requests.Pending
	worker   *Worker
	ask      *wire.WorkerAsk // nil between rounds
	due      core.Instant    // when to send it
	deadline core.Instant
	answered func(*wire.WorkerAnswer)
	between  func() // called after each event between rounds
}

// send begins a round at the given time.
func (q *question) send(ask *wire.WorkerAsk, at, deadline core.Instant) {
	ask.Id = q.worker.clients.Ticket()
	q.ask, q.due, q.deadline = ask, at, deadline
}

// Serve implements requests.Waiter.
func (q *question) Serve() core.Instant {
	w := q.worker
	if q.ask == nil {
		q.between()
	}
	if q.ask != nil && q.ask.Drain == nil { // a leader that answers heartbeats only delays a read
		q.deadline = max(q.deadline, w.link.heard.Add(askTimeout))
	}
	switch {
	case q.ask == nil:
		return core.Never
	case w.now >= q.deadline:
		w.clients.Reply(q.ID, w.noLeader())
	case w.now >= q.due:
		q.due = w.now.Add(askRetry)
		w.send(w.link.leader, &wire.Envelope{Body: &wire.Envelope_WorkerAsk{WorkerAsk: q.ask}})
	}
	return min(q.due, q.deadline)
}

// settles reports whether the answer to ask also answers other. A read answers the earlier ones of the
// same keys, so many tasks that want one value need few answers.
func settles(ask, other *wire.WorkerAsk) bool {
	if ask.Drain != nil || other.Drain != nil {
		return ask.Id == other.Id
	}
	return other.Id <= ask.Id && slices.Equal(ask.Keys, other.Keys)
}

func (w *Worker) handleAnswer(a *wire.WorkerAnswer) {
	var ask *wire.WorkerAsk
	for q := range requests.Waiting[*question](w.clients) {
		if q.ask != nil && q.ask.Id == a.Id {
			ask = q.ask
		}
	}
	if ask == nil {
		return
	}
	for q := range requests.Waiting[*question](w.clients) {
		if q.ask == nil || !settles(ask, q.ask) {
			continue
		}
		q.ask = nil
		if a.Refused.Fault() != nil {
			w.clients.Reply(q.ID, a.Refused.Fault())
		} else {
			q.answered(a)
		}
	}
}

// readValues answers with the values of keys and, with follow, again whenever they have changed.
func (w *Worker) readValues(client uint64, keys []string, follow bool) {
	// A frame that is too large would end the session, and be sent again on the next one.
	if tooLarge := wire.CheckWorkerAsk(&wire.WorkerAsk{Keys: keys}); tooLarge != nil {
		w.clients.Reply(client, tooLarge)
		return
	}
	q := &question{Pending: requests.Pending{ID: client}, worker: w}
	var last *wire.WorkerAnswer
	q.answered = func(a *wire.WorkerAnswer) {
		view := values.View{Values: a.Values, Applied: a.Applied, Cluster: w.opts.Cluster}
		if !follow {
			w.clients.Reply(client, view)
			return
		}
		if last == nil || !slices.EqualFunc(a.Values, last.Values, func(a, b *wire.Value) bool { return proto.Equal(a, b) }) {
			w.clients.Stream(client, view)
		}
		last = a
		q.send(&wire.WorkerAsk{Keys: keys}, w.now.Add(askRetry), core.Never)
	}
	q.send(&wire.WorkerAsk{Keys: keys}, w.now, w.now.Add(askTimeout))
	if follow {
		q.deadline = core.Never
	}
	w.clients.Wait(q)
}

// drain drains or resumes this worker.
func (w *Worker) drain(client uint64, d lifecycle.Drain) {
	if d.Node != w.opts.ID {
		w.clients.Reply(client, Denied())
		return
	}
	evictAt := core.Never
	if d.KillAfter >= 0 {
		evictAt = w.now.Add(d.KillAfter)
	}
	q := &question{Pending: requests.Pending{ID: client}, worker: w, answered: func(*wire.WorkerAnswer) {}}
	q.between = func() {
		switch st := w.link.status; {
		case !d.On || !d.Wait || st.GetDrained() && (st.Open == 0 || st.Open == 1 && w.work.HoldsOnly(d.Caller)):
			w.clients.Reply(client, nil)
		case st != nil && !st.Drained:
			w.clients.Reply(client, core.Faultf(core.CodeNo, "%s is no longer drained: hb resume has ended the drain", w.opts.Name))
		case w.now >= evictAt:
			evictAt = core.Never
			q.send(&wire.WorkerAsk{Drain: &wire.Drain{On: true, Evict: true}}, w.now, core.Never)
		}
	}
	q.send(&wire.WorkerAsk{Drain: &wire.Drain{On: d.On}}, w.now, w.now.Add(askTimeout))
	w.clients.Wait(q)
}
