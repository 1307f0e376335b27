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
	// Recall asks the driver to look tasks up in the history. The answer goes to HandleRecalled.
	Recall(ticket uint64, ids []core.TaskID)
	// ReadOutput asks the runner process to read a spool. The answer goes to OutputRead.
	ReadOutput(*wire.RunnerRead)
	// ReadCopy is like ReadOutput, but reads the copy that this or another member holds.
	ReadCopy(*wire.RunnerRead)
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
	// caughtUp says that a read has been tried before the first answer by which results expire.
	caughtUp bool

	spoolReads map[uint64]spoolRead // by ticket

	timetable *timetable.Machine
	stepper   part.Stepper[timetable.Event, timetable.Effect]
	nextDue   int64 // the ledger's NextDue after the last entry
}

// New returns a Part that finds the records of older tasks in history.
func New(env part.Env, host Host, history History) *Part {
	p := &Part{
		view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host,
		history: history, recalls: map[uint64]func(Recalled){}, spoolReads: map[uint64]spoolRead{},
		timetable: timetable.New(timetable.Options{Ledger: env.View.Ledger, Listed: env.View.IsUp}),
	}
	p.stepper = part.NewStepper(p.timetable.Step, p.performTimetable)
	return p
}

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forTasks()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forTasks() {}

// Handle answers an open request, now or later.
func (p *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case Submit:
		p.handleSubmit(id, q)
	case ListRetries:
		p.handleListRetries(id, q)
	case Explain:
		p.handleExplain(id, q)
	case Get:
		p.handleGet(id, q)
	case Wait:
		p.readTask(id, q.Task, func(t *wire.Task) { p.handleWait(id, t) })
	case Cancel:
		p.readTask(id, q.Task, func(t *wire.Task) { p.handleCancel(id, q, t) })
	case Delete:
		p.readTask(id, q.Task, func(t *wire.Task) { p.handleDelete(id, t) })
	case FollowOutput:
		p.handleFollowOutput(id, q)
	case List:
		p.handleList(id, q)
	case ListElements:
		p.handleListElements(id, q)
	case ListStarted:
		p.clients.Wait(&startWaiter{Pending: requests.Pending{ID: id}, part: p, q: q})
	case ListEnded:
		p.handleListEnded(id, q)
	case GetBlobs:
		p.commit.ReadFor(id, func() { p.clients.Reply(id, BlobsView{p.view.Ledger().Blobs()}) })
	case GetCopyNotes:
		p.handleGetCopyNotes(id)
	case ReportCopies:
		p.handleReportCopies(id, q)
	case GetRetention:
		p.handleGetRetention(id, q)
	case ListSchedules:
		p.handleListSchedules(id, q)
	case ChangeSchedule:
		p.handleChangeSchedule(id, q)
	default:
		panic(fmt.Sprintf("tasks: no handler for %T", q))
	}
}
