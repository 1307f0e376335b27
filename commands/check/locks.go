package check

import (
	"context"
	"fmt"
	"slices"

	"hb/commands/doctor/judge"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// AddLocks adds a problem for each lock that is blocked, and for each required lock without a
// holder or a standby.
func (s *Result) AddLocks(ctx context.Context, cl *client.Client, required []string) {
	list, err := cl.Locks(ctx)
	if err != nil {
		if len(required) > 0 {
			s.add(faultState(err), err.Error())
		}
		return
	}
	for i := range list.Locks {
		if list.Locks[i].Holder() == nil {
			s.add(Critical, render.ReservedLock(&list.Locks[i]))
		}
	}
	for _, name := range required {
		l := list.Find(name)
		switch holder := l.Holder(); {
		case l == nil:
			s.add(Critical, "nobody holds the lock "+name)
		case holder == nil:
		case !slices.ContainsFunc(l.Sessions, func(x api.LockSession) bool {
			return !x.Held && x.Node != holder.Node && (x.Ready == nil || *x.Ready)
		}):
			s.add(Warning, fmt.Sprintf("the lock %s is held on %s, but no standby is ready", name, holder.Node))
		}
	}
}

// stoppedRuns reports the members that a rolling run has left drained.
func stoppedRuns(members []api.Member) (found []judge.Finding) {
	for _, m := range members {
		if m.StoppedRun != "" {
			found = append(found, judge.Finding{
				ID: "stopped " + m.ID, Severity: judge.Warn, What: fmt.Sprintf("the rolling run %s has stopped at %s (hb resume %[2]s)", m.StoppedRun, m.Name),
				Remedy: []string{"hb task show " + m.StoppedRun + " says why"},
			})
		}
	}
	return found
}

// add adds a problem to a finished result.
func (s *Result) add(level State, what string) {
	worst := max(State(s.Code), level)
	s.Status, s.Code, s.Summary = worst.String(), int(worst), what+"; "+s.Summary
	s.Problems = slices.Insert(s.Problems, 0, problem{level.String(), what})
}
