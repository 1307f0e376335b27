package control

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/node/work"
	"hb/core/wire"
)

// taskID prints the 16 bytes of a wire message.
func taskID(b []byte) string {
	var id core.TaskID
	copy(id[:], b)
	return id.String()
}

// taskOf gives the whole record of a task, and of an element that is a step of a turn
// (ledger.StepSpec) what that step runs.
func taskOf(t *wire.Task, who names, runs work.RunsView) *Task {
	spec := ledger.StepSpec(t)
	out := &Task{
		Schema:    "hb.task/1",
		ID:        ledger.Name(t),
		Name:      spec.GetName(),
		Schedule:  text(t.GetSchedule()),
		Argv:      list(spec.GetArgv()),
		Args:      list(spec.GetArgs()),
		Status:    wordOf(t, runs),
		Reason:    text(t.Reason),
		Key:       text(spec.GetKey()),
		On:        text(spec.GetOn()),
		Where:     list(spec.GetWhere()),
		Once:      spec.GetOnce(),
		Retries:   spec.GetRetries(),
		TimeLimit: known(time.Duration(spec.GetTimeLimitNanos()).Seconds(), spec.GetTimeLimitNanos() != 0),
		Priority:  priorityOf(spec.GetPriority()),
		Weight:    known(spec.GetWeight(), spec.GetWeight() != 0),
		Keep:      known(time.Duration(spec.GetKeepNanos()).Seconds(), spec.GetKeepNanos() != 0),
		Prefer:    text(spec.GetPrefer()),
		Exclusive: text(spec.GetExclusive()),
		Need:      needWords(spec.GetNeed()),
		AtMost:    atMostWords(spec.GetAtMost()),
		OnFailure: text(spec.GetOnFailure()),
		All:       spec.GetAll(),
		Elements:  []Element{},
		Missing:   []Missing{},

		ReasonCause: ledger.ReasonCause(t),

		Candidates: []Candidate{},
		Cwd:        text(spec.GetCwd()),
		Env:        list(spec.GetEnv()),
		Escaped:    spec.GetEscaped(),
		Index:      number(t.Index),
		Submitted:  wallTime(t.SubmittedNanos),
		Ended:      wallTime(t.EndedNanos),
		Attempts:   []Attempt{},
		Exit:       exitOf(t),
		Result:     resultOf(t.Result),
		After:      taskIDs(spec.GetAfter()),
		AfterEnded: taskIDs(spec.GetAfterEnded()),
		At:         wallTime(spec.GetAtNanos()),
		Chain:      list(t.Chain),
		Files:      blobOf(spec.GetFiles()),
		Input:      blobOf(spec.GetInput()),
		Items:      blobOf(spec.GetItems()),
		By:         text(t.By),
		Fetch:      fetchPlanOf(spec.GetFetch()),
	}
	for _, m := range t.Missing {
		out.Missing = append(out.Missing, Missing{Node: m.Name, Why: m.Why, Since: wallTime(m.SinceNanos)})
	}
	for _, a := range t.Attempts {
		out.Attempts = append(out.Attempts, attemptOf(a, who))
	}
	if since, ok := sinceWhen(t, runs); ok && since != 0 {
		out.Attempts[len(out.Attempts)-1].Started = wallTime(since)
	}
	return out
}

// exitOf is what a command that waits for the task returns. Null while that is open,
// and when nobody knows how it ended.
func exitOf(t *wire.Task) *int {
	unheard := t.Status == ledger.Unknown || t.Status == ledger.Failed && (t.Result == nil || t.Result.Lost)
	return known(int(ledger.ExitOf(t)), ledger.IsFinal(t.Status) && !unheard)
}

func attemptOf(a *wire.Attempt, who names) Attempt {
	out := Attempt{
		N:       a.N,
		Fence:   core.Fence(a.Fence).String(),
		Node:    who.of(core.NodeID(a.Node)),
		Outcome: text(a.Outcome),
		Why:     text(a.Why),
		Has:     sharesOf(a.Has),
	}
	if r := a.Result; r != nil {
		out.Started, out.Ended = wallTime(r.StartedNanos), wallTime(r.EndedNanos)
		out.Exit = known(int(r.Exit), r.Signal == 0 && !r.Lost)
		out.Signal = known(int(r.Signal), r.Signal != 0)
		out.Error = text(r.Error)
	}
	return out
}

func resultOf(r *wire.Result) *Result {
	if r == nil {
		return nil
	}
	return &Result{
		StdoutTail: strings.ToValidUTF8(string(r.StdoutTail), "\uFFFD"),
		StderrTail: strings.ToValidUTF8(string(r.StderrTail), "\uFFFD"),
		Truncated:  r.Truncated,
		CPU:        time.Duration(r.CpuNanos).Seconds(),
		MaxRSS:     known(r.MaxRssBytes, r.MaxRssBytes > 0),
		Error:      text(r.Error),
		OutputLost: text(r.OutputLost),
		Unlimited:  append([]string{}, r.Unlimited...),

		EndedChildren: r.EndedChildren, CPUComplete: r.CpuComplete, MemoryComplete: r.MemoryComplete,
	}
}

