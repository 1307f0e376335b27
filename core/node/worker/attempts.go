package worker

import (
	"maps"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/node/work"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// attempts is the state of the tasks on a worker.
type attempts struct {
	*work.Agent
	runner          *runner.Machine
	written, synced uint64 // numbers of the journal's writes

	files   map[core.Fence]*wire.Spec   // of the attempts that have fetched any
	keeps   map[uint64]*wire.Spec       // by fence, of those with --keep that have not ended
	secrets map[string]*wire.TaskSecret // kept only while there are attempts
	reads   map[uint64]*wire.WorkerCall // pulls that wait for the runner process, by ticket
}

// newRunner starts a runner from a journal. The runner process ends all attempts that it lacks.
func (w *Worker) newRunner(journal []*wire.Record, doubtful core.Instance) {
	journal = slices.DeleteFunc(slices.Clone(journal), func(r *wire.Record) bool {
		return r.GetIntent() != nil && r.GetIntent().Grant.GetFence() <= w.identity.Worker.Void
	})
	var abandoned []core.Fence
	if w.work.runner != nil {
		abandoned = w.work.runner.Known()
	}
	r := runner.New(runner.Options{
		Boot: w.opts.Boot, Node: w.opts.ID, Instance: w.instance, Slots: w.opts.Slots, Has: w.opts.Offer.GetHas(), Doubtful: doubtful,
		HandsOver: true, Abandoned: abandoned, Tickets: w.clients.Tickets(),
	}, journal)
	w.work = attempts{
		Agent: work.NewAgent(agentHost{w}, w.toDriver, r), runner: r, keeps: map[uint64]*wire.Spec{},
		files: map[core.Fence]*wire.Spec{}, secrets: map[string]*wire.TaskSecret{}, reads: map[uint64]*wire.WorkerCall{},
	}
	for _, record := range journal {
		if g := record.GetIntent().GetGrant(); r.Holds(core.Fence(g.GetFence())) {
			w.work.noteKeep(g)
		}
	}
}

// noteKeep remembers the --keep of a grant, which may be nil. That of an element counts from the end
// of the whole task, of which a worker does not hear, so it never shortens the usual time.
func (a *attempts) noteKeep(g *wire.Grant) {
	spec := g.GetSpec()
	if keep := time.Duration(spec.GetKeepNanos()); keep > ledger.DefaultKeep || keep > 0 && spec.Array == 0 && !spec.All {
		a.keeps[g.Fence] = spec
	}
}

func (w *Worker) advanceAttempts() {
	a := &w.work
	a.AdvanceRunner()
	for _, f := range slices.Sorted(maps.Keys(a.keeps)) {
		spec, wall := a.keeps[f], int64(w.now.Add(w.clock))
		if !a.runner.Holds(core.Fence(f)) {
			w.put(node.KeepOutput{Fence: core.Fence(f), Job: spec.Name, Expires: wall + min(spec.KeepNanos, math.MaxInt64-wall)})
			delete(a.keeps, f)
		}
	}
	maps.DeleteFunc(a.files, func(f core.Fence, _ *wire.Spec) bool { return !a.runner.Holds(f) })
	if len(a.secrets) > 0 && !a.HasAttempts() {
		clear(a.secrets)
	}
}

// handleGrant passes a grant to the runner, unless its task has an option that this program would
// ignore. Workers do not hold back the cluster's feature level, so that can happen.
func (w *Worker) handleGrant(g *wire.Grant, secrets []*wire.TaskSecret) {
	submit := &wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Spec: g.Spec}}}
	newer := core.Features(w.link.roster.GetFeatures()) > w.opts.Features
	if newer && core.Instance(g.Instance) == w.instance && ledger.Understood(&wire.Entry{Commands: []*wire.Command{submit}}) != nil {
		result := &wire.Result{Exit: int32(core.CodeNotExec), Unstarted: true, Error: "the task needs a newer hb than this worker's, " + w.opts.Version}
		w.send(w.link.leader, &wire.Envelope{Body: &wire.Envelope_Done{Done: &wire.Done{Task: g.Task, Fence: g.Fence, Result: result}}})
		return
	}
	for _, s := range secrets {
		w.work.secrets[s.Key] = s
	}
	w.work.HandleGrant(g)
	w.link.due = min(w.link.due, w.now.Add(busyPeriod))
}

// Secret returns a secret that came with a grant. Only the driver's loop may call it.
func (w *Worker) Secret(key string) ([]byte, *core.Fault) {
	s, ok := w.work.secrets[key]
	if !ok { // the definition has just changed; the next grant has it
		return nil, core.Faultf(core.CodeBusy, "the leader has not sent the secret %s", key)
	}
	return s.Value, s.Refused.Fault()
}

// wantedBlobs returns the IDs of the blobs that attempts need.
func (a *attempts) wantedBlobs() map[string]bool {
	wanted := map[string]bool{}
	for _, f := range slices.Sorted(maps.Keys(a.files)) {
		for id := range ledger.BlobsOf(a.files[f]) {
			wanted[string(id)] = true
		}
	}
	return wanted
}

// handleCall serves a member that wants the output or the files of an attempt.
func (w *Worker) handleCall(c *wire.WorkerCall) {
	if c.Member == nil {
		return
	}
	member := w.link.peerOf(c.Member)
	if c.Pull == nil {
		w.put(node.AnswerCall{To: member.addr, Key: member.key, Call: c.Call})
		return
	}
	w.work.ResultsRead()
	read := tasks.SpoolRead(member.id, c.Pull)
	if !c.Pull.Later {
		read.Ticket = w.clients.Ticket()
		w.work.reads[read.Ticket] = c
	}
	w.put(node.RunnerOrder{Body: &wire.ToRunner_Read{Read: read}})
}

func (w *Worker) outputRead(o *wire.RunnerOutput) {
	c, ok := w.work.reads[o.Ticket]
	if !ok {
		return
	}
	delete(w.work.reads, o.Ticket)
	chunk := tasks.SpoolChunk(c.Pull, o)
	w.send(w.link.peerOf(c.Member), &wire.Envelope{Body: &wire.Envelope_OutputChunk{OutputChunk: chunk}})
	if next := tasks.NextPull(c.Pull, chunk); next != nil {
		w.handleCall(&wire.WorkerCall{Member: c.Member, Pull: next})
	}
}

// agentHost implements work.AgentHost.
type agentHost struct{ w *Worker }

func (h agentHost) Now() core.Instant           { return h.w.now }
func (h agentHost) Started() core.Instant       { return h.w.started }
func (h agentHost) WallAt(t core.Instant) int64 { return int64(t.Add(h.w.clock)) }
func (h agentHost) ToLeader(e *wire.Envelope)   { h.w.send(h.w.link.leader, e) }
func (h agentHost) Log(warn bool, text string)  { h.w.logf(warn, "%s", text) }
func (h agentHost) Ending() bool                { return h.w.end.begun() }

// toDriver passes an effect of the runner on, and notes what the worker must remember of it.
func (w *Worker) toDriver(f runner.Effect) {
	switch f := f.(type) {
	case runner.Journal:
		w.work.written = f.Seq
	case runner.Start:
		w.work.noteKeep(f.Grant)
	case runner.Fetch:
		w.work.files[core.Fence(f.Grant.Fence)] = f.Grant.Spec
	}
	w.put(node.ForDriver(f))
}
