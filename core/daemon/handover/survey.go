package handover

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/files/copies"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// A survey drives a copies.Survey. It is not safe for concurrent use.
type survey struct {
	*Service
	limit    time.Duration
	question question

	state     copies.Survey
	peers     map[core.NodeID]taskfiles.Peer // the other machines that it may ask
	contended bool                           // a member has answered with errEvicting
}

func (s *Service) newSurvey(limit time.Duration) *survey {
	return &survey{Service: s, limit: limit, peers: map[core.NodeID]taskfiles.Peer{}}
}

// run returns the census of each subject. See copies.Survey.Begin for origins.
func (s *survey) run(ctx context.Context, subjects []copies.Subject, origins map[core.NodeID]bool) ([]copies.Census, error) {
	roster, err := s.files.Roster(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range roster.Others {
		s.peers[p.ID] = p
	}
	var mu sync.Mutex
	s.state.Begin(roster.Roster, subjects, origins)
	for asks := s.state.Next(); len(asks) > 0; asks = s.state.Next() {
		inParallel(asks, func(e copies.Ask) {
			has, err := s.ask(ctx, e, roster.Self)
			mu.Lock()
			defer mu.Unlock()
			s.contended = s.contended || errors.Is(err, errEvicting)
			s.state.Answer(copies.Answered{ID: e.ID, Has: has})
		})
	}
	return s.state.Found(), ctx.Err()
}

func (s *survey) ask(ctx context.Context, e copies.Ask, self core.NodeID) (has []bool, err error) {
	if e.To != self {
		return s.askHas(ctx, s.peers[e.To], s.question, e.Keys, s.limit)
	}
	for _, key := range e.Keys {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		f := key.Fence()
		has = append(has, s.has(f) && (s.question != isWhole || s.verify(f, nil)))
	}
	return has, nil
}

// members returns the holders of some results, and how many members are silent.
func (s *survey) members(ctx context.Context, fences []uint64) ([]copies.Census, error) {
	subjects := make([]copies.Subject, len(fences))
	for i, f := range fences {
		subjects[i].Key = copies.ResultKey(core.Fence(f))
	}
	return s.run(ctx, subjects, nil)
}

// census returns where the results of some tasks are. Each must have an attempt.
func (s *survey) census(ctx context.Context, ended []*wire.Task) ([]copies.Census, error) {
	if len(ended) == 0 {
		return nil, nil
	}
	subjects := make([]copies.Subject, len(ended))
	machines := make([]core.NodeID, len(ended))
	for i, t := range ended {
		a := lastAttempt(t)
		machines[i] = core.NodeID(a.Node)
		subjects[i] = copies.Subject{Key: copies.ResultKey(core.Fence(a.Fence)), Origin: machines[i], HandedOver: t.Result.GetCopies() > 0}
	}
	slices.Sort(machines)
	view, err := service.Ask[status.MembersView](ctx, s.env, status.GetMembers{Of: slices.Compact(machines)})
	if err != nil {
		return nil, err
	}
	origins := map[core.NodeID]bool{}
	for _, m := range view.Members {
		if m.Status != core.Left {
			origins[m.ID] = m.Status == core.Alive || m.Self
		}
		if !m.Self {
			s.peers[m.ID] = taskfiles.PeerOf(m)
		}
	}
	return s.run(ctx, subjects, origins)
}

// NewCensus implements control.Results.
func (s *Service) NewCensus() control.Census { return s.newSurvey(quickLimit).census }

func lastAttempt(t *wire.Task) *wire.Attempt { return t.Attempts[len(t.Attempts)-1] }

func anyTask(*wire.Task) bool { return true }

// pageSize is how many records are read at a time.
const pageSize = 1000

// eachRecord is eachKept for the tasks and elements that have ended, and whose records announce copies.
func (s *Service) eachRecord(ctx context.Context, match func(*wire.Task) bool, visit func([]*wire.Task) error) error {
	return s.eachKept(ctx, match, func(page []*wire.Task) error {
		return visit(slices.DeleteFunc(slices.Clone(page), func(t *wire.Task) bool {
			return !ledger.IsFinal(t.Status) || len(t.Attempts) == 0 || !ledger.MayHaveCopies(t, lastAttempt(t))
		}))
	})
}

// eachKept visits the tasks and their elements, a page at a time. It leaves out those that are about to
// expire, whose copies may have gone first, and the tasks that do not match, with their elements.
func (s *Service) eachKept(ctx context.Context, match func(*wire.Task) bool, visit func([]*wire.Task) error) error {
	retention, err := service.Ask[tasks.RetentionView](ctx, s.env, tasks.GetRetention{})
	if err != nil {
		return err
	}
	last := history.LastRunsOf(retention.Schedules)
	needed, _ := retention.Records.Needed()
	for query := (ledger.Query{Limit: pageSize}); ; {
		page, err := service.Ask[tasks.ListView](ctx, s.env, tasks.List{Query: query})
		if err != nil {
			return err
		}
		if page.Incomplete {
			return core.Faultf(core.CodeBusy, "this node has not got all records of tasks yet").WithHint("try again, or on another member")
		}
		soon := time.Now().Add(2 * answerLimit).UnixNano()
		kept := slices.DeleteFunc(page.Tasks, func(t *wire.Task) bool {
			expires := ledger.Expires(t)
			stays := last.Outlasts(core.TaskID(t.Id), expires) || needed[ledger.OriginalOf(t)]
			return ledger.IsFinal(t.Status) && expires < soon && !stays
		})
		kept = slices.DeleteFunc(kept, func(t *wire.Task) bool { return !match(t) })
		if err := visit(kept); err != nil {
			return err
		}
		for _, t := range kept {
			if err := s.eachElement(ctx, t, visit); err != nil {
				return err
			}
		}
		if !page.More {
			return nil
		}
		query.After = page.Next
	}
}

func (s *Service) eachElement(ctx context.Context, t *wire.Task, visit func([]*wire.Task) error) error {
	for after := 0; after < int(t.Elements) && !t.Held; after += pageSize {
		page, err := service.Ask[tasks.ListView](ctx, s.env, tasks.ListElements{Task: core.TaskID(t.Id), After: after, Limit: pageSize})
		if errors.Is(err, core.CodeError(core.CodeUnheard)) {
			return nil // it has just been deleted
		}
		if err != nil {
			return err
		}
		if err := visit(page.Tasks); err != nil {
			return err
		}
	}
	return nil
}

// each visits the tasks whose results should be on the members and that match, with their census. It
// returns how long it has spent reading records.
func (s *survey) each(ctx context.Context, match func(*wire.Task) bool, visit func(*wire.Task, copies.Census)) (reading time.Duration, err error) {
	began := time.Now()
	var asking time.Duration
	err = s.eachRecord(ctx, anyTask, func(page []*wire.Task) error {
		page = slices.DeleteFunc(page, func(t *wire.Task) bool { return !ledger.OwesCopies(t) || !match(t) })
		asked := time.Now()
		found, err := s.census(ctx, page)
		asking += time.Since(asked)
		if err != nil {
			return err
		}
		for i, c := range found {
			visit(page[i], c)
		}
		return nil
	})
	return time.Since(began) - asking, err
}
