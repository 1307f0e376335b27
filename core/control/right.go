package control

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"hb/core"
	"hb/core/api"
	"hb/core/wire"
)

// Right is what a client of the local socket may do. Each right includes those
// before it.
type Right uint8

// The rights. Nothing is the zero value: whoever was not judged may do nothing.
const (
	Nothing Right = iota
	Read          // see everything but snapshots, which hold what tasks are given
	Submit        // tasks, schedules, notes in the log
	Admin         // members, voters, leadership; leave and forget
)

// String gives the right as hb.toml calls it.
func (r Right) String() string {
	switch r {
	case Nothing:
		return "nothing"
	case Read:
		return "read"
	case Submit:
		return "submit"
	case Admin:
		return "admin"
	}
	panic(fmt.Sprintf("a right %d", uint8(r)))
}

// Caller is who is at the other end of a connection, as the kernel vouches, and
// what he may do.
type Caller struct {
	Right Right
	// Who he is, in words.
	Who string
	// PID is the caller's process, or 0 if that is unknown.
	PID int
	// Name gives what this machine calls him, by which he is known on others, too. That may
	// take some seconds. Nil: nobody knows.
	Name func() string
	// Output says that he may read what the tasks of others print.
	Output bool
	// RunsAs reports whether a task runs as him on this machine; nil: none does.
	RunsAs func(*wire.Spec) bool
	// TaskOf returns who submitted the task that the caller is part of, if that runs as the user
	// whom all submitters share. Otherwise it returns "", or is nil.
	TaskOf func() string
	// Task returns the task on this machine that the caller is part of, or nil. For an element, it returns
	// the whole task. Task may be nil.
	Task func() *wire.Task
	// Attempt returns the attempt on this machine that the caller is part of, or 0. It may be nil.
	Attempt func() core.Fence
	// InGroup reports whether the caller is in the group of that name; nil: in none.
	InGroup func(group string) bool
	// OwnersOnly is the node's [socket] owners_only.
	OwnersOnly bool
	// AsSubmitters says that the node runs the commands of users other than root under their own accounts.
	AsSubmitters bool
	// Audit writes a line about the caller to the node's journal; nil: there is none.
	Audit func(refusal bool, text string)

	frugal   bool // see Frugal
	asItself bool // a task does not act for its submitter
}

type callerKey struct{}

// userKey is where a request to change something has the user who makes it.
type userKey struct{}

// UserOf is who wants something changed by a request, as this machine calls him; empty: it
// changes nothing, or he is not known.
func UserOf(ctx context.Context) string {
	user, _ := ctx.Value(userKey{}).(string)
	return user
}

// callerOf is who makes a request; the zero one may nothing.
func callerOf(ctx context.Context) Caller {
	caller, _ := ctx.Value(callerKey{}).(Caller)
	return caller
}

// isAdmin reports whether an administrator makes a request.
func isAdmin(ctx context.Context) bool { return callerOf(ctx).Right >= Admin }

// describeCaller tells a client who it is here.
func describeCaller(r *http.Request) (any, error) {
	c := callerOf(r.Context())
	return api.Caller{
		Schema:     "hb.caller/1",
		User:       c.name(),
		Right:      c.Right.String(),
		Submitter:  c.task().GetSpec().GetBy(),
		OwnersOnly: c.OwnersOnly,
	}, nil
}

// admit reports whether a request's caller has the right, and gives the request with what
// UserOf returns.
func (r Right) admit(req *http.Request) (*http.Request, bool) {
	caller := callerOf(req.Context())
	if caller.Right < r || r == Nothing {
		return req, false
	}
	if r >= Submit && req.Method == http.MethodPost && caller.Name != nil {
		req = req.WithContext(context.WithValue(req.Context(), userKey{}, caller.name()))
	}
	return req, true
}

// needs refuses whoever has not the right.
func (r Right) needs(inner http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if admitted, may := r.admit(req); may {
			inner.ServeHTTP(w, admitted)
			return
		}
		deny(w, req, r)
	})
}

// name returns the user in whose name the caller acts, or "" if it is unknown.
func (c Caller) name() string {
	if user := c.actsFor(); user != "" {
		return user
	}
	if c.Name == nil {
		return ""
	}
	return c.Name()
}

// title returns how messages refer to the caller.
func (c Caller) title() string {
	if c.Name == nil {
		return cmp.Or(c.Who, "this user")
	}
	if submitter := c.taskOf(); submitter != "" {
		return fmt.Sprintf("user %s (a task of %s)", c.Name(), submitter)
	}
	return "user " + c.Name()
}
