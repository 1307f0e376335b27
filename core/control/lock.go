package control

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"hb/core"
	"hb/core/ledger"
	"hb/core/node"
	"hb/core/wire"
)

// Lock is a line of the shape hb.lock/1: whether a client has its lock, and until when.
type Lock struct {
	Schema string `json:"schema"`
	// Held says that the client has the lock; otherwise it waits for it.
	Held  bool    `json:"held"`
	Fence *string `json:"fence"`
	// Until is when the lock ends unless a later line extends it, in nanoseconds of this
	// machine's CLOCK_BOOTTIME, so that a delay between node and client does no harm. Left
	// is how many seconds were left when the node wrote the line. A client with another
	// clock counts Left from the moment at which it sent its request.
	Until *string  `json:"until_boottime_nanoseconds"`
	Left  *float64 `json:"left_seconds"`
	// Yield, in the answer to a renewal, is why the holder is asked to release the lock.
	Yield string `json:"yield,omitempty"`
}

// Instant is Until as a time.
func (l *Lock) Instant() core.Instant {
	if l.Until == nil {
		return 0
	}
	n, err := strconv.ParseInt(*l.Until, 10, 64)
	if err != nil {
		return 0
	}
	return core.Instant(n)
}

// Locks is the shape hb.locks/1: the locks that are held, by name, from the part of the log
// that this node has applied.
type Locks struct {
	Schema string       `json:"schema"`
	Locks  []LockRecord `json:"locks"`
}

// LockRecord is a lock that a client holds.
type LockRecord struct {
	Name     string        `json:"name"`
	Sessions []LockSession `json:"sessions"` // the holder first, then in the order in which they asked
	// LastHolder and Ready are the members that may hold the lock next, if it goes to ready
	// waiters only. Such a lock is listed even while nobody holds it.
	LastHolder string   `json:"last_holder,omitempty"`
	Ready      []string `json:"ready,omitempty"`
}

// LockSession is a client that holds a lock or waits for it.
type LockSession struct {
	Session string    `json:"session"`
	Node    string    `json:"node"` // the member on which the client runs
	Held    bool      `json:"held"`
	Fence   *string   `json:"fence"`
	Since   time.Time `json:"since"`
	User    string    `json:"user,omitempty"`
	// Addresses are those that the client takes with the lock, as ADDRESS/BITS@INTERFACE.
	Addresses []string `json:"addresses,omitempty"`
	// Ready says whether a waiter may take over, if the lock goes to ready waiters only.
	Ready *bool `json:"ready,omitempty"`
	// Moved says that an administrator has moved the lock to this client.
	Moved bool `json:"moved,omitempty"`
}

// NewLock is the body of POST /v1/locks and, without a name, of POST /v1/leader/run.
type NewLock struct {
	Name string `json:"name"`
	// Session is 32 hexadecimal digits that the client makes up (MintSession). If its
	// connection breaks, the client sends them again to continue the same session.
	Session string `json:"session"`
	Wait    bool   `json:"wait"`
	// Lease is for how many seconds the lock stays taken if this machine fails; 0: the usual
	// time.
	Lease float64 `json:"lease_seconds"`
	// ClientRenews is for a client on another machine. It keeps the lock as long as it calls
	// POST /v1/locks/renew within each lease, and a closed connection releases nothing.
	ClientRenews bool `json:"client_renews,omitempty"`
	// Service puts each change of the lock's holder among the events.
	Service bool `json:"service,omitempty"`
	// Addresses are shown in the list of locks.
	Addresses []string `json:"addresses,omitempty"`
	// NeedsReady has the lock go only to a waiter whose renewals say that it is ready, or
	// else to its last holder.
	NeedsReady bool `json:"needs_ready,omitempty"`
	// Patient has Client.Lock wait for a node, too, where none has answered yet.
	Patient bool `json:"-"`
}

// ForOlderNode returns the request without the fields that hb 0.2 does not know.
func (l NewLock) ForOlderNode() NewLock {
	return NewLock{Name: l.Name, Session: l.Session, Wait: l.Wait, Lease: l.Lease, Patient: l.Patient}
}

// LockRenewal is the body of POST /v1/locks/renew.
type LockRenewal struct {
	Session string `json:"session"`
	// Ready says that a waiter could take over now.
	Ready bool `json:"ready"`
}

// MintSession draws the name of a client's session.
func MintSession() string {
	var id ledger.LockSession
	rand.Read(id[:])
	return hex.EncodeToString(id[:])
}

func parseSession(word string) (id ledger.LockSession, err error) {
	b, err := hex.DecodeString(word)
	if err != nil || len(b) != len(id) {
		return id, core.Faultf(core.CodeUsage, "session %q must be %d hexadecimal digits", word, 2*len(id))
	}
	return ledger.LockSession(b), nil
}

// lock streams how a client stands to a lock; the lock is let go when it goes.
func (s server) lock(r *http.Request) (node.Request, func(any) any, error) {
	var want NewLock
	if err := decode(r, &want); err != nil {
		return nil, nil, err
	}
	if want.Name == "" || len(want.Name) > ledger.MaxLockName {
		return nil, nil, core.Faultf(core.CodeUsage, "lock %q: a name must have 1 to %d bytes", want.Name, ledger.MaxLockName)
	}
	return hold(want, false)
}

// leaderRun streams how long a client may run because this node leads.
func (s server) leaderRun(r *http.Request) (node.Request, func(any) any, error) {
	var want NewLock
	if err := decode(r, &want); err != nil {
		return nil, nil, err
	}
	if want.Name != "" {
		return nil, nil, core.Faultf(core.CodeUsage, "the lock for leadership takes no name: %q", want.Name)
	}
	return hold(want, true)
}

