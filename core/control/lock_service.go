package control

import (
	"context"
	"net/http"
	"slices"

	"hb/core"
	"hb/core/ledger"
	"hb/core/metric"
	"hb/core/node"
	"hb/core/wire"
)

// LockMove is the body of POST /v1/locks/move.
type LockMove struct {
	Name string `json:"name"`
	// To is the member, by name or ID, whose waiter gets the lock next.
	To string `json:"to"`
	// Force moves the lock even if that member is not ready.
	Force bool `json:"force"`
	// Forget, instead, drops what the cluster remembers of a lock that is not in use.
	Forget bool `json:"forget"`
}

func (s server) renewLock(r *http.Request) (any, error) {
	var want LockRenewal
	if err := decode(r, &want); err != nil {
		return nil, err
	}
	id, err := parseSession(want.Session)
	if err != nil {
		return nil, err
	}
	v, err := one[node.LockView](r.Context(), s, node.RenewLock{Session: id, Ready: want.Ready})
	return lockOf(v), err
}

func (s server) moveLock(r *http.Request) (any, error) {
	var want LockMove
	if err := decode(r, &want); err != nil {
		return nil, err
	}
	if want.Name == "" || want.Forget == (want.To != "") {
		return nil, core.Faultf(core.CodeUsage, "a lock's name is needed, and either to or forget")
	}
	return one[empty](r.Context(), s, node.MoveLock{Name: want.Name, To: want.To, Force: want.Force, Forget: want.Forget})
}

// MoveLock asks the holder of a lock to hand it over. It returns before that has happened.
func (c *Client) MoveLock(ctx context.Context, move LockMove) error {
	_, err := post[empty](ctx, c, "/v1/locks/move", move)
	return err
}

// isReady reports whether a waiter may take over; nil if the lock does not ask for that.
func isReady(l *wire.Lock, x *wire.LockSession) *bool {
	if l.Succession == nil || x.Fence != 0 {
		return nil
	}
	return new(slices.Contains(l.Succession.Ready, x.Node))
}

// serviceMetrics returns the figures of the locks of services. Other locks come and go
// too fast to be worth a label.
func serviceMetrics(locks []*wire.Lock) []metric.Family {
	var names []string
	held, standbys := map[string]int{}, map[string]int{}
	for _, l := range locks {
		if l.Succession == nil && !slices.ContainsFunc(l.Sessions, func(x *wire.LockSession) bool { return x.Service != nil }) {
			continue
		}
		if names = append(names, l.Name); ledger.Holder(l) != nil {
			held[l.Name] = 1
		}
		for _, x := range l.Sessions {
			if ready := isReady(l, x); x.Fence == 0 && (ready == nil || *ready) {
				standbys[l.Name]++
			}
		}
	}
	return []metric.Family{
		metric.By("hb_lock_held", "Whether the lock of a service has a holder (1) or not (0).", "gauge", "name", names, held),
		metric.By("hb_lock_standbys", "Waiters that could take over the lock of a service.", "gauge", "name", names, standbys),
	}
}
