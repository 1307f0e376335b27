package control

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/tasks/lineage"
	"hb/core/wire"
)

// This file compares a run of a job with the last successful one. It only states what the records
// of both say.

// successesSearched is among how many earlier successes of a name one of the same job is looked for.
const successesSearched = 100

// changes answers with what differs between a task and the last success before it.
func (s server) changes(r *http.Request) (any, error) {
	id, err := pathTask(r)
	if err != nil {
		return nil, err
	}
	ctx := r.Context()
	t, err := one[*wire.Task](ctx, s, tasks.Get{Task: id})
	if err != nil {
		return nil, s.explainMissing(r, err)
	}
	run := t
	if t.N > 0 {
		run, err = one[*wire.Task](ctx, s, tasks.Get{Task: core.TaskID(t.Parent)})
		if err != nil {
			return nil, err
		}
	}
	out := api.Changes{Schema: "hb.changes/1", Differences: []api.Difference{}}
	if run.Schedule == "" && len(run.Spec.GetArgv()) > 0 {
		return out, nil
	}
	good, err := s.lastSuccess(ctx, run, nil)
	if err != nil {
		return nil, err
	}
	out.LastSuccess = s.rememberedSuccess(r, run)
	if good == nil || out.LastSuccess != nil && out.LastSuccess.At.UnixNano() > good.EndedNanos {
		return out, nil
	}
	out.LastSuccess, out.Compared = successOf(good, s.namesIn(ctx, good)), true
	out.Differences = append(out.Differences, definitionChanges(forCaller(ctx, good), forCaller(ctx, run))...)
	machines, err := s.machineChanges(ctx, good, run, t)
	out.Differences = append(out.Differences, machines...)
	return out, err
}

// lastSuccess returns the last run of the same job that was submitted before run and has succeeded,
// or nil. With nodes, it must have run on one of them.
func (s server) lastSuccess(ctx context.Context, run *wire.Task, nodes []core.NodeID) (*wire.Task, error) {
	q := ledger.Query{
		Before: ledger.CursorOf(run), Newest: true, Limit: 1,
		Status: []string{ledger.Succeeded}, Schedule: run.Schedule, Nodes: nodes,
	}
	if run.Schedule == "" {
		q.Name, q.Limit = run.Spec.GetName(), successesSearched // commands may have the same name
	}
	v, err := one[tasks.ListView](ctx, s, tasks.List{Query: q})
	for _, t := range slices.Backward(v.Tasks) {
		if run.Schedule != "" || len(t.Spec.GetArgv()) == 0 {
			return t, nil
		}
	}
	return nil, err
}

// rememberedSuccess returns the last success before a run among those that its schedule remembers,
// or nil. The record of that task may have expired.
func (s server) rememberedSuccess(r *http.Request, run *wire.Task) *api.ScheduleRun {
	if run.Schedule == "" {
		return nil
	}
	sc, _ := s.findSchedule(r, run.Schedule) // it may have been removed
	for _, end := range slices.Backward(sc.GetRuns()) {
		if end.Status == ledger.Succeeded && end.Nanos <= run.SubmittedNanos && end.Nanos != 0 {
			return new(scheduleRunOf(end))
		}
	}
	return nil
}

func successOf(t *wire.Task, who names) *api.ScheduleRun {
	out := &api.ScheduleRun{Task: ledger.Name(t), Status: t.Status, At: wallTime(t.EndedNanos)}
	out.Took = runTime(t).Seconds()
	if machineOf(t) != 0 {
		out.Node = text(who.of(machineOf(t)))
	}
	return out
}

// machineOf returns the machine of a task's last attempt, or 0.
func machineOf(t *wire.Task) core.NodeID {
	if len(t.Attempts) == 0 {
		return 0
	}
	return core.NodeID(t.Attempts[len(t.Attempts)-1].Node)
}

