// Package tasks answers the requests of clients about tasks and schedules, and fires the
// schedules on the leader.
package tasks

import (
	"fmt"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/node/requests"
	"hb/core/tasks/timetable"
	"hb/core/wire"
)

// Host is what the part needs of its node.
type Host interface {
	// Archive passes records that have left the ledger to the history.
	Archive(ledger.Moved)
	// Recall has the driver look tasks up in the history. The answer comes by HandleRecalled.
	Recall(ticket uint64, ids []core.TaskID)
	// ReadOutput has the runner process read output. The answer comes by OutputRead.
	ReadOutput(*wire.RunnerRead)
	// Explain returns how this node's dispatcher would place a task.
	Explain(*wire.Explain) *wire.Explained
	// CheckMember returns an error unless word is the name or ID of exactly one member.
	CheckMember(word string) *core.Fault
	// Labels returns the ID, name and tags of a member, or nil if it has left.
	Labels(core.NodeID) *wire.Row
	// PathRTT returns the round-trip time of the streams to a member.
	PathRTT(core.NodeID) time.Duration
	// Load returns this machine's load.
	Load() core.Load
}

// A Part serves the clients of tasks and schedules.
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host

	history History
	recalls map[uint64]func(Recalled) // by ticket
	pulls   pulls

	timetable  *timetable.Machine
	timetables part.Stepper[timetable.Event, timetable.Effect]
	nextDue    int64 // of the ledger, as the timetable last saw it
}

// New returns the part. It reads history only in a requests.Later.
func New(env part.Env, host Host, history History) *Part {
	n := &Part{
		view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host,
		history: history, recalls: map[uint64]func(Recalled){}, pulls: pulls{remote: map[uint64]outputAsk{}},
		timetable: timetable.New(timetable.Options{Ledger: env.View.Ledger}),
	}
	n.timetables = part.NewStepper(n.timetable.Step, n.carryTimetable)
	return n
}

func (n *Part) stepTimetable(ev timetable.Event) { n.timetables.Do(n.view.Now(), ev) }

// EntryApplied tells the timetable if the outcomes of an entry may change what is due.
func (n *Part) EntryApplied(outcomes []ledger.Outcome) {
	due, _ := n.view.Ledger().NextDue()
	changed := due != n.nextDue
	n.nextDue = due
	for i := range outcomes {
		changed = changed || isScheduling(outcomes[i].Command)
		for _, ev := range outcomes[i].Events {
			changed = changed || ev.Kind == ledger.ScheduleRecovered // it can become overdue again
		}
	}
	if changed {
		n.stepTimetable(timetable.Changed{})
	}
}

// Led has this node fire the schedules.
func (n *Part) Led() { n.stepTimetable(timetable.Led{}) }

// Deposed ends that.
func (n *Part) Deposed() { n.stepTimetable(timetable.Deposed{}) }

// ClockJudged gives the timetable the clock by which it fires.
func (n *Part) ClockJudged(c timetable.Clock) { n.stepTimetable(c) }

// Advance fires the schedules that are due.
func (n *Part) Advance() {
	if n.view.Now() >= n.timetable.Next() {
		n.stepTimetable(timetable.Tick{})
	}
}

// Next returns when Advance must be called.
func (n *Part) Next() core.Instant { return n.timetable.Next() }

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forTasks()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forTasks() {}

// Handle answers an open request, now or later.
func (n *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case Submit:
		n.submit(id, q)
	case Get:
		n.withTask(id, q.Task, func(t *wire.Task) { n.clients.Reply(id, t) })
	case Wait:
		n.withTask(id, q.Task, func(t *wire.Task) { n.waitTask(id, t) })
	case ListEnded:
		n.listEnded(id, q)
	case ListElements:
		n.listElements(id, q)
	case List:
		n.listTasks(id, q.Query)
	case Explain:
		if !q.Task.IsZero() {
			n.explain(id, q)
			break
		}
		n.runnable(id, q.Spec, func(*wire.Spec) { n.notInVain(id, q.Spec, func() { n.explain(id, q) }) })
	case Retry:
		n.withTask(id, q.Task, func(t *wire.Task) { n.retry(id, q, t) })
	case Cancel:
		n.withTask(id, q.Task, func(t *wire.Task) { n.cancel(id, t) })
	case FollowOutput:
		n.withTask(id, q.Task, func(t *wire.Task) { n.clients.Wait(n.newFollower(id, q, t)) })
	case GetBlobs:
		n.commit.ReadFor(id, func() { n.clients.Reply(id, BlobsView{n.view.Ledger().Blobs()}) })
	case GetRetention:
		n.clients.Reply(id, n.retentionView(q))
	case Delete:
		n.withTask(id, q.Task, func(t *wire.Task) { n.deleteTask(id, t) })
	case ListSchedules:
		n.listSchedules(id, q)
	case ChangeSchedule:
		n.changeSchedule(id, q)
	default:
		panic(fmt.Sprintf("tasks: no handler for %T", q))
	}
}
