package handover

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/files/copies"
	"hb/core/node/status"
	"hb/core/wire"
)

// maxNamed is how many tasks an answer to a client names.
const maxNamed = 100_000

func addTask(set *api.ResultSet, name string) {
	set.Count++
	if len(set.Tasks) < maxNamed {
		set.Tasks = append(set.Tasks, name)
	}
}

// A remainder lists the results that a machine could not pass on. Why is empty if there are none.
type remainder struct {
	Fences []uint64 `json:"fences"`
	Why    string   `json:"why"`
	// Unlisted says that Fences may be incomplete. It is set only for a leaving member.
	Unlisted bool `json:"-"`
}

// unknownRemainder is the remainder of a machine whose unmarked originals could not be looked for.
func unknownRemainder(cause error) remainder {
	return remainder{Why: "not all of them are known: " + cause.Error()}
}

// release passes on the results that are only on this machine. See taskfiles.Copier.Release.
func (s *Service) release(ctx context.Context, leaving bool) (left remainder, stay func()) {
	unsearched := s.searchBeforeRelease(ctx, s.adoptUnmarked)
	left, stay = s.passOn(ctx, leaving, unsearched)
	s.files.Secure(ctx) // hb run may have left the only copy of its files here
	return left, stay
}

// passOn is the part of release that follows the search for unmarked originals. unsearched is the
// error of that search.
func (s *Service) passOn(ctx context.Context, leaving bool, unsearched error) (left remainder, stay func()) {
	released, stay, err := s.copier.Release(ctx, leaving)
	if err != nil {
		return remainder{Why: "the hand-over has not finished"}, stay
	}
	if unsearched != nil {
		return unknownRemainder(unsearched), stay
	}
	for _, key := range released.Sole {
		left.Fences = append(left.Fences, uint64(key.Fence()))
	}
	left.Why = released.Why
	return left, stay
}

func (s *Service) serveRelease(w http.ResponseWriter, r *http.Request) {
	// The answer may take hours, so its header goes first. A caller that has gone ends the context.
	_, _ = io.Copy(io.Discard, r.Body)
	response := http.NewResponseController(w)
	_ = response.SetWriteDeadline(time.Time{})
	_ = response.Flush()
	left, done := s.release(r.Context(), false)
	done()
	_ = json.NewEncoder(w).Encode(left)
}

// Release implements control.Results, for results alone.
func (s *Service) Release(ctx context.Context, q control.Release) (sole api.ResultSet, stay func(), err error) {
	stay = func() {}
	view, err := service.Ask[status.MembersView](ctx, s.env, status.GetMembers{Of: []core.NodeID{q.Machine}})
	if err != nil || len(view.Members) == 0 {
		return sole, stay, err
	}
	machine := view.Members[0]
	work, cancel := context.WithTimeout(ctx, cmp.Or(q.Limit, math.MaxInt64))
	defer cancel()
	left := remainder{Why: machine.Name + " is down"}
	var unchecked error
	if q.Leaving && !s.worker {
		left, stay = s.leave(work, q.Force)
	} else if machine.Self {
		unchecked = s.requestReminder(work)
		left, stay = s.release(work, q.Leaving)
	} else if machine.Status == core.Alive || machine.Status == core.Suspect {
		unsearched := s.remindWorker(work, machine)
		left = s.releaseOther(work, taskfiles.PeerOf(machine))
		if unsearched != nil {
			left = unknownRemainder(unsearched)
		}
	}
	switch {
	case left.Why == "":
	case s.worker:
		sole, err = s.nameOriginals()
	case len(left.Fences) > 0, left.Unlisted:
		sole, err = s.nameRemainder(ctx, machine, left, q.Leaving)
	default:
		sole, err = s.findSole(ctx, machine)
	}
	if sole.Count > 0 {
		sole.Why = left.Why
	} else {
		err = cmp.Or(err, unchecked)
	}
	return sole, stay, cmp.Or(ctx.Err(), err)
}

func (s *Service) releaseOther(ctx context.Context, machine taskfiles.Peer) (left remainder) {
	if err := s.post(ctx, machine, "/release", releasePatience, nil, &left); err != nil {
		return remainder{Why: err.Error()}
	}
	left.Why = shortText(strings.Map(printable, left.Why)) // a worker may say anything
	return left
}

func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return '?'
}

// nameOriginals returns the tasks whose results are only on this worker, which has no records.
func (s *Service) nameOriginals() (sole api.ResultSet, err error) {
	fences, _, err := s.originals.list()
	slices.Sort(fences)
	for _, f := range fences {
		name := "attempt " + f.String()
		if p := s.originals.plan(f); p != nil && len(p.Task) == len(core.TaskID{}) {
			name = core.TaskID(p.Task).String()
		}
		addTask(&sole, name)
	}
	return sole, err
}

// nameRemainder returns the tasks that need the results which a machine could not pass on.
func (s *Service) nameRemainder(ctx context.Context, machine status.MemberView, left remainder, leaving bool) (sole api.ResultSet, err error) {
	fences := left.Fences
	if left.Unlisted {
		more, err := s.soleFences(ctx, machine.ID)
		if err != nil {
			return sole, err
		}
		fences = append(fences, more...)
	}
	slices.Sort(fences)
	roster, err := s.files.Roster(ctx)
	if err != nil {
		return sole, err
	}
	members := map[core.NodeID]bool{}
	for _, m := range roster.Members {
		members[m.ID] = true
	}
	isNeeded := func(t *wire.Task, a *wire.Attempt) bool {
		switch origin := core.NodeID(a.Node); {
		case ledger.IsFinal(t.Status) && ledger.AwaitsResults(t, a):
			return mayHold(machine, t)
		case a.Pool != "" || machine.Pool != "" || a.Outcome == "":
			return false
		case origin == machine.ID:
			return leaving && isOnlyOnDisk(t, a)
		default:
			// Their member has handed them over to leave. It may still be leaving, and rely on this copy.
			return leaving || !members[origin]
		}
	}
	err = s.eachKept(ctx, anyTask, func(page []*wire.Task) error {
		for _, t := range page {
			if slices.ContainsFunc(t.Attempts, func(a *wire.Attempt) bool {
				_, listed := slices.BinarySearch(fences, a.Fence)
				return listed && isNeeded(t, a)
			}) {
				addTask(&sole, ledger.Name(t))
			}
		}
		return nil
	})
	return sole, err
}

// mayHold reports whether a machine may have the results of a task. A worker has only its own.
func mayHold(machine status.MemberView, t *wire.Task) bool {
	return machine.Pool == "" || core.NodeID(lastAttempt(t).Node) == machine.ID
}

// findSole returns the tasks whose results may be only on a machine that cannot say so itself.
func (s *Service) findSole(ctx context.Context, machine status.MemberView) (sole api.ResultSet, err error) {
	_, err = s.newSurvey(answerLimit).each(ctx, func(t *wire.Task) bool { return mayHold(machine, t) }, func(t *wire.Task, c copies.Census) {
		if c.MayBeOnlyOn(machine.ID, machine.Pool != "") {
			addTask(&sole, ledger.Name(t))
		}
	})
	return sole, err
}