// definitionChanges returns the edit of the schedule, or else the change of options, between two runs.
func definitionChanges(good, run *wire.Task) []api.Difference {
	options := strings.Join(changedOptions(good.Spec, run.Spec), ", ")
	before, now := good.Circumstances.GetScheduleSetNanos(), run.Circumstances.GetScheduleSetNanos()
	if now == before || now < good.SubmittedNanos {
		if options == "" {
			return nil
		}
		return []api.Difference{{Kind: "options", Text: "it differs in: " + options}}
	}
	edit := api.Difference{Kind: "schedule", Text: "the schedule was edited", By: run.Circumstances.ScheduleSetBy, At: wallTime(now)}
	if edit.By != "" {
		edit.Text += ", last by " + edit.By
	}
	if options != "" {
		edit.Text += "; the task differs in: " + options
	}
	return []api.Difference{edit}
}

// changedOptions names the parts of a spec in which two differ.
func changedOptions(a, b *wire.Spec) []string {
	parts := []struct {
		name string
		of   func(*wire.Spec) *wire.Spec
	}{
		{"command", func(s *wire.Spec) *wire.Spec { return &wire.Spec{Argv: s.Argv} }},
		{"name", func(s *wire.Spec) *wire.Spec { return &wire.Spec{Name: s.Name} }},
		{"arguments", func(s *wire.Spec) *wire.Spec { return &wire.Spec{Args: s.Args} }},
		{"variables", func(s *wire.Spec) *wire.Spec { return &wire.Spec{Env: ownVariables(s), Environment: s.Environment} }},
		{"directory", func(s *wire.Spec) *wire.Spec { return &wire.Spec{Cwd: s.Cwd} }},
		{"input", func(s *wire.Spec) *wire.Spec {
			return &wire.Spec{Stdin: s.Stdin, Input: s.Input, Items: s.Items, Columns: s.Columns}
		}},
		{"files", func(s *wire.Spec) *wire.Spec { return &wire.Spec{Files: s.Files} }},
		{"user", func(s *wire.Spec) *wire.Spec { return &wire.Spec{User: s.User} }},
		{"submitter", func(s *wire.Spec) *wire.Spec { return &wire.Spec{By: s.By} }},
		{"time limit", func(s *wire.Spec) *wire.Spec { return &wire.Spec{TimeLimitNanos: s.TimeLimitNanos} }},
		{"grace period", func(s *wire.Spec) *wire.Spec { return &wire.Spec{GraceNanos: s.GraceNanos, Signal: s.Signal} }},
		{"retries", func(s *wire.Spec) *wire.Spec {
			return &wire.Spec{Retries: s.Retries, RetryDelayNanos: s.RetryDelayNanos, Once: s.Once}
		}},
		{"keys", func(s *wire.Spec) *wire.Spec { return &wire.Spec{Exclusive: s.Exclusive, AtMost: s.AtMost} }},
		{"priority", func(s *wire.Spec) *wire.Spec { return &wire.Spec{Priority: s.Priority, Urgent: s.Urgent, Exec: s.Exec} }},
		{"elements", func(s *wire.Spec) *wire.Spec {
			return &wire.Spec{Array: s.Array, Parallel: s.Parallel, MaxFailures: s.MaxFailures, SkipDown: s.SkipDown}
		}},
		{"replication", func(s *wire.Spec) *wire.Spec { return &wire.Spec{Replicate: s.Replicate} }},
		{"needs", func(s *wire.Spec) *wire.Spec { return &wire.Spec{Need: s.Need} }},
		{"placement", func(s *wire.Spec) *wire.Spec { return &wire.Spec{On: s.On, Where: s.Where, Pool: s.Pool, All: s.All} }},
	}
	var changed []string
	for _, p := range parts {
		if !proto.Equal(p.of(a), p.of(b)) {
			changed = append(changed, p.name)
		}
	}
	return changed
}

// ownVariables returns the variables of a spec without those that hb sets for each run.
func ownVariables(spec *wire.Spec) []string {
	return slices.DeleteFunc(slices.Clone(spec.Env), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return ledger.TellsWhy(name)
	})
}

