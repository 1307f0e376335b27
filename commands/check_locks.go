package commands

import (
	"fmt"
	"slices"
	"time"

	"hb/core/api"
)

// locksWithin is how long hb check waits for the list of locks, after the node has
// answered everything else.
const locksWithin = 2 * time.Second

// checkLocks adds the problems of locks: of all that are blocked, and of those that
// --lock names.
func (c *call) checkLocks(s *checkup) error {
	ctx, cl, done, err := c.askingWithin(locksWithin)
	if err != nil {
		return err
	}
	defer done()
	list, err := cl.Locks(ctx)
	if err != nil {
		if c.IsSet("lock") {
			s.add(faultState(err), err.Error())
		}
		return nil
	}
	for i := range list.Locks {
		if holderOf(&list.Locks[i]) == nil {
			s.add(critical, reservedText(&list.Locks[i]))
		}
	}
	for _, name := range c.StringSlice("lock") {
		l := findLock(list.Locks, name)
		switch holder := holderOf(l); {
		case l == nil:
			s.add(critical, "nobody holds the lock "+name)
		case holder == nil:
		case !slices.ContainsFunc(l.Sessions, func(x api.LockSession) bool {
			return !x.Held && x.Node != holder.Node && (x.Ready == nil || *x.Ready)
		}):
			s.add(warning, fmt.Sprintf("the lock %s is held on %s, but no standby is ready", name, holder.Node))
		}
	}
	return nil
}

// addStoppedRuns warns of the members that a rolling run has left drained.
func (s *checkup) addStoppedRuns(members []api.Member) {
	for _, m := range members {
		if m.StoppedRun != "" {
			s.add(warning, fmt.Sprintf("the rolling run %s has stopped at %s (hb resume %[2]s)", m.StoppedRun, m.Name))
		}
	}
}

// add adds a problem to a finished checkup.
func (s *checkup) add(level state, what string) {
	worst := max(state(s.Code), level)
	s.Status, s.Code, s.Summary = worst.String(), int(worst), what+"; "+s.Summary
	s.Problems = slices.Insert(s.Problems, 0, problem{level.String(), what})
}
