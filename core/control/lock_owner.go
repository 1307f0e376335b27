package control

import (
	"bytes"
	"context"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/locktable"
	"hb/core/node/locks"
	"hb/core/wire"
)

// checkServiceOwner returns an error if owners_only keeps the caller out of a lock, because another
// user runs a service under it. A waiter could take that service down: the holder hands the lock
// over to any waiter on the member that it prefers, and a waiter speaks for its member's readiness.
func (s server) checkServiceOwner(ctx context.Context, want locks.Hold) error {
	c := callerOf(ctx)
	if !c.restricted() {
		return nil
	}
	v, err := one[locks.ListView](ctx, s, locks.List{Name: want.Name})
	if err != nil || len(v.Locks) == 0 {
		return err
	}
	l := v.Locks[0]
	returns := slices.ContainsFunc(l.Sessions, func(x *wire.LockSession) bool { return bytes.Equal(x.Session, want.Session[:]) })
	onlyAsks := !want.Wait && locktable.Holder(l) != nil // The answer is that the lock is taken.
	if returns || onlyAsks {
		return nil
	}
	if owner := serviceOwner(l, c.name()); owner != "" {
		return core.Faultf(core.CodeDenied, "lock %s belongs to a service of %s", l.Name, owner).
			WithHint("only that user or an administrator may wait for it, because this node's hb.toml has owners_only = true")
	}
	return nil
}

// serviceOwner returns another user who runs a service under a lock. It returns "" if there is none,
// or if user runs the service, too.
func serviceOwner(l *wire.Lock, user string) string {
	owner := ""
	for _, x := range l.Sessions {
		switch {
		case x.Service == nil:
		case x.User == user:
			return ""
		case owner == "":
			owner = x.User
		}
	}
	return owner
}
