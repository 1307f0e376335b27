package worker

import (
	"cmp"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/node"
	"hb/core/node/requests"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// Options describes a worker. Of node.Options it uses those that concern tasks and names.
type Options struct {
	node.Options
	ID      core.NodeID
	Cluster core.ClusterID
	// CanRejoin reports that the machine has kept its join token. The worker then stops with
	// [core.CauseStranded] if the cluster does not know it.
	CanRejoin bool
	// Ephemeral makes the worker leave when it stops, and stop when it has long had no leader.
	Ephemeral bool
	// IdleExit is how long the worker may have no work before it stops; 0 means for ever.
	IdleExit time.Duration
}

// pauseAfter is how late a step must come for the leader to have possibly closed this worker's grants.
const pauseAfter = 2 * time.Second

// A Worker is a worker's node as a state machine. It is not safe for concurrent use.
type Worker struct {
	opts     Options
	identity *wire.Identity // replaced, never changed, once it has been saved
	instance core.Instance
	mark     uint64 // tells this process from those of clones, which may have the same instance
	unsaved  int    // identities on their way to the disk

	now, started core.Instant
	clock        time.Duration // Unix time minus now
	effects      []node.Effect

	link    link
	poll    poll
	profile profile
	work    attempts
	clients *requests.Table
	idle    idleness
	end     ending
}

// New returns a worker with what its disk holds. It does nothing before its first Step.
func New(o Options, from node.Restored) *Worker {
	o.Features, o.Slots = cmp.Or(o.Features, core.FeaturesNow), max(1, o.Slots)
	w := &Worker{opts: o, instance: from.Instance, identity: proto.CloneOf(cmp.Or(from.Identity, node.Mint(o.ID, o.Rand)))}
	w.mark = o.Rand.Uint64() | 1
	w.identity.Worker = cmp.Or(w.identity.Worker, &wire.WorkerState{})
	if from.Damaged != nil { // of the empty log; the store replaces it under a new Raft ID
		w.identity.Raft = node.Mint(o.ID, o.Rand).Raft
	}
	w.clients = requests.New(from.Instance, func() core.Instant { return w.now }, func(id uint64, body any, last bool) {
		w.put(node.Reply{ID: id, Body: body, Last: last})
	})
	w.clients.Tickets().Offset(w.mark)
	w.setMembers(w.identity.Worker.Voters)
	w.profile = profile{revision: 1, tags: node.SetTags{}.Apply(w.identity, o.Tags)}

	// Only a journal that was closed in order surely has every attempt of the previous start.
	doubtful := from.Instance
	if core.Instance(w.identity.Worker.Stopped) == from.Instance-1 && from.JournalDamaged == nil && !from.JournalTorn {
		doubtful--
	}
	w.newRunner(from.Journal, doubtful)
	if from.Damaged != nil {
		w.save(func(*wire.Identity) {})
	}
	return w
}

// ID returns the worker's ID.
func (w *Worker) ID() core.NodeID { return w.opts.ID }

// Step handles one event. The effects are valid until the next Step.
func (w *Worker) Step(now core.Instant, ev node.Event) []node.Effect {
	if w.end.stopped {
		return nil
	}
	paused := w.started != 0 && now.Sub(w.link.due) > pauseAfter
	w.now = max(w.now, now)
	if w.started == 0 {
		w.started, w.link.heard, w.link.due = now, now, now
	} else {
		w.effects = w.effects[:0]
	}
	if paused {
		w.work.Resumed()
		w.link.heard = w.now // its own silence says nothing about the members
	}
	w.handle(ev)
	w.advanceLink()
	w.advancePoll()
	w.advanceAttempts()
	w.clients.Advance()
	w.advanceIdle()
	w.advanceOrphan()
	w.advanceEnd()
	return w.effects
}

// Next returns when Step must be called at the latest.
func (w *Worker) Next() core.Instant {
	return min(w.link.due, w.work.runner.Next(), w.clients.Next())
}

func (w *Worker) handle(ev node.Event) {
	switch ev := ev.(type) {
	case node.Frame:
		w.handleFrame(ev)
	case node.StreamLost:
		w.streamLost(ev.To)
	case node.Seeds:
		w.setSeeds(ev.Addrs)
	case node.Clock:
		w.clock = ev.Offset
	case node.Measured:
		w.profile.sample = ev.Load
	case node.Unfit:
		w.profile.obstacle = ev.Why
		w.helloSoon()
	case node.Warned:
		w.profile.warnings.Set(ev.List) // they ride on the next heartbeat
	case node.ResultsCounted:
		w.resultsCounted(ev.OnlyHere)
	case node.Reconfigured:
		w.opts.Slots, w.opts.Offer = max(1, ev.Slots), ev.Offer
		w.work.StepRunner(runner.Resized{Slots: w.opts.Slots, Has: ev.Offer.GetHas()})
		w.profileChanged()
	case node.Asked:
		w.clients.Open(ev.ID, ev.User)
		w.handleRequest(ev.ID, ev.Body)
	case node.Gone:
		w.clients.Cancel(ev.ID)
	case node.Shutdown:
		w.shutDown(ev.Restart)
	case node.IdentitySaved:
		w.unsaved--
	case node.DiskFailed:
		w.end.fault = core.Faultf(core.CodeIO, "this node cannot write to its disk: %v", ev.Err)
	case node.Journaled:
		w.work.synced = ev.Seq
		w.work.StepRunner(runner.Journaled{Seq: ev.Seq})
	case node.RunnerAnswer:
		if o, ok := ev.Body.(*wire.FromRunner_Output); ok {
			w.outputRead(o.Output)
		} else {
			w.work.StepRunner(runner.Answer(ev))
		}
	case node.DiskMeasured:
		w.work.StepRunner(runner.DiskMeasured(ev))
	case node.FilesFetched:
		w.work.StepRunner(runner.Fetched(ev))
	case node.ResultsSent:
		w.work.StepRunner(runner.ResultsSent(ev))
	case node.Orphaned:
		w.work.StepRunner(runner.Orphaned{})
	}
}

// save changes the identity and writes it to the disk.
func (w *Worker) save(change func(*wire.Identity)) {
	w.identity = proto.CloneOf(w.identity)
	change(w.identity)
	w.unsaved++
	w.put(node.SaveIdentity{Identity: w.identity})
}

// joined reports whether the worker has ever had a leader.
func (w *Worker) joined() bool { return len(w.identity.Cluster) > 0 }

func (w *Worker) put(f node.Effect) { w.effects = append(w.effects, f) }

func (w *Worker) logf(warn bool, format string, args ...any) {
	w.put(node.LogLine{Warn: warn, Text: fmt.Sprintf(format, args...)})
}
