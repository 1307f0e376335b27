package control

import (
	"context"
	"net/http"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// This file decides who a task is when it calls hb. All submitters share the user that tasks run
// as, so what belonged to that user would be open to every task.

// taskOf returns the submitter of the task that the caller is part of, or "" if the caller is no
// task of the shared user.
func (c Caller) taskOf() string {
	if c.TaskOf == nil || c.Right >= Admin {
		return ""
	}
	return c.TaskOf()
}

// attempt returns the attempt on this machine that the caller is part of, or 0.
func (c Caller) attempt() core.Fence {
	if c.Attempt == nil {
		return 0
	}
	return c.Attempt()
}

// actsFor returns the user in whose name a task acts on a node that keeps users apart, or "" if
// the caller acts in its own. No task acts as root, whose name alone gives rights.
func (c Caller) actsFor() string {
	if c.asItself || c.Output && !c.OwnersOnly {
		return ""
	}
	if user := c.taskOf(); user != "root" {
		return user
	}
	return ""
}

// servesRoot reports whether the caller is a task that root has submitted, directly or through other tasks.
// Such a task may change what belongs to root, but has none of root's other rights.
//
// The result is false for an alert, because any user can make an alert run. It is also false on a node that
// runs all commands as the user hb, because another user's task could control the caller there.
func (c Caller) servesRoot() bool {
	if !c.AsSubmitters || c.asItself || c.taskOf() == "" {
		return false
	}
	own := c.task()
	return (own.GetSpec().GetBy() == "root" || ledger.ByRootsTask(own.GetSpec())) && !ledger.IsAdminAlert(own)
}

// signature returns a spec with only the fields that say who the caller is.
func (c Caller) signature() *wire.Spec {
	return &wire.Spec{By: c.name(), Admin: c.Right >= Admin, OwnersOnly: c.OwnersOnly && !c.servesRoot()}
}

// asItself returns a handler under which a task acts as the user that it runs as. Sessions of
// locks need that: they are renewed and released even while the node cannot tell which task
// calls, as after a restart.
func asItself(inner http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := callerOf(r.Context())
		c.asItself = true
		ctx := context.WithValue(context.WithValue(r.Context(), callerKey{}, c), userKey{}, c.name())
		inner.ServeHTTP(w, r.WithContext(ctx))
	})
}
