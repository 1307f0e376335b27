package executor

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"hb/core"
	"hb/core/daemon/policy"
	"hb/core/linux"
	"hb/core/node"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

// offerWait is how long an attempt of a missing user is kept, so that the leader learns why
// before it gets the attempt back.
const offerWait = 500 * time.Millisecond

// StartAttempt starts an attempt, unless this node must refuse it or give it back.
func (e *Executor) StartAttempt(start node.StartAttempt) {
	if e.noop != nil {
		e.noop.start(start.Grant.Fence)
		return
	}
	exec := e.buildExec(start)
	if exec == nil {
		return
	}
	if spec := start.Grant.Spec; spec.GetUser() != "" {
		e.env.Log(false, fmt.Sprintf("task %v (%q) of the administrator %s starts with --user %s", core.TaskID(start.Grant.Task), spec.Name, spec.By, spec.User))
	} else if spec.GetExec() {
		e.env.Log(false, fmt.Sprintf("task %v (%q) of the administrator %s starts with hb exec", core.TaskID(start.Grant.Task), spec.Name, spec.By))
	}
	if exec.KeepChildren {
		e.files.leave(core.Fence(exec.Fence))
	}
	e.live.set(core.Fence(exec.Fence), 0)
	e.session.send(&wire.ToRunner_Exec{Exec: exec})
}

// buildExec returns all that the runner process needs to start an attempt: the command, its user,
// variables, files and limits. If the attempt cannot start here, it tells the node so and returns nil.
func (e *Executor) buildExec(start node.StartAttempt) *wire.RunnerExec {
	grant, fence := start.Grant, start.Grant.Fence
	if e.fitness.losesOutput() && !grant.Spec.GetExec() {
		e.fitness.checkNow()
		e.giveBack(fence, policy.Account{Err: syscall.ENOSPC})
		return nil
	}
	spec, err := e.files.FillEnvironment(core.Fence(fence), wire.PlainSpec(grant.Spec))
	if err == nil {
		spec, err = e.files.FillLine(core.Fence(fence), spec)
	}
	if err != nil {
		e.refuse(fence, err)
		return nil
	}
	exec := &wire.RunnerExec{
		Fence:       fence,
		Until:       int64(start.Until),
		StartBy:     int64(start.StartBy),
		Abreast:     start.Abreast,
		LimitNanos:  spec.GetTimeLimitNanos(),
		DirectoryOf: grant.DirectoryOf,
	}
	setReaders(exec, spec)
	as, err := e.policy.Apply(core.TaskID(grant.Task), exec, spec) // chooses the command and the user
	mayRunElsewhere := spec.On == "" && !spec.All
	if as.Pending != nil && spec.Exec {
		e.env.Go(func() { e.awaitExecUser(fence, as) })
		return nil
	}
	if as.Pending != nil || errors.Is(err, policy.ErrNoSubmitter) && mayRunElsewhere {
		e.giveBack(fence, as)
		return nil
	}
	if err != nil {
		e.refuse(fence, err)
		return nil
	}
	spec = policy.WithoutIgnored(spec)
	env := policy.Environment(policy.WithinLimits(grant, exec.Limits), spec.GetEnv(), as.Env, e.name, e.id)
	for _, kv := range start.Env {
		key, _, _ := strings.Cut(kv, "=")
		env = policy.SetVariable(env, key, policy.WithinAllocation(kv))
	}
	if keys := e.policy.Secrets(spec); len(keys) > 0 {
		dir, fault := e.secrets.write(core.Fence(fence), keys, exec.User)
		if fault != nil {
			e.secretFailed(fence, fault)
			return nil
		}
		env = append(env, credentialsVariable+"="+dir)
	}
	exec.Env = policy.ByteSlices(env)
	if argv := grant.Spec.GetArgv(); spec.GetItems() != nil && len(argv) > 0 && argv[0] != spec.Argv[0] {
		exec.PublicName = argv[0]
	}
	policy.LimitToShares(exec, grant.Has)
	e.files.SetPaths(exec, spec)
	if err := runnerlink.CheckExec(exec); err != nil {
		e.refuse(fence, err)
		return nil
	}
	return exec
}

// secretFailed ends an attempt whose secret is unavailable, or gives it back if that is temporary.
func (e *Executor) secretFailed(fence uint64, why *core.Fault) {
	if why.Code == core.CodeBusy {
		e.env.Go(func() { e.env.Tell(node.RunnerAnswer{Body: &wire.FromRunner_Unbegun{Unbegun: fence}}) })
		return
	}
	e.refuse(fence, why)
}

// refuse ends an attempt that cannot begin here.
func (e *Executor) refuse(fence uint64, why error) {
	at := time.Now().UnixNano()
	result := &wire.Result{Exit: int32(core.CodeNotExec), Error: why.Error(), StartedNanos: at, EndedNanos: at}
	e.env.Go(func() { e.env.Tell(ended(fence, result)) })
}

// ended returns the event that ends an attempt which never reached the runner.
func ended(fence uint64, r *wire.Result) node.Event {
	return node.RunnerAnswer{Body: &wire.FromRunner_Ended{Ended: &wire.Done{Fence: fence, Result: r}}}
}

// giveBack tells the node that an attempt has not begun, so that it is assigned again. If its
// user is being looked up, it waits for that first.
func (e *Executor) giveBack(fence uint64, as policy.Account) {
	e.env.Go(func() {
		if as.Pending != nil {
			as = as.Pending()
		}
		if as.Err != nil {
			e.env.Sleep(offerWait)
		}
		e.env.Tell(node.RunnerAnswer{Body: &wire.FromRunner_Unbegun{Unbegun: fence}})
	})
}

// execLookUpWait is how long hb exec waits for its user. It leaves the leader time to permit the
// start again, and is more than the six seconds after which SSSD answers from its cache.
const execLookUpWait = core.ExecStartWithin - 2*time.Second

// awaitExecUser gives an attempt of hb exec back once its user is known. If that takes too long for
// the command to start, it ends the attempt with the reason, which the leader could not tell.
func (e *Executor) awaitExecUser(fence uint64, pending policy.Account) {
	found := make(chan policy.Account, 1)
	e.env.Go(func() { found <- pending.Pending() })
	select {
	case as := <-found:
		if errors.Is(as.Err, linux.ErrNoAnswer) {
			e.refuse(fence, fmt.Errorf("this member %w", as.Err))
			return
		}
		e.giveBack(fence, as)
	case <-time.After(execLookUpWait):
		e.refuse(fence, fmt.Errorf("this member %w: %w in time", pending.Err, linux.ErrNoAnswer))
	case <-e.env.Context.Done():
	}
}

// setReaders tells the runner process when the client of a task with NoTruncate reads an attempt's output.
// A client reads a limited number of elements at once. It reads a line of a list only when that has ended, so
// a line must not wait for its reader.
func setReaders(exec *wire.RunnerExec, spec *wire.Spec) {
	if !spec.GetNoTruncate() {
		return
	}
	isLine := spec.GetItems() != nil
	exec.NoTruncate = !isLine
	exec.LateReader = isLine || spec.GetAll() || spec.GetArray() > 0
}
