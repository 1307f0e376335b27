package combine

import (
	"fmt"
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

	reported map[modelIncident]string // the ID of the alert that has succeeded or is open
	failing  map[modelJob]bool
	seen     map[string]int // how often each rule had something to check
}

type modelJob struct{ schedule, task string }

type modelIncident struct {
	alert   string
	job     modelJob
	machine uint64 // 0 without --all
}

// These schedules wait for failing:NAME, and for recovered:NAME.
const (
	firstAlert  = "mail"
	secondAlert = "page"
	allClear    = "clear"
)

func newModel(seen map[string]int) *model {
	return &model{
		overlap: map[string]string{}, pausedAt: map[string]int64{}, records: map[string]*wire.Task{}, open: map[string][]string{},
		byHand: map[string]bool{}, reported: map[modelIncident]string{}, failing: map[modelJob]bool{}, seen: seen,
	}
}

func isAlert(t *wire.Task) bool {
	return slices.Contains([]string{firstAlert, secondAlert, allClear}, t.Schedule)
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
	switch pause := c.GetPauseSchedule(); {
	case c.GetSetSchedule() != nil:
		m.overlap[c.GetSetSchedule().Schedule.Name] = c.GetSetSchedule().Schedule.Overlap
	case c.GetDropSchedule() != nil:
		m.remove(now, c.GetDropSchedule().Name)
	case pause != nil && !pause.On:
		delete(m.pausedAt, pause.Name)
	case pause != nil && m.pausedAt[pause.Name] == 0:
		m.pausedAt[pause.Name] = now
	}
	for _, t := range ended {
		alerts = m.end(t, alerts)
	}
	for _, t := range alerts {
		failf("%s has fired for %s without a reason", t.Schedule, variable(t, "HB_EVENT_NAME"))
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

func (m *model) closeJob(job modelJob) {
	delete(m.failing, job)
	for incident := range m.reported { // in any order
		if incident.job == job {
			delete(m.reported, incident)
		}
	}
}

// end takes the alerts that the end of a task must raise out of a list, and returns the rest.
func (m *model) end(t *wire.Task, alerts []*wire.Task) []*wire.Task {
	if isAlert(t) {
		for incident, id := range m.reported { // in any order
			if id == string(t.Id) && t.Status != "succeeded" {
				delete(m.reported, incident)
				m.seen["failed alert"]++
			}
		}
		return alerts
	}
	job := modelJob{schedule: t.Schedule}
	if t.Schedule == "" {
		job.task = t.Spec.Name
	}
	take := func(schedule string) *wire.Task {
		at := slices.IndexFunc(alerts, func(a *wire.Task) bool {
			return a.Schedule == schedule && variable(a, "HB_EVENT_NAME") == job.schedule+job.task
		})
		if at < 0 {
			failf("%s has not fired when %+v has ended as %s", schedule, job, t.Status)
		}
		alert := alerts[at]
		alerts = slices.Delete(alerts, at, at+1)
		m.seen[schedule]++
		return alert
	}
	if t.Status == "succeeded" {
		if m.failing[job] {
			take(allClear)
		}
		m.closeJob(job)
		return alerts
	}
	m.report(t, modelIncident{alert: firstAlert, job: job}, take)
	m.report(t, modelIncident{alert: secondAlert, job: job}, take)
	m.failing[job] = m.failing[job] || t.Status == "failed"
	if t.Schedule != "" && m.overlap[t.Schedule] == "" {
		m.closeJob(job)
	}
	return alerts
}

// report expects one alert for all incidents that begin with a task that has not succeeded.
func (m *model) report(t *wire.Task, incident modelIncident, take func(schedule string) *wire.Task) {
	var begun []modelIncident
	var names []string
	for _, part := range m.records { // in any order
		counts := string(part.Parent) == string(t.Id) || part == t && !t.Spec.All
		incident.machine = part.Target
		switch {
		case !counts:
		case part.Status == "succeeded":
			delete(m.reported, incident)
		case t.Status == "failed" && part.Failures > 0 && m.reported[incident] == "":
			begun = append(begun, incident)
			names = append(names, fmt.Sprint("m", part.Attempts[len(part.Attempts)-1].Node))
		}
	}
	if len(begun) == 0 {
		return
	}
	alert := take(incident.alert)
	slices.Sort(names)
	if got, want := variable(alert, "HB_EVENT_NODES"), strings.Join(names, ","); got != want {
		failf("the alert for %+v names the machines %q, want %q", incident.job, got, want)
	}
	for _, incident := range begun {
		m.reported[incident] = string(alert.Id)
	}
}
