package control

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/node"
	"hb/core/node/lifecycle"
	"hb/core/node/status"
	"hb/core/wire"
)

// This file keeps a machine from going quietly with the only copy of a result.

const (
	// forceLimit is how long a drain or a leave with force tries to hand results over.
	forceLimit = 10 * time.Second
	// lossLimit is how long the answer to a forget waits for the list of lost results, unless the client
	// says how long it can wait. maxLossLimit is the most that it may say.
	lossLimit    = 4 * time.Second
	maxLossLimit = time.Hour
	// namedTasks is how many tasks a refusal names.
	namedTasks = 20
)

// Results is a Backend that keeps copies of results.
type Results interface {
	// Release hands over the results that are only on a machine, and returns those that still are. The
	// caller calls stay, which is never nil, unless the machine leaves.
	Release(context.Context, Release) (sole api.ResultSet, stay func(), err error)
	// OtherFiles returns the tasks that have left files on this member which a Release does not hand over.
	OtherFiles(context.Context) (api.ResultSet, error)
	// LostWith returns the results that have gone with a machine, which has just been forgotten.
	LostWith(context.Context, status.MemberView) (api.ResultSet, error)
	// NewCensus returns a Census that waits only once for a machine that does not answer.
	NewCensus() Census
}

// Release names the machine that is to hand its results over.
type Release struct {
	Machine core.NodeID
	Leaving bool          // it is this one, and counts as no copy from now on
	Limit   time.Duration // for the hand-over; 0: none
	Force   bool          // the machine goes even if results remain
}

// release has a machine hand its results over. Without force, it fails if some remain.
func (s server) release(ctx context.Context, q Release, force bool) (_ api.Departure, stay func(), _ error) {
	results, ok := s.backend.(Results)
	if !ok {
		return api.Departure{}, func() {}, nil
	}
	if force {
		q.Limit = forceLimit
		q.Force = true
	}
	sole, stay, err := results.Release(ctx, q)
	switch {
	case err != nil && force && ctx.Err() == nil:
		return api.Departure{Results: &api.ResultSet{Why: err.Error()}}, stay, nil
	case err != nil || sole.Count == 0:
		return api.Departure{}, stay, err
	case force || s.isWholeCluster(ctx, q.Machine):
		return api.Departure{Results: &sole}, stay, nil
	}
	state, command := "the machine stays drained", "hb drain"
	if q.Leaving {
		state, command = "it stays in the cluster", "hb leave"
	}
	return api.Departure{}, stay, core.Faultf(core.CodeNo, "no other member has the results of %s, and they cannot be handed over: %s", sole.Names(namedTasks), sole.Why).
		WithHint("%s; try again later, or save them with hb fetch and hb logs, and then run %s --force", state, command)
}

// isWholeCluster reports whether a machine is the only member. Its results can never be handed over,
// and it cannot go without the cluster, so its drain must not fail for them.
func (s server) isWholeCluster(ctx context.Context, machine core.NodeID) bool {
	view, err := one[status.MembersView](ctx, s, status.GetMembers{})
	isOther := func(m status.MemberView) bool { return m.Pool != "" || m.ID != machine && m.Status != core.Left }
	return err == nil && !slices.ContainsFunc(view.Members, isOther)
}

func (s server) leave(r *http.Request) (any, error) {
	want, err := leaveBodyOf(r)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel() // which undoes a leave that is not confirmed
	results, keepsResults := s.backend.(Results)
	replies := s.backend.Ask(ctx, lifecycle.Leave{Caller: callerOf(ctx).attempt(), Confirm: keepsResults, Force: want.Force})
	if !keepsResults {
		return api.Departure{}, awaitReply(ctx, replies)
	}
	if err := awaitReply(ctx, replies); err != nil {
		return nil, err
	}
	self, err := s.memberOrSelf(ctx, "")
	if err != nil {
		return nil, err
	}
	departure, stay, err := s.release(ctx, Release{Machine: self, Leaving: true}, want.Force)
	if err == nil {
		departure.OtherFiles = otherFiles(ctx, results, want.Force)
		err = ctx.Err()
	}
	if err == nil {
		s.backend.Ask(ctx, lifecycle.ConfirmLeave{})
		err = awaitReply(ctx, replies)
	}
	if err != nil {
		stay()
	}
	return departure, err
}

// otherFiles returns api.Departure.OtherFiles for this member.
func otherFiles(ctx context.Context, results Results, force bool) *api.ResultSet {
	if force {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, forceLimit)
		defer cancel()
	}
	set, err := results.OtherFiles(ctx)
	switch {
	case err != nil:
		set.Why = err.Error()
	case set.Count == 0:
		return nil
	}
	return &set
}

// leaveBodyOf decodes the body of a leave. Like noFields, it ignores one that is not a JSON object.
func leaveBodyOf(r *http.Request) (want api.LeaveBody, err error) {
	var body json.RawMessage
	if decode(r, &body) == nil && bytes.HasPrefix(body, []byte("{")) {
		err = decodeFrom(bytes.NewReader(body), &want, maxValues)
	}
	return want, err
}

// awaitReply waits for the next reply, and returns it if it is an error.
func awaitReply(ctx context.Context, replies <-chan node.Reply) error {
	select {
	case reply, ok := <-replies:
		if !ok {
			return cmp.Or[error](ctx.Err(), errStopping)
		}
		if fault, failed := reply.Body.(*core.Fault); failed {
			return fault
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// lossLimitOf returns how long a forget may search for lost results.
func lossLimitOf(r *http.Request) (time.Duration, error) {
	seconds, given, err := count(r, "search_seconds")
	if !given {
		return lossLimit, nil
	}
	return time.Duration(min(seconds, uint64(maxLossLimit/time.Second))) * time.Second, err
}

// lostWith returns the answer to a forget. The view is from before it.
func (s server) lostWith(ctx context.Context, view status.MembersView, id core.NodeID, limit time.Duration) api.Departure {
	results, ok := s.backend.(Results)
	i := slices.IndexFunc(view.Members, func(m status.MemberView) bool { return m.ID == id })
	if !ok || i < 0 {
		return api.Departure{}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	lost, err := results.LostWith(ctx, view.Members[i])
	switch {
	case err != nil && ctx.Err() != nil:
		lost.Why = "the search takes longer"
	case err != nil:
		lost.Why = err.Error()
	case lost.Count == 0:
		return api.Departure{}
	}
	return api.Departure{Results: &lost}
}

// resultSetOf converts s. It returns nil if s is nil or empty.
func resultSetOf(s *wire.ResultSet) *api.ResultSet {
	if s.GetCount() == 0 {
		return nil
	}
	return &api.ResultSet{Count: s.Count, Tasks: s.Tasks, Since: wallTime(s.SinceNanos), Why: s.Why, Away: s.Away}
}
