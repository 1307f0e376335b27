package handover

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/daemon/service"
	"hb/core/node/status"
	"hb/core/tasks/stored"
	"hb/core/wire"
)

// An original has no mark if hb 0.7 ran its task, or if a power cut took the mark. A member finds those
// in the records of tasks. A worker has no records, so the leader's audit tells it, and the member that drains it.

// searchEvery is how long after its start a member looks for them, and how often until that succeeds.
const searchEvery = time.Minute

// searchUnmarked calls adoptUnmarked until that succeeds, or the node ends.
func (s *Service) searchUnmarked() {
	for !s.allMarked.Load() && s.env.Sleep(searchEvery) {
		// Without a quorum, this member may not know all tasks that have ended.
		_, err := service.Ask[status.MembersView](s.env.Context, s.env, status.GetMembers{Agreed: true})
		s.allMarked.Store(err == nil && s.adoptUnmarked(s.env.Context) == nil)
	}
}

// adoptUnmarked marks the originals on this member that should have copies.
func (s *Service) adoptUnmarked(ctx context.Context) error {
	if s.worker || s.allMarked.Load() {
		return nil
	}
	hasPlan := func(f core.Fence) bool { return s.originals.has(f) && s.originals.plan(f) != nil }
	unmarked := map[uint64]bool{}
	_, err := stored.In(s.dataDir).List(func(f core.Fence) bool {
		if !hasPlan(f) {
			unmarked[uint64(f)] = true
		}
		return true // its size is not needed
	})
	if err != nil || len(unmarked) == 0 {
		return err
	}
	replicates := func(t *wire.Task) bool { return t.Spec.GetReplicate() }
	return s.eachRecord(ctx, replicates, func(page []*wire.Task) error {
		for _, t := range page {
			fence := lastAttempt(t).Fence
			if !unmarked[fence] || !ledger.OwesCopies(t) {
				continue
			}
			if plans := s.plansOf(ctx, []*wire.Task{t}); len(plans) > 0 {
				s.adopt(plans)
			} else {
				s.mark(core.Fence(fence), nil)
			}
		}
		return ctx.Err()
	})
}

// searchBeforeRelease runs a search of the records. It waits a little for those that a member fetches after
// its start.
func (s *Service) searchBeforeRelease(ctx context.Context, search func(context.Context) error) error {
	ctx, cancel := withHalfTheTime(ctx)
	defer cancel()
	for began := time.Now(); ; {
		err := search(ctx)
		mayWait := ctx.Err() == nil && time.Since(began) < 2*answerLimit
		if err == nil || !mayWait || !s.env.Sleep(rosterAge) {
			return err
		}
	}
}

// withHalfTheTime returns a context for a search, which leaves time for the hand-over after it.
func withHalfTheTime(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, limited := ctx.Deadline()
	if !limited {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(deadline)/2)
}

// plansOf returns the plans of tasks that have ended. It leaves out those whose lines cannot be had now.
func (s *Service) plansOf(ctx context.Context, ended []*wire.Task) (plans []*plan) {
	for _, t := range ended {
		if p, err := s.planOfAttempt(ctx, t, lastAttempt(t)); err == nil {
			plans = append(plans, p)
		}
	}
	return plans
}

// planOfAttempt returns the plan of a finished attempt. Only the plan of the last attempt includes
// files.
func (s *Service) planOfAttempt(ctx context.Context, t *wire.Task, a *wire.Attempt) (*plan, error) {
	g := &wire.Grant{Task: t.Id, Fence: a.Fence}
	if a == lastAttempt(t) {
		g.Spec = proto.CloneOf(t.Spec)
		g.Spec.Env = []string{fmt.Sprintf("%s=%d", ledger.EnvArrayIndex, t.N)} // as in its grant
	}
	return s.planOf(ctx, g, cmp.Or(t.EndedNanos, time.Now().UnixNano()))
}
