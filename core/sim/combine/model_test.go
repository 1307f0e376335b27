package combine

import (
	"slices"
	"strings"

	"hb/core/wire"
)

// A model states what the manual promises about runs and alerts. It sees only accepted commands and
// the records of tasks, and calls no function of the ledger. All its alert schedules watch all jobs.
type model struct {
	overlap  map[string]string     // of the schedules that exist
	pausedAt map[string]int64      // of those that are paused
	records  map[string]*wire.Task // the latest of each task and element
	open     map[string][]string   // the IDs of each schedule's open runs, oldest first
	byHand   map[string]bool       // by ID

	facts      map[fact]*message
	failing    map[modelJob]bool              // or overdue
	lastFailed map[modelJob]map[uint64]uint64 // by machine, the order of the newest run that has failed, until a success
	toldEarly  map[string]bool                // by ID, the parts and runs whose failure was reported before the run ended
	jobOf      map[string]modelJob            // by the subject of an event
	made       []*wire.Task                   // the present command's alerts that are not explained yet
	seen       map[string]int                 // how often each rule had something to check
}

func newModel(seen map[string]int) *model {
	return &model{
		overlap: map[string]string{}, pausedAt: map[string]int64{}, records: map[string]*wire.Task{}, open: map[string][]string{},
		byHand: map[string]bool{}, facts: map[fact]*message{}, jobOf: map[string]modelJob{}, failing: map[modelJob]bool{}, seen: seen,
		lastFailed: map[modelJob]map[uint64]uint64{}, toldEarly: map[string]bool{},
	}
}

func variable(t *wire.Task, name string) string {
	for _, kv := range t.Spec.Env {
		if value, ok := strings.CutPrefix(kv, name+"="); ok {
			return value
		}
	}
	return ""
}

// refused checks a command that the ledger has refused.
func (m *model) refused(now int64, c *wire.Command) {
	name := c.GetFire().GetName()
	if len(c.GetFire().GetTask()) == 0 || m.overlap[name] == "" {
		return
	}
	if !slices.ContainsFunc(m.open[name], func(id string) bool { return !m.isDelayed(now, id) }) {
		failf("a run of %s by hand was refused, although its other runs only wait for a delay", name)
	}
}

// isDelayed reports whether a run without elements waits for its delay.
func (m *model) isDelayed(now int64, id string) bool {
	return m.records[id].Status == "queued" && m.records[id].NotBeforeNanos > now
}

// accepted checks a command that has changed some records.
func (m *model) accepted(now int64, c *wire.Command, changed []*wire.Task) {
	if a := c.GetAssign(); a != nil {
		m.checkStart(m.records[string(a.Task)])
	}
	m.byHand[string(c.GetFire().GetTask())] = true
	ended, alerts := m.update(changed)
	m.made = alerts
	switch pause := c.GetPauseSchedule(); {
	case c.GetSetSchedule() != nil:
		m.overlap[c.GetSetSchedule().Schedule.Name] = c.GetSetSchedule().Schedule.Overlap
	case c.GetFire().GetOverdue():
		m.overdue(c.GetFire().Name)
	case c.GetRelease().GetOutages():
		m.review(now)
	case c.GetDropSchedule() != nil:
		m.remove(now, c.GetDropSchedule().Name)
	case pause != nil && !pause.On:
		delete(m.pausedAt, pause.Name)
	case pause != nil && m.pausedAt[pause.Name] == 0:
		m.pausedAt[pause.Name] = now
	}
	for _, t := range ended {
		m.end(now, t)
	}
	for _, t := range m.made {
		m.repeated(now, t)
	}
}

// update stores records, and returns the tasks that have ended and the alerts that are new.
func (m *model) update(changed []*wire.Task) (ended, alerts []*wire.Task) {
	for _, t := range changed {
		id, old := string(t.Id), m.records[string(t.Id)]
		if old.GetFinal() != 0 {
			continue
		}
		m.records[id] = t
		if t.N > 0 {
			continue
		}
		if old == nil {
			m.open[t.Schedule] = append(m.open[t.Schedule], id)
		}
		if old == nil && isAlert(t) {
			alerts = append(alerts, t)
		}
		if t.Final != 0 {
			m.open[t.Schedule] = slices.DeleteFunc(m.open[t.Schedule], func(other string) bool { return other == id })
			ended = append(ended, t)
		}
	}
	return ended, alerts
}

// checkStart checks the order of queued runs, and that no delayed one starts in a pause.
func (m *model) checkStart(t *wire.Task) {
	run := t
	if t.N > 0 {
		run = m.records[string(t.Parent)]
	}
	byHand, open := m.byHand[string(run.Id)], m.open[run.Schedule]
	if m.overlap[run.Schedule] == "queue" && len(open) > 1 && !byHand {
		m.seen["order"]++
		if open[0] != string(run.Id) {
			failf("a run of %s starts before an earlier one has ended", run.Schedule)
		}
	}
	since := m.pausedAt[run.Schedule]
	exempt := byHand && run.SubmittedNanos > since
	if since != 0 && t.NotBeforeNanos > since && !exempt {
		failf("a delayed run of %s starts in a pause", run.Schedule)
	}
}

func (m *model) remove(now int64, name string) {
	if slices.ContainsFunc(m.open[name], func(id string) bool { return m.isDelayed(now, id) }) {
		failf("a delayed run of %s outlasts its schedule", name)
	}
	delete(m.overlap, name)
	delete(m.pausedAt, name)
	m.closeJob(modelJob{schedule: name})
}
