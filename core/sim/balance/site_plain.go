package balance

import (
	"slices"
	"time"

	schedule "hb/core/machinekit/agenda"
)

// A plainQueue gives the oldest task the first machine where it fits. It knows at once what is free
// on each machine, and shares no code with the dispatcher.
type plainQueue struct {
	world  *siteWorld
	now    time.Duration
	events schedule.Agenda[time.Duration]
}

func (q *plainQueue) elapsed() time.Duration { return q.now }

func (q *plainQueue) after(d time.Duration, do func()) { q.events.Add(q.now+d, do) }

// plainTime returns when a plain queue ends the last task of a site. It reports false if some task fits nowhere.
func plainTime(s *Site) (time.Duration, bool) {
	q := &plainQueue{}
	q.world = newSiteWorld(s, q)
	for _, j := range s.jobs {
		q.after(j.at, q.fill)
	}
	for q.events.Len() > 0 {
		at, do := q.events.Take()
		q.now = at
		do()
	}
	return q.world.lastEnd, !slices.ContainsFunc(q.world.tasks, (*siteTask).isWaiting)
}

// fill places all tasks that fit somewhere.
func (q *plainQueue) fill() {
	w := q.world
	for _, t := range w.tasks {
		if !t.isWaiting() || t.job.at > q.now || w.holderOf(t.job) != nil {
			continue
		}
		fits := func(m *machineState) bool { return m.fits(t, m.usage()) && !w.hasRoomierMachine(t.job, m) }
		if i := slices.IndexFunc(w.machines, fits); i >= 0 {
			w.fetch(t, w.machines[i], func() { w.start(t, q.fill) })
		}
	}
}
