package combine

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hb/core/wire"
)

// The first two schedules wait for failing:NAME, and the others for overdue:NAME and recovered:NAME.
const (
	firstAlert  = "mail"
	secondAlert = "page"
	lateAlert   = "late"
	allClear    = "clear"
)

type modelJob struct{ schedule, task string }

// A fact is something true that an alert schedule has to tell.
type fact struct {
	alert   string
	job     modelJob
	machine uint64 // 0 without --all
}

// A message is the state of the telling of a fact.
type message struct {
	node     string
	task     string // the ID of the try that is open or has succeeded
	failedAt int64
}

func isAlert(t *wire.Task) bool {
	return slices.Contains([]string{firstAlert, secondAlert, lateAlert, allClear}, t.Schedule)
}

// refute forgets what some alert schedules had to tell about a job.
func (m *model) refute(job modelJob, alerts ...string) {
	maps.DeleteFunc(m.facts, func(f fact, _ *message) bool { return f.job == job && slices.Contains(alerts, f.alert) })
}

// closeJob forgets all about a job.
func (m *model) closeJob(job modelJob) {
	delete(m.failing, job)
	delete(m.lastFailed, job)
	m.refute(job, firstAlert, secondAlert, lateAlert, allClear)
}

// overdue expects the alert about a schedule that has become overdue.
func (m *model) overdue(name string) {
	job := modelJob{schedule: name}
	m.failing[job] = true
	m.refute(job, allClear)
	m.announce(lateAlert, job)
}

// announce expects an alert about a job as a whole.
func (m *model) announce(alert string, job modelJob) {
	m.facts[fact{alert: alert, job: job}] = &message{}
	m.expect(alert, job)
}

// expect takes an alert about a job out of those that the present command has made.
func (m *model) expect(alert string, job modelJob) {
	at := slices.IndexFunc(m.made, func(t *wire.Task) bool {
		return t.Schedule == alert && variable(t, "HB_EVENT_NAME") == job.schedule+job.task
	})
	if at < 0 {
		failf("%s has not fired for %+v", alert, job)
	}
	m.seen[alert]++
	m.jobOf[variable(m.made[at], "HB_EVENT_SUBJECT")] = job
	m.try(m.made[at], job)
	m.made = slices.Delete(m.made, at, at+1)
}

// try checks that a new alert tells all untold facts about its job. It returns when one of them last failed.
func (m *model) try(t *wire.Task, job modelJob) (failedAt int64) {
	var names []string
	for f, msg := range m.facts { // in any order
		if f.alert == t.Schedule && f.job == job && msg.task == "" {
			msg.task = string(t.Id)
			names = append(names, msg.node)
			failedAt = max(failedAt, msg.failedAt)
		}
	}
	if len(names) == 0 {
		failf("%s has fired for %+v, but that was told or is no longer true", t.Schedule, job)
	}
	slices.Sort(names)
	if got, want := variable(t, "HB_EVENT_NODES"), strings.Join(names, ","); got != want {
		failf("the alert for %+v names the machines %q, want %q", job, got, want)
	}
	return failedAt
}

// repeated checks an alert that no news has caused.
func (m *model) repeated(now int64, t *wire.Task) {
	m.seen["repeated "+t.Schedule]++
	failedAt := m.try(t, m.jobOf[variable(t, "HB_EVENT_SUBJECT")])
	if pause := time.Duration(now - failedAt); pause < 5*time.Second {
		failf("%s was repeated after only %v", t.Schedule, pause)
	}
}

// checkAllTold checks that each fact has an alert that has succeeded.
func (m *model) checkAllTold() {
	for name := range m.overlap { // in any order
		for _, id := range m.open[name] {
			if len(m.untoldFailures(m.records[id])) > 0 {
				failf("a failed part of an open run of %s was never told", name)
			}
		}
	}
	for f, msg := range m.facts { // in any order
		if m.records[msg.task].GetStatus() != "succeeded" {
			failf("%+v was never told", f)
		}
	}
}

// end expects the alerts that the end of a task must raise.
func (m *model) end(now int64, t *wire.Task) {
	if isAlert(t) {
		for _, msg := range m.facts { // in any order
			if msg.task == string(t.Id) && t.Status != "succeeded" {
				msg.task = ""
				msg.failedAt = now
			}
		}
		return
	}
	job := modelJob{schedule: t.Schedule}
	if t.Schedule == "" {
		job.task = t.Spec.Name
	}
	m.overtake(t, job)
	told := m.toldEarly[string(t.Id)] && len(m.untoldFailures(t)) == 0
	fails := t.Status == "failed" && !told
	m.noteParts(t, job)
	switch {
	case t.Status == "succeeded" && len(m.lastFailed[job]) > 0:
		m.refute(job, lateAlert) // it is in time, but a newer run has failed
	case t.Status == "succeeded" && m.failing[job]:
		m.closeJob(job)
		m.announce(allClear, job)
	case fails:
		m.failing[job] = true
		m.refute(job, allClear)
	}
	m.report(t, firstAlert, job)
	m.report(t, secondAlert, job)
	if t.Schedule != "" && m.overlap[t.Schedule] == "" {
		m.closeJob(job)
	}
}

