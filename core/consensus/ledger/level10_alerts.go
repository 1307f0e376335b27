package ledger

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core/wire"
)

// Below core.FeaturesAlertAccounts, a schedule for failing:NAME remembers only the names that it has
// reported. Older logs and mixed clusters need these rules. Do not change or extend them.
// Up to level 14, level14_alerts.go takes each such report over at the job's next failure.

// maxIncidents is how many failing jobs a schedule remembers. One that it has forgotten is
// reported again.
const maxIncidents = 2048

// incident identifies the job of an event by the name under which the schedule sc waits for it: that
// of its task if sc lists only that one, and otherwise that of its schedule. So a run by hand and a
// scheduled run of one name are the same job, as they are for succeeded:NAME.
func (ev jobEvent) incident(sc *wire.Schedule) uint64 {
	_, names, _ := strings.Cut(sc.Event, ":")
	name := ev.schedule
	if name == "" || !listHas(names, name) && ev.task != "" && listHas(names, ev.task) {
		name = ev.task
	}
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint64(sum[:])
}

// isReported reports whether a schedule has already fired for the incident of an event.
func isReported(sc *wire.Schedule, ev jobEvent) bool {
	return ev.Kind == JobFailing && slices.Contains(sc.Incidents, ev.incident(sc))
}

// openIncident records that a schedule has fired for an event.
func (s *State) openIncident(schedule string, ev jobEvent) {
	old, _ := s.Schedule(schedule)
	sc := proto.CloneOf(old)
	sc.Incidents = append(sc.Incidents[max(0, len(sc.Incidents)+1-maxIncidents):], ev.incident(sc))
	s.keepSchedule(sc)
}

// closeIncident ends the incident of a job that has succeeded or was removed. Schedules with --user
// ignore a tainted success, which would let them fire again.
func (s *State) closeIncident(ev jobEvent, tainted bool) {
	for i, old := range s.schedules {
		if len(old.Incidents) == 0 || separated(old.Spec, ev.spec) || tainted && Closed(old.Spec) {
			continue
		}
		s.forgetReport(i, ev)
	}
}

// forgetReport removes the job of an event from the incidents of the schedule at an index.
func (s *State) forgetReport(i int, ev jobEvent) {
	old := s.schedules[i]
	if at := slices.Index(old.Incidents, ev.incident(old)); at >= 0 {
		sc := proto.CloneOf(old)
		sc.Incidents = slices.Delete(sc.Incidents, at, at+1)
		s.schedules[i] = sc
	}
}

// withdrawOldReports handles a failed alert of the schedule at an index. If the alert is from before
// the upgrade, nobody knows its job, so all reports of that time count as not given.
func (a oldAlerts) withdrawOldReports(i int, alert *wire.Task) {
	old := a.state.schedules[i]
	isNew := slices.ContainsFunc(alert.Spec.Env, func(kv string) bool { return strings.HasPrefix(kv, EnvEventNodes+"=") })
	if !a.enabled() || a.state.keepsProblems() || isNew || !WaitsForFailing(old) || isByHand(alert) {
		return
	}
	sc := proto.CloneOf(old)
	sc.Incidents = nil
	sc.Reports = accountOf(old).Withdraw(nil) // those that were taken over have no alert
	a.state.schedules[i] = sc
}

// hasOldReport reports whether an alert with the same owner as sc has reported a failure of a named
// task before the upgrade.
func (a oldAlerts) hasOldReport(sc *wire.Schedule, t *wire.Task) bool {
	if _, shared := a.state.Schedule(t.Spec.Name); shared || !a.enabled() || t.Schedule != "" {
		return false // a schedule remembers by itself that it has failed
	}
	return slices.ContainsFunc(a.state.schedules, func(alert *wire.Schedule) bool {
		return len(alert.Incidents) > 0 && alert.Spec.By == sc.Spec.By && a.heeds(alert, t) && isReported(alert, endEvent(JobFailing, t))
	})
}
