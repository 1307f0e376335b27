package executor

import (
	"errors"
	"strings"
	"time"

	"hb/core"
	"hb/core/daemon/policy"
	"hb/core/node"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
)

// offerWait is how long an attempt of a missing user is kept, so that the leader learns why
// before it gets the attempt back.
const offerWait = 500 * time.Millisecond

// exec starts an attempt, if this node runs such.
func (e *Executor) exec(o *wire.ToRunner_Exec, grant *wire.Grant) {
	spec, err := e.files.FillLine(core.Fence(o.Exec.Fence), wire.PlainSpec(grant.Spec))
	if err != nil {
		e.refuse(o.Exec.Fence, err)
		return
	}
	as, err := e.policy.Apply(o.Exec, spec)
	if as.Pending != nil || errors.Is(err, policy.ErrNoSubmitter) && spec.On == "" && !spec.All {
		e.giveBack(o.Exec.Fence, as)
		return
	}
	if err != nil {
		e.refuse(o.Exec.Fence, err)
		return
	}
	env := policy.Environment(grant, spec.GetEnv(), as.Env, e.name, e.id)
	for _, kv := range o.Exec.Env { // what core/tasks/runner adds
		key, _, _ := strings.Cut(string(kv), "=")
		env = policy.SetVariable(env, key, string(kv))
	}
	if keys := e.policy.Secrets(spec); len(keys) > 0 {
		dir, fault := e.secrets.write(core.Fence(o.Exec.Fence), keys, o.Exec.User)
		if fault != nil {
			e.secretFailed(o.Exec.Fence, fault)
			return
		}
		env = append(env, credentialsVariable+"="+dir)
	}
	if argv := grant.Spec.GetArgv(); spec.GetItems() != nil && len(argv) > 0 && argv[0] != spec.Argv[0] {
		o.Exec.PublicName = argv[0]
	}
	policy.LimitToShares(o.Exec, grant.Has)
	e.files.SetPaths(o.Exec, spec)
	o.Exec.NoTruncate = spec.GetNoTruncate()
	o.Exec.Env = policy.ByteSlices(env)
	if err := runnerd.CheckExec(o.Exec); err != nil {
		e.refuse(o.Exec.Fence, err)
		return
	}
	e.live.set(core.Fence(o.Exec.Fence), 0)
	e.session.send(o)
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
