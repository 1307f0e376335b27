package recovery

import (
	"fmt"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/text/cron"
	"hb/core/wire"
)

// Review lists what a new epoch does with the work and the join tokens in a ledger.
type Review struct {
	// Unknown are --once tasks that may have run. They are not started.
	Unknown []*wire.Task
	// Dependent are tasks that are cancelled because they wait for one of these to succeed.
	Dependent []*wire.Task
	// Run are the other open tasks. They run, perhaps for the second time.
	Run []*wire.Task
	// CatchUp are schedules that make up for times since the ledger's last entry, and Skip
	// those that would, but have --once.
	CatchUp, Skip []string
	// Revocation is nil if the join tokens stay as they are, or the cluster has no credentials.
	Revocation *Revocation
}

// review returns the review of a ledger; complete says that its log lacks nothing.
func review(s *ledger.State, now time.Time, complete bool) Review {
	var r Review
	ends := map[core.TaskID]bool{}
	if !complete {
		r.Unknown = s.MayHaveRun(now.UnixNano())
		r.Revocation = revocationOf(s, now)
	}
	for _, t := range r.Unknown {
		ends[core.TaskID(t.Id)] = true
	}
	for _, t := range s.OpenTasks() {
		if ends[core.TaskID(t.Id)] || t.Status == ledger.Cancelling {
			continue
		}
		for _, before := range t.Spec.After {
			ends[core.TaskID(t.Id)] = ends[core.TaskID(t.Id)] || ends[core.TaskID(before)]
		}
		if ends[core.TaskID(t.Id)] {
			r.Dependent = append(r.Dependent, t)
		} else {
			r.Run = append(r.Run, t)
		}
	}
	for _, sc := range s.Schedules() {
		switch {
		case !missed(sc, now):
		case s.FiresOnce(sc) && !complete:
			r.Skip = append(r.Skip, sc.Name)
		default:
			r.CatchUp = append(r.CatchUp, sc.Name)
		}
	}
	return r
}

// missed reports whether a schedule has a time before now that it would make up for.
func missed(sc *wire.Schedule, now time.Time) bool {
	if sc.Cron == "" || sc.Paused {
		return false
	}
	line, err := cron.Parse(sc.Cron, sc.Zone, cron.Reading(sc.Reading))
	if err != nil {
		return false
	}
	since := sc.LastNanos
	if sc.CatchUp == ledger.CatchUpSkip {
		since = max(since, now.Add(-time.Minute).UnixNano())
	} else if sc.WithinNanos > 0 {
		since = max(since, now.UnixNano()-sc.WithinNanos)
	}
	next, ever := line.Upcoming(sc.LastNanos, since)
	return ever && next <= now.UnixNano()
}

// Words explains the review, a paragraph for each of its lists that is not empty, and
// one about locks.
func (r Review) Words() (words []string) {
	add := func(what string, names []string) {
		if len(names) > 0 {
			words = append(words, what+": "+shortList(names)+".")
		}
	}
	add("Tasks that will run, again if they have run meanwhile", taskNames(r.Run))
	add("Tasks with --once that may have run meanwhile, and end as unknown (hb task retry ID runs one again)", taskNames(r.Unknown))
	add("Tasks that are cancelled because they wait for those", taskNames(r.Dependent))
	add("Schedules that catch up on missed times, again if they have run meanwhile", r.CatchUp)
	add("Schedules with --once that skip the missed times, since they may have run meanwhile", r.Skip)
	words = append(words, r.Revocation.words()...)
	return append(words, fmt.Sprintf("Locks: for its first %v the cluster grants no lock, and starts no task with --exclusive or --at-most, "+
		"because earlier holders may still be at work.", core.Lease+core.LeaseGrace))
}

// shortList joins the first names, and counts the others.
func shortList(names []string) string {
	const most = 20
	if len(names) > most {
		names = append(names[:most:most], fmt.Sprintf("and %d more", len(names)-most))
	}
	return strings.Join(names, ", ")
}

func taskNames(tasks []*wire.Task) (names []string) {
	for _, t := range tasks {
		names = append(names, fmt.Sprintf("%s (%s)", ledger.Name(t), t.Spec.Name))
	}
	return names
}