// machineChanges compares the machines of t with those of the last success, good. Either t is run, or an element of it.
func (s server) machineChanges(ctx context.Context, good, run, t *wire.Task) ([]api.Difference, error) {
	if run.Spec.GetAll() {
		return s.elementChanges(ctx, good, t)
	}
	here := machineOf(run)
	if here == 0 || machineOf(good) == 0 {
		return nil, nil
	}
	who := s.namesIn(ctx, good, run)
	if here == machineOf(good) {
		return circumstanceChanges(who.of(here), good, run), nil
	}
	moved := api.Difference{Kind: "machine", Node: who.of(here)}
	moved.Text = fmt.Sprintf("it ran on %s, and the last success on %s", who.of(here), who.of(machineOf(good)))
	if differ(good.Circumstances.GetDefinition(), run.Circumstances.GetDefinition()) {
		moved.Text += "; the two runs had different definitions"
	}
	goodHere, err := s.lastSuccess(ctx, run, []core.NodeID{here})
	if goodHere == nil || machineOf(goodHere) != here {
		moved.Text += "; no earlier success on " + who.of(here) + " is recorded"
		return []api.Difference{moved}, err
	}
	moved.Text += "; it last succeeded on " + who.of(here) + " as task " + ledger.Name(goodHere)
	return append([]api.Difference{moved}, circumstanceChanges(who.of(here), goodHere, run)...), nil
}

// maxMachinesCompared bounds the failed machines of a task for all members that are compared.
const maxMachinesCompared = 20

// elementChanges is machineChanges for a task with --all, or one element of it.
func (s server) elementChanges(ctx context.Context, good, t *wire.Task) ([]api.Difference, error) {
	if !good.Spec.GetAll() {
		return nil, nil
	}
	failed := []*wire.Task{t}
	if t.N == 0 {
		v, err := one[tasks.ListView](ctx, s, tasks.ListElements{Task: core.TaskID(t.Id)})
		if err != nil {
			return nil, err
		}
		failed = slices.DeleteFunc(slices.Clone(v.Tasks), func(e *wire.Task) bool { return lineage.HasSucceeded(e) || machineOf(e) == 0 })
	}
	before, err := one[tasks.ListView](ctx, s, tasks.ListElements{Task: core.TaskID(good.Id)})
	if err != nil {
		return nil, err
	}
	var out []api.Difference
	compared := failed[:min(len(failed), maxMachinesCompared)]
	who := s.namesIn(ctx, compared...)
	for _, e := range compared {
		name := who.of(core.NodeID(e.Target))
		at := slices.IndexFunc(before.Tasks, func(b *wire.Task) bool { return b.Target == e.Target })
		if at < 0 {
			out = append(out, api.Difference{Kind: "machine", Node: name, Text: name + " had no part in the last success"})
			continue
		}
		out = append(out, circumstanceChanges(name, before.Tasks[at], e)...)
	}
	if len(failed) > len(compared) {
		out = append(out, api.Difference{Kind: "machine", Text: fmt.Sprintf("it failed on %d more machines, which were not compared", len(failed)-len(compared))})
	}
	return out, nil
}

// circumstanceChanges compares two runs on the same machine.
func circumstanceChanges(machine string, good, run *wire.Task) []api.Difference {
	var out []api.Difference
	add := func(kind, text string) {
		out = append(out, api.Difference{Kind: kind, Node: machine, Text: text})
	}
	before, now := good.Circumstances, run.Circumstances
	if differ(before.GetDefinition(), now.GetDefinition()) {
		add("definition", fmt.Sprintf("the definition of %s on %s has changed", run.Spec.GetName(), machine))
	}
	if differ(before.GetBoot(), now.GetBoot()) {
		add("reboot", machine+" was rebooted")
	}
	if differ(before.GetKernel(), now.GetKernel()) {
		add("upgrade", fmt.Sprintf("the kernel of %s went from %s to %s", machine, before.Kernel, now.Kernel))
	}
	if differ(before.GetVersion(), now.GetVersion()) {
		add("upgrade", fmt.Sprintf("hb on %s went from %s to %s", machine, before.Version, now.Version))
	}
	return out
}

// differ reports whether two facts are both recorded, and not the same.
func differ[T comparable](a, b T) bool {
	var unknown T
	return a != unknown && b != unknown && a != b
}
