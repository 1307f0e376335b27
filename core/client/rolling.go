package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"hb/core"
	"hb/core/api"
)

// Roll starts a rolling run: a task on one member after another, each drained before and
// checked after. The cluster carries it out, unless it has members of hb 0.1. Then the run
// happens while the caller follows the handle, and IsLocal reports true.
func (c *Client) Roll(ctx context.Context, turns api.Turns) (*TaskHandle, error) {
	status, err := c.Status(ctx)
	switch spec := turns.Spec; {
	case err != nil:
		return nil, err
	case status.Features.Cluster >= int(core.FeaturesTurns):
	case turns.Reboot || spec.Parallel > 1 || spec.At != nil || len(spec.After)+len(spec.AfterEnded) > 0:
		return nil, core.Faultf(core.CodeTaskLost, "with --drain --reboot, --parallel, --at and --after need the same hb on all members: %s have an older one", strings.Join(status.Features.HeldBackBy, ", "))
	default:
		local := &localRoll{Turns: turns}
		local.stopped, local.stop = context.WithCancel(context.Background())
		return &TaskHandle{client: c, kind: elementTask, local: local}, nil
	}
	turns.Spec.Task = cmp.Or(turns.Spec.Task, new(api.MintTask().String()))
	made, err := c.SubmitTurns(ctx, turns)
	if err != nil {
		return nil, &TurnError{Task: *turns.Spec.Task, Err: err}
	}
	turns.Spec.All = true
	return c.Handle(made, turns.Spec), nil
}

// IsLocal reports whether t is a rolling run driven by this process. Such a run has no ID and
// can be followed only once. Each step is a separate task whose events begin with Started and
// end with ElementEnded. The final Ended event carries the failed step, or a summary if none
// failed.
func (t *TaskHandle) IsLocal() bool { return t.local != nil }

// ErrStopped is returned when a local rolling run is cancelled between steps.
var ErrStopped = errors.New("the rolling run was cancelled")

// A TurnError records an error and the progress of the rolling run that it ended.
type TurnError struct {
	Member   string // whose turn it was in a local run, or ""
	Drained  bool   // the member may be left drained
	Task     string // the ID of the task or step in progress, or ""
	Accepted bool   // the cluster is known to have Task
	Err      error
}

// Error returns the text of Err.
func (e *TurnError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *TurnError) Unwrap() error { return e.Err }

// localRoll is the state of a rolling run that this process carries out.
type localRoll struct {
	api.Turns
	stopped context.Context // ends at Cancel
	stop    context.CancelFunc

	mu   sync.Mutex
	step string // the ID of the step that runs, or ""
}

// setStep records the step that runs, and reports whether the run was cancelled before.
func (l *localRoll) setStep(id string) (cancelled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.step = id
	return l.stopped.Err() != nil
}

// cancel prevents further steps from starting and returns the running one.
func (l *localRoll) cancel() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stop()
	return l.step
}

// Current returns the task's ID. For a local rolling run it returns the ID of the running step,
// or "" if no step is running.
func (t *TaskHandle) Current() string {
	if t.local == nil {
		return t.ID
	}
	t.local.mu.Lock()
	defer t.local.mu.Unlock()
	return t.local.step
}

// roll gives each member its turn. It stops at the first failure, and leaves that member drained.
func (s *taskStream) roll(ctx context.Context) (*api.Task, error) {
	spec := s.local.Spec
	spec.All, spec.Parallel = false, 0
	steps := []api.Spec{spec}
	if words := s.local.Check; len(words) > 0 && s.local.Named {
		steps = append(steps, api.Spec{Name: words[0], Args: words[1:], TimeLimit: spec.TimeLimit})
	} else if len(words) > 0 {
		steps = append(steps, api.Spec{Argv: words, TimeLimit: spec.TimeLimit})
	}
	names, missing, err := s.client.rollingOrder(ctx, spec)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		turn := &TurnError{Member: name}
		failed, err := s.takeTurn(ctx, turn, steps)
		turn.Err = err
		if err != nil {
			return nil, turn
		} else if failed != nil {
			return failed, nil
		}
	}
	summary := &api.Task{Status: api.Succeeded, Exit: new(0), All: true, Missing: missing}
	if len(missing) > 0 && !spec.SkipDown {
		summary.Status, summary.Exit = api.Failed, new(1)
	}
	return summary, nil
}

// takeTurn drains a member, runs the steps on it, and resumes it. It records its progress in
// turn, and returns the step that has failed, if any.
func (s *taskStream) takeTurn(ctx context.Context, turn *TurnError, steps []api.Spec) (*api.Task, error) {
	stopped := s.local.stopped
	if stopped.Err() != nil {
		return nil, ErrStopped
	}
	draining, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(stopped, cancel)()
	turn.Drained = true
	if err := s.client.Drain(draining, turn.Member, true, -1); err != nil && stopped.Err() == nil {
		return nil, err
	}
	for _, spec := range steps {
		if stopped.Err() != nil {
			return nil, ErrStopped
		}
		if task, err := s.runStep(ctx, turn, spec); err != nil || task.Status != api.Succeeded {
			return task, err
		}
		turn.Task, turn.Accepted = "", false
	}
	return nil, s.client.Resume(ctx, turn.Member)
}

// runStep runs one task on the member, emits its events, and returns its record.
func (s *taskStream) runStep(ctx context.Context, turn *TurnError, spec api.Spec) (task *api.Task, err error) {
	id := api.MintTask().String()
	spec.Task, spec.On, turn.Task = &id, turn.Member, id
	made, err := s.client.SubmitSpec(ctx, spec)
	if err != nil {
		return nil, err
	}
	step := s.client.Handle(made, spec)
	turn.Task, turn.Accepted = step.ID, true
	defer s.local.setStep("")
	if s.local.setStep(step.ID) {
		_ = step.Cancel(ctx) // if this fails, the step ends by itself, and is the last
	}
	started := &api.Task{ID: step.ID, All: true, Elements: []api.Element{{Node: &spec.On}}}
	if err := s.emit(ctx, TaskEvent{Kind: Started, Task: started}); err != nil {
		return nil, err
	}
	options := s.FollowOptions
	options.NoWait = false
	for e, err := range step.FollowWith(ctx, options) {
		if err != nil {
			return nil, err
		}
		if e.Kind == Ended {
			e.Kind, task = ElementEnded, e.Task
			s.incomplete.CompareAndSwap(false, e.Incomplete)
		}
		if err := s.emit(ctx, e); err != nil {
			return nil, err
		}
	}
	return task, nil
}

// rollingOrder returns the members in the order of their turns, the leader last, and those
// that cannot take part.
func (c *Client) rollingOrder(ctx context.Context, spec api.Spec) (names []string, missing []api.Missing, err error) {
	explanation, err := c.Explain(ctx, spec)
	if err != nil {
		return nil, nil, err
	}
	leader, err := c.Leader(ctx, false)
	if err != nil {
		return nil, nil, err
	}
	var last []string
	slices.SortFunc(explanation.Candidates, func(a, b api.Candidate) int { return cmp.Compare(a.Node, b.Node) })
	for _, m := range explanation.Candidates {
		switch cause := causeOf("", m.Why); {
		case cause == causeNotSelected:
		case cause == causeUnreachable:
			missing = append(missing, api.Missing{Node: m.Node, Why: *m.Why})
		case leader.Name != nil && m.Node == *leader.Name:
			last = append(last, m.Node)
		default:
			names = append(names, m.Node)
		}
	}
	return append(names, last...), missing, nil
}
