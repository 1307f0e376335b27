package handover

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/daemon/taskfiles"
	"hb/core/files/copies"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// A survey asks machines which results they have. One that fails is not asked again.
type survey struct {
	*Service
	limit     time.Duration
	question  question
	contended atomic.Bool // a member has answered with errEvicting

	lock    sync.Mutex
	silent  map[core.NodeID]bool
	origins map[core.NodeID]taskfiles.Peer // the other machines that have said that they have an original
}

func (s *Service) newSurvey(limit time.Duration) *survey {
	return &survey{Service: s, limit: limit, silent: map[core.NodeID]bool{}, origins: map[core.NodeID]taskfiles.Peer{}}
}

// ask asks a machine about the fences at some indexes, and calls note for each under the lock.
func (s *survey) ask(ctx context.Context, machine taskfiles.Peer, fences []uint64, indexes []int, note func(i int, has, answered bool)) {
	s.lock.Lock()
	silent := s.silent[machine.ID]
	s.lock.Unlock()
	var has []bool
	if !silent {
		asked := make([]uint64, len(indexes))
		for n, i := range indexes {
			asked[n] = fences[i]
		}
		var err error
		has, err = s.askHas(ctx, machine, s.question, asked, s.limit)
		if errors.Is(err, errEvicting) {
			s.contended.Store(true)
		}
		silent = err != nil
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	s.silent[machine.ID] = silent
	for n, i := range indexes {
		note(i, !silent && has[n], !silent)
	}
}

// members returns the holders of some results, and how many members are silent. In a large cluster it
// stops asking about a result when it has found enough copies.
func (s *survey) members(ctx context.Context, fences []uint64) ([]copies.Census, error) {
	if len(fences) == 0 {
		return nil, nil
	}
	roster, err := s.files.Roster(ctx)
	if err != nil {
		return nil, err
	}
	found, open := make([]copies.Census, len(fences)), make([]int, len(fences))
	for i, f := range fences {
		open[i], found[i].Silent = i, roster.Down
		if s.has(core.Fence(f)) {
			found[i].Holders = []core.NodeID{roster.Self}
		}
	}
	for wave := range slices.Chunk(taskfiles.Rank(fences[0], roster.Others), fanOut) {
		inParallel(wave, func(member taskfiles.Peer) {
			s.ask(ctx, member, fences, open, func(i int, has, answered bool) {
				if has {
					found[i].Holders = append(found[i].Holders, member.ID)
				} else if !answered {
					found[i].Silent++
				}
			})
		})
		open = slices.DeleteFunc(open, func(i int) bool { return len(found[i].Holders) >= roster.Copies })
	}
	return found, ctx.Err()
}

// census returns where the results of some tasks are. Each must have an attempt.
func (s *survey) census(ctx context.Context, ended []*wire.Task) ([]copies.Census, error) {
	fences := make([]uint64, len(ended))
	for i, t := range ended {
		fences[i] = lastAttempt(t).Fence
	}
	found, err := s.members(ctx, fences)
	if err != nil {
		return nil, err
	}
	uncopied := map[core.NodeID][]int{}
	for i, t := range ended {
		c := &found[i]
		c.Origin, c.HandedOver = core.NodeID(lastAttempt(t).Node), t.Result.GetCopies() > 0
		if c.Fate() != copies.Copied {
			uncopied[c.Origin] = append(uncopied[c.Origin], i)
		}
	}
	if len(uncopied) == 0 {
		return found, nil
	}
	view, err := ask[status.MembersView](ctx, s.Service, status.GetMembers{Of: slices.Collect(maps.Keys(uncopied))})
	var up []taskfiles.Peer
	for _, m := range view.Members {
		for _, i := range uncopied[m.ID] {
			found[i].OriginMayHave = m.Status != core.Left && !m.Self
		}
		if m.Status == core.Alive && !m.Self {
			up = append(up, taskfiles.PeerOf(m))
		}
	}
	inParallel(up, func(origin taskfiles.Peer) {
		s.ask(ctx, origin, fences, uncopied[origin.ID], func(i int, has, answered bool) {
			found[i].OriginMayHave = has || !answered
			if has {
				s.origins[origin.ID] = origin
			}
		})
	})
	return found, cmp.Or(err, ctx.Err())
}

// NewCensus implements control.Results.
func (s *Service) NewCensus() control.Census { return s.newSurvey(quickLimit).census }

func lastAttempt(t *wire.Task) *wire.Attempt { return t.Attempts[len(t.Attempts)-1] }

// pageSize is how many records are read at a time.
const pageSize = 1000

// eachRecord visits the tasks and elements that have ended and may have copies, a page at a time. It
// leaves out those that are about to expire, whose copies may have gone first.
func (s *Service) eachRecord(ctx context.Context, visit func([]*wire.Task) error) error {
	visitEnded := func(page []*wire.Task) error {
		return visit(slices.DeleteFunc(slices.Clone(page), func(t *wire.Task) bool {
			return !ledger.IsFinal(t.Status) || len(t.Attempts) == 0 || !ledger.MayHaveCopies(t, lastAttempt(t))
		}))
	}
	for query := (ledger.Query{Limit: pageSize}); ; {
		page, err := ask[tasks.ListView](ctx, s, tasks.List{Query: query})
		if err != nil {
			return err
		}
		if page.Incomplete {
			return core.Faultf(core.CodeBusy, "this node has not got all records of tasks yet").WithHint("try again, or on another member")
		}
		soon := time.Now().Add(2 * answerLimit).UnixNano()
		kept := slices.DeleteFunc(page.Tasks, func(t *wire.Task) bool { return ledger.IsFinal(t.Status) && ledger.Expires(t) < soon })
		if err := visitEnded(kept); err != nil {
			return err
		}
		for _, t := range kept {
			if err := s.eachElement(ctx, t, visitEnded); err != nil {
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
		page, err := ask[tasks.ListView](ctx, s, tasks.ListElements{Task: core.TaskID(t.Id), After: after, Limit: pageSize})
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
	err = s.eachRecord(ctx, func(page []*wire.Task) error {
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