// parts returns the ended elements of a run with --all, or else the run itself.
func (m *model) parts(t *wire.Task) (parts []*wire.Task) {
	for _, part := range m.records { // in any order
		if counts := string(part.Parent) == string(t.Id) || part == t && !t.Spec.All; counts && part.Final != 0 {
			parts = append(parts, part)
		}
	}
	return parts
}

// noteParts records where a run of a schedule has newly failed and, once it has ended, where it has succeeded.
func (m *model) noteParts(t *wire.Task, job modelJob) {
	if t.Schedule == "" {
		return
	}
	if m.lastFailed[job] == nil {
		m.lastFailed[job] = map[uint64]uint64{}
	}
	orders := m.lastFailed[job]
	fails := t.Status == "failed" || t.Final == 0
	for _, part := range m.parts(t) {
		switch {
		case part.Status == "succeeded":
			if t.Final != 0 && t.Order >= orders[part.Target] {
				delete(orders, part.Target)
			}
		case fails && part.Failures > 0 && !m.toldEarly[string(part.Id)]:
			orders[part.Target] = max(orders[part.Target], t.Order)
		}
	}
}

// overtake expects the alerts about older open runs that have failed on a machine where t has succeeded.
func (m *model) overtake(t *wire.Task, job modelJob) {
	hasWorked := func(failed *wire.Task) bool {
		return slices.ContainsFunc(m.parts(t), func(part *wire.Task) bool { return part.Target == failed.Target && part.Status == "succeeded" })
	}
	for _, id := range m.open[t.Schedule] {
		if run := m.records[id]; run.Final == 0 && run.Order < t.Order && slices.ContainsFunc(m.untoldFailures(run), hasWorked) {
			m.tellEarly(run, job)
		}
	}
}

// untoldFailures returns the parts of a run that have failed, and were not reported before its end.
func (m *model) untoldFailures(run *wire.Task) (parts []*wire.Task) {
	for id, part := range m.records { // in any order
		failed := part.Final != 0 && part.Status != "succeeded" && part.Failures > 0
		if failed && string(part.Parent) == string(run.Id) && !m.toldEarly[id] {
			parts = append(parts, part)
		}
	}
	return parts
}

// review expects the alerts about open runs of which a part has failed ten seconds ago or earlier.
func (m *model) review(now int64) {
	isDue := func(part *wire.Task) bool { return time.Duration(now-part.EndedNanos) >= 10*time.Second }
	for _, name := range slices.Sorted(maps.Keys(m.open)) {
		job := modelJob{schedule: name}
		for _, id := range m.open[name] {
			if run := m.records[id]; slices.ContainsFunc(m.untoldFailures(run), isDue) {
				m.tellEarly(run, job)
			}
		}
	}
}

// tellEarly expects the alerts about the failed parts of an open run.
func (m *model) tellEarly(run *wire.Task, job modelJob) {
	m.seen["early"]++
	m.failing[job] = true
	m.noteParts(run, job)
	m.refute(job, allClear)
	m.report(run, firstAlert, job)
	m.report(run, secondAlert, job)
	for _, t := range append(m.untoldFailures(run), run) {
		m.toldEarly[string(t.Id)] = true
	}
	if m.overlap[run.Schedule] == "" {
		m.closeJob(job)
	}
}

// report expects one alert for all incidents that begin with a task.
func (m *model) report(t *wire.Task, alert string, job modelJob) {
	begun := false
	fails := t.Status == "failed" || t.Final == 0
	for _, part := range m.parts(t) {
		f := fact{alert, job, part.Target}
		switch {
		case m.toldEarly[string(part.Id)]:
		case part.Status == "succeeded":
			if t.Final != 0 && t.Order >= m.lastFailed[job][part.Target] {
				delete(m.facts, f)
			}
		case fails && part.Failures > 0 && m.facts[f] == nil:
			m.facts[f] = &message{node: fmt.Sprint("m", part.Attempts[len(part.Attempts)-1].Node)}
			begun = true
		}
	}
	if begun {
		m.expect(alert, job)
	}
}