// priorityOf gives the words for a priority of -1, 0 and 1.
func priorityOf(p int32) string {
	switch {
	case p < 0:
		return "low"
	case p > 0:
		return "high"
	}
	return "normal"
}

func parsePriority(word string) (int32, *core.Fault) {
	switch word {
	case "low":
		return -1, nil
	case "", "normal":
		return 0, nil
	case "high":
		return 1, nil
	}
	return 0, core.Faultf(core.CodeUsage, "priority %q: expected low, normal or high", word)
}

func explanationOf(v *wire.Explained) Explanation {
	out := Explanation{Schema: "hb.explanation/1", Candidates: []Candidate{}}
	out.Once = text(v.Once)
	out.Demand = known(time.Duration(v.DemandNanos).Seconds(), v.DemandNanos != 0)
	for _, c := range v.Candidates {
		if c.Node == v.Choice {
			out.Choice = text(c.Name)
		}
		out.Candidates = append(out.Candidates, Candidate{
			Node: c.Name, Busy: known(int(c.Busy), true), Slots: known(int(c.Slots), c.Known),
			Others: known(float64(c.OthersPermille)/1000, c.Known), Slowness: c.Slowness, Stress: known(int(c.Stress), c.Known),
			Completion: known(time.Duration(c.CompletionNanos).Seconds(), c.CompletionNanos != 0),
			Why:        text(c.Why), LastRuns: text(c.Evidence), FreeMemory: known(int64(c.FreeMemoryMib)<<20, c.FreeMemoryMib > 0),
			Obstacle: core.Cause(c.Obstacle),
		})
	}
	return out
}

func tasksOf(v tasks.ListView, who names, runs work.RunsView) Tasks {
	out := Tasks{Schema: "hb.tasks/1", Tasks: []TaskRow{}, Next: known(cursorWord(v.Next), v.More), Incomplete: v.Incomplete, Lacks: v.Lacks}
	for _, t := range v.Tasks {
		row := TaskRow{
			ID:        ledger.Name(t),
			Name:      t.GetSpec().GetName(),
			Schedule:  text(t.GetSchedule()),
			Argv:      list(t.GetSpec().GetArgv()),
			Args:      list(t.GetSpec().GetArgs()),
			Status:    wordOf(t, runs),
			Key:       text(t.GetSpec().GetKey()),
			Submitted: wallTime(t.SubmittedNanos),
			Ended:     wallTime(t.EndedNanos),
			Exit:      exitOf(t),

			After: taskIDs(t.GetSpec().GetAfter()), AfterEnded: taskIDs(t.GetSpec().GetAfterEnded()), At: wallTime(t.GetSpec().GetAtNanos()),
			By: text(t.By),
		}
		if n := len(t.Attempts); n > 0 {
			last := t.Attempts[n-1]
			row.Node, row.Attempt = known(who.of(core.NodeID(last.Node)), true), known(last.N, true)
		}
		out.Tasks = append(out.Tasks, row)
	}
	return out
}

