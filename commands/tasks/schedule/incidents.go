package schedule

import (
	"fmt"
	"slices"
	"strings"

	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/text/hostlist"
)

// This file names the open problems about which no alert will come.

// watches reports whether a schedule waits for one of some kinds of events of a job.
func watches(alert, job *api.Schedule, kinds ...string) bool {
	if alert.Event == nil || alert.Name == job.Name {
		return false
	}
	kind, _, _ := strings.Cut(*alert.Event, ":")
	names := []string{ledger.AnyJob, job.Name, job.Spec.Name}
	named := slices.ContainsFunc(awaitedNames(*alert.Event), func(name string) bool { return slices.Contains(names, name) })
	return named && slices.Contains(kinds, kind) && alert.Foreign == job.Foreign
}

// tellOpenProblems names the jobs that were failing or overdue before an alert for them was set.
func (c *Command) tellOpenProblems(alert *api.Schedule) {
	if c.Quiet || alert.Event == nil {
		return
	}
	list, err := ask(c, c.Client.Schedules)
	if err != nil {
		return // the alert itself is set
	}
	var failing, overdue []string
	for i := range list.Schedules {
		job := &list.Schedules[i]
		if job.Failing && watches(alert, job, ledger.JobFailing, ledger.EndFailed) {
			failing = append(failing, job.Name)
		}
		if job.Overdue && watches(alert, job, ledger.JobOverdue) {
			overdue = append(overdue, job.Name)
		}
	}
	const hint = "hb status lists the open problems"
	if len(failing) > 0 {
		c.Warn(fmt.Sprintf("%s reports only failures from now on; already failing: %s", alert.Name, hostlist.Some(failing)), hint)
	}
	if len(overdue) > 0 {
		c.Warn(fmt.Sprintf("%s reports only jobs that become overdue from now on; already overdue: %s", alert.Name, hostlist.Some(overdue)), hint)
	}
}

// tellNoRecovery says that the incident of a removed schedule ends without a message, if an alert has watched it.
func (c *Command) tellNoRecovery(job *api.Schedule) {
	if !job.Failing && !job.Overdue {
		return
	}
	list, err := ask(c, c.Client.Schedules)
	if err != nil {
		return // the schedule is removed all the same
	}
	reports := func(alert api.Schedule) bool {
		return watches(&alert, job, ledger.JobFailing, ledger.JobOverdue, ledger.JobRecovered)
	}
	if slices.ContainsFunc(list.Schedules, reports) {
		c.Notef("hb: %s was failing or overdue; it is removed, so no alert will say that it has recovered", job.Name)
	}
}