func hold(want NewLock, leader bool) (node.Request, func(any) any, error) {
	id, err := parseSession(want.Session)
	if err != nil {
		return nil, nil, err
	}
	line := func(body any) any {
		if v, is := body.(node.LockView); is {
			return lockOf(v)
		}
		return nil
	}
	ask := node.HoldLock{Session: id, Name: want.Name, Wait: want.Wait, Leader: leader, Lease: time.Duration(want.Lease * float64(time.Second))}
	if ask.Remote = want.ClientRenews; want.Service || want.NeedsReady || len(want.Addresses) > 0 {
		ask.Service = &wire.LockService{Addresses: want.Addresses, NeedsReady: want.NeedsReady}
	}
	if err := wire.CheckText(&wire.Lock{Name: want.Name}); err != nil {
		return nil, nil, core.Faultf(core.CodeUsage, "the lock's %v", err)
	}
	return ask, line, nil
}

func lockOf(v node.LockView) Lock {
	l := Lock{Schema: "hb.lock/1", Held: v.Held, Yield: v.Yield}
	if v.Held {
		left := v.Left.Seconds()
		l.Fence, l.Until, l.Left = known(number(uint64(v.Fence)), true), known(strconv.FormatInt(int64(v.Until), 10), true), &left
	}
	return l
}

// sessionBody is the body of POST /v1/locks/release.
type sessionBody struct {
	Session string `json:"session"`
	// Reason is why the holder of a service's lock gives it up, for the events.
	Reason string `json:"reason,omitempty"`
}

func (s server) releaseLock(r *http.Request) (any, error) {
	var want sessionBody
	if err := decode(r, &want); err != nil {
		return nil, err
	}
	id, err := parseSession(want.Session)
	if err != nil {
		return nil, err
	}
	return one[empty](r.Context(), s, node.EndLock{Session: id, Reason: strings.ToValidUTF8(want.Reason[:min(len(want.Reason), ledger.MaxLockReason)], "")})
}

func (s server) locks(r *http.Request) (any, error) {
	v, err := one[node.LocksView](r.Context(), s, node.ListLocks{})
	if err != nil {
		return nil, err
	}
	who := s.names(r.Context())
	out := Locks{Schema: "hb.locks/1", Locks: []LockRecord{}}
	for _, l := range v.Locks {
		rec := LockRecord{Name: l.Name, Sessions: []LockSession{}}
		if l.Succession != nil {
			rec.LastHolder = who.of(core.NodeID(l.Succession.Last))
			for _, id := range l.Succession.Ready {
				rec.Ready = append(rec.Ready, who.of(core.NodeID(id)))
			}
		}
		for _, x := range l.Sessions {
			rec.Sessions = append(rec.Sessions, LockSession{
				Session: hex.EncodeToString(x.Session), Node: who.of(core.NodeID(x.Node)), Held: x.Fence != 0,
				Fence: known(number(x.Fence), x.Fence != 0), Since: time.Unix(0, x.SinceNanos).UTC(),
				User: x.User, Addresses: x.Service.GetAddresses(), Ready: isReady(l, x), Moved: x.Moved,
			})
		}
		out.Locks = append(out.Locks, rec)
	}
	return out, nil
}

// Locks lists the locks that somebody has.
func (c *Client) Locks(ctx context.Context) (*Locks, error) { return get[Locks](ctx, c, "/v1/locks") }

// Lock asks for a lock, or without a name for leadership, and hands on how the
// client stands to it, over restarts of the node, until the context ends or a
// fault says that it is over.
func (c *Client) Lock(ctx context.Context, want NewLock, each func(*Lock) error) error {
	path := "/v1/locks"
	if want.Name == "" {
		path = "/v1/leader/run"
	}
	body, err := encode(want)
	if err != nil {
		return err
	}
	f := follower{client: c, method: http.MethodPost, body: body, path: func() string { return path }}
	for absence := (&absence{client: c}); ; {
		err := f.run(ctx, func(line []byte) error {
			var l Lock
			if err := json.Unmarshal(line, &l); err != nil {
				return err
			}
			return each(&l)
		})
		if !want.Patient || c.NoReconnect || !isCode(err, core.CodeNoNode) {
			return err
		}
		if !absence.pause(ctx, err) {
			return ended(ctx)
		}
	}
}

// ReleaseLock lets go of a lock, and returns when nobody thinks any more that
// this client has it.
func (c *Client) ReleaseLock(ctx context.Context, session string) error {
	return c.ReleaseLockFor(ctx, session, "")
}

// ReleaseLockFor is ReleaseLock with a reason for the cluster's events.
func (c *Client) ReleaseLockFor(ctx context.Context, session, reason string) error {
	body := sessionBody{Session: session, Reason: strings.ToValidUTF8(reason, "?")}
	_, err := persist(ctx, c, func() (*empty, error) { return post[empty](ctx, c, "/v1/locks/release", body) })
	return err
}

// RenewLock tells the node that a client is alive, and returns how it stands to its lock.
func (c *Client) RenewLock(ctx context.Context, r LockRenewal) (*Lock, error) {
	return post[Lock](ctx, c, "/v1/locks/renew", r)
}

// IsOlder reports whether a request has failed because the node runs an older hb.
func IsOlder(err error) bool {
	var f *core.Fault
	return errors.As(err, &f) && strings.HasPrefix(f.Message, "the node runs an older hb")
}