// specOf checks what a client wants run.
func specOf(s *Spec) (*wire.Spec, *core.Fault) {
	out := &wire.Spec{
		Name: s.Name, Argv: s.Argv, Args: s.Args, Env: s.Env, Cwd: s.Cwd, Escaped: s.Escaped, On: s.On,
		Once: s.Once || (s.On != "" || s.All) && !s.Rerun, Retries: s.Retries, Key: s.Key,
		Weight: s.Weight, NoQueue: s.NoQueue, Prefer: s.Prefer, Exclusive: s.Exclusive,
		Array: s.Array, All: s.All, Parallel: s.Parallel, MaxFailures: s.MaxFailures, SkipDown: s.SkipDown,
		Stdin: s.Stdin, OnFailure: s.OnFailure, Rerun: s.Rerun, NoTruncate: s.NoTruncate,
	}
	var fault *core.Fault
	if out.Files, fault = blobFrom(s.Files); fault != nil {
		return nil, fault
	}
	if out.Input, fault = blobFrom(s.Input); fault != nil {
		return nil, fault
	}
	if out.Items, fault = blobFrom(s.Items); fault != nil {
		return nil, fault
	}
	if out.Place, fault = placeFrom(s); fault != nil {
		return nil, fault
	}
	if out.Fetch, fault = fetchPlanFrom(s.Fetch); fault != nil {
		return nil, fault
	}
	if out.Place != nil { // the words by which lists show it
		out.Name, out.Argv = "copy", []string{"hb", "copy", "--to", out.Place.To}
	}
	if fault = needsFrom(s, out); fault != nil {
		return nil, fault
	}
	if out.Priority, fault = parsePriority(s.Priority); fault != nil {
		return nil, fault
	}
	if fault = orderFrom(s, out); fault != nil {
		return nil, fault
	}
	if out.KeepNanos, fault = nanosOf("keep", s.Keep); fault != nil {
		return nil, fault
	}
	if out.TimeLimitNanos, fault = nanosOf("a time limit of", s.TimeLimit); fault != nil {
		return nil, fault
	}
	switch {
	case math.IsNaN(s.Weight) || s.Weight < 0 || s.Weight > 1e9:
		return nil, core.Faultf(core.CodeUsage, "weight %v: expected the number of seconds that the task should take", s.Weight)
	case s.Array > ledger.MostElements(out):
		return nil, core.Faultf(core.CodeUsage, "%d elements: at most %d are allowed", s.Array, ledger.MostElements(out))
	case s.Array > 0 && s.All, s.All && s.On != "":
		return nil, core.Faultf(core.CodeUsage, "a task runs on all members, on one of them, or as an array: choose one")
	case s.MaxFailures < -1:
		return nil, core.Faultf(core.CodeUsage, "max_failures %d: expected a number from 0, or -1 for no limit", s.MaxFailures)
	case s.Prefer != "" && s.Prefer != "idle":
		return nil, core.Faultf(core.CodeUsage, "prefer %q: expected idle", s.Prefer)
	}
	if fault := nameOf(out); fault != nil {
		return nil, fault
	}
	for _, kv := range s.Env {
		if k, _, ok := strings.Cut(kv, "="); !ok || k == "" {
			return nil, core.Faultf(core.CodeUsage, "%q: a variable of the task's environment must be K=V", kv)
		}
	}
	if out.Where, fault = conditions(s.Where); fault != nil {
		return nil, fault
	}
	if err := wire.CheckText(out); err != nil {
		return nil, core.Faultf(core.CodeBadInput, "the task's %v", err)
	}
	if fault = ledger.CheckSize(out, ledger.MaxSpecBytes); fault != nil {
		return nil, fault
	}
	return out, nil
}

// nanosOf reads a duration in seconds.
func nanosOf(what string, seconds float64) (int64, *core.Fault) {
	nanos := seconds * float64(time.Second)
	if math.IsNaN(nanos) || nanos < 0 || nanos >= math.MaxInt64 {
		return 0, core.Faultf(core.CodeUsage, "%s %v seconds is not possible", what, seconds)
	}
	return int64(nanos), nil
}

// nameOf settles what is to run and how people call it.
func nameOf(out *wire.Spec) *core.Fault {
	switch {
	case len(out.Argv) == 0 && out.Name == "":
		return core.Faultf(core.CodeUsage, "the task has no command")
	case len(out.Argv) > 0 && len(out.Args) > 0:
		return core.Faultf(core.CodeUsage, "a task has either a command or the arguments of a defined task, not both")
	case len(out.Argv) == 0 && (len(out.Env) > 0 || out.Cwd != ""):
		return core.Faultf(core.CodeUsage, "the task %s runs as hb.toml defines it: only commands take variables and a directory", out.Name)
	case len(out.Argv) > 0 && out.Argv[0] == "":
		return core.Faultf(core.CodeUsage, "the task's command is empty")
	case out.Name == "":
		out.Name = out.Argv[0][strings.LastIndexByte(out.Argv[0], '/')+1:]
	}
	for _, words := range [][]string{out.Argv, out.Args, out.Env, {out.Cwd}} {
		for _, word := range words {
			if strings.IndexByte(word, 0) >= 0 {
				return core.Faultf(core.CodeBadInput, "%q contains a zero byte, which a command line cannot", word)
			}
		}
	}
	return nil
}

// elementsOf is how far each element of a task is.
func elementsOf(v tasks.ListView, who names, runs work.RunsView) []Element {
	out := []Element{}
	for _, t := range v.Tasks {
		e := Element{N: t.N, Status: wordOf(t, runs), Exit: exitOf(t), Step: text(ledger.StepName(t))}
		if e.Step != nil && len(t.Attempts) > 0 {
			e.Started, e.Ended = wallTime(t.Attempts[0].GrantedNanos), wallTime(t.EndedNanos)
		}
		if n := len(t.Attempts); n > 0 {
			e.Node = known(who.of(core.NodeID(t.Attempts[n-1].Node)), true)
		} else if t.Target != 0 {
			e.Node = known(who.of(core.NodeID(t.Target)), true)
		}
		out = append(out, e)
	}
	return out
}

// parseTask reads the ID of a task, or of an element, ID.N.
func parseTask(word string) (core.TaskID, error) {
	whole, element, is := strings.Cut(word, ".")
	id, err := core.ParseTaskID(whole)
	if err != nil || !is {
		return id, err
	}
	n, err := strconv.ParseUint(element, 10, 32)
	if err != nil || n == 0 || n > ledger.MaxItems {
		return id, fmt.Errorf("%q is not an element of a task", word)
	}
	return ledger.ElementID(id, uint32(n)), nil
}
