package main

// scheduleModel is the test that compares runs and alerts with a model.
const scheduleModel = "core/sim/combine.TestSchedulesFollowTheModel"

// scheduleBugs lose or repeat an alert, or mishandle a run that waits for a delay.
var scheduleBugs = []bug{
	{mutant{"schedule: a failed alert counts as given", []change{{
		"core/consensus/incident/outbox.go",
		"case result == Settled ||",
		"case result != FailedOnce ||",
	}}}, scheduleModel},
	{mutant{"schedule: a failed alert from before the upgrade counts as given", []change{{
		"core/consensus/incident/incident.go",
		"return r.Alert == failed })",
		"return r.Alert == failed+1 })",
	}}}, "core/consensus/ledger.TestAMissedRunRepeatsAnAlertThatFailedAtLevel11"},
	{mutant{"schedule: a false alert is repeated", []change{{
		"core/consensus/incident/outbox.go",
		"{ return other == job }",
		"{ return other == job+1 }",
	}}}, scheduleModel},
	{mutant{"schedule: each failure of a job repeats its alert", []change{{
		"core/consensus/incident/outbox.go",
		"return len(named) > 0 &&",
		"return named == nil &&",
	}}}, scheduleModel},
	{mutant{"schedule: a drain counts as a recovery", []change{{
		"core/consensus/ledger/level14_jobs.go",
		"return fails && !a.state.isGone",
		"return fails && a.state.isGone",
	}}}, "core/consensus/ledger.TestTheLevelsOfAlerts"},
	{mutant{"schedule: a replaced command is retried", []change{{
		"core/consensus/ledger/runs_stale.go",
		"return run.Order <= sc.Order &&",
		"return run.Order >= sc.Order &&",
	}}}, "core/consensus/ledger.TestTheLevelsOfStaleRetries"},
	{mutant{"schedule: a pinned run is given up", []change{{
		"core/tasks/dispatch/grants/down.go",
		"pinnedOpenFor = core.ExecOpenFor",
		"pinnedOpenFor = ReturnGrace",
	}}}, "core/sim/combine.TestPinnedJobsFollowTheModel"},
	{mutant{"schedule: a restart drops a run", []change{{
		"core/consensus/ledger/restarts.go",
		"&& !spec.SkipDown",
		"&& spec.SkipDown",
	}}}, "core/sim/combine.TestPinnedJobsFollowTheModel"},
	{mutant{"schedule: a full disk goes unreported", []change{{
		"core/tasks/timetable/outages.go",
		">= ledger.UnfitAfter",
		">= 60*ledger.UnfitAfter",
	}}}, "core/sim/combine.TestPinnedJobsFollowTheModel"},
	{mutant{"schedule: a second machine fails unreported", []change{{
		"core/consensus/incident/incident.go",
		"{ return reported[machine] }",
		"{ return len(reported) > 0 }",
	}}}, scheduleModel},
	{mutant{"schedule: jobs of one program share an incident", []change{{
		"core/consensus/incident/incident.go",
		`	if schedule != "" {`,
		`	if taskName == "" {`,
	}}}, scheduleModel},
	{mutant{"schedule: a queued run overtakes a retry", []change{{
		"core/consensus/ledger/overlap.go",
		"runs.enabled() {",
		"runs.enabled() && isSplitRun(e.task) {",
	}}}, scheduleModel},
	{mutant{"schedule: a delayed run starts in a pause", []change{{
		"core/consensus/ledger/runs.go",
		"	return t.NotBeforeNanos > since && !exempt\n",
		"	return t.NotBeforeNanos < 0 && !exempt\n",
	}}}, scheduleModel},
	{mutant{"schedule: a delayed run blocks one by hand", []change{{
		"core/consensus/ledger/runs.go",
		"	if sc.Overlap != OverlapSkip {\n",
		"	if sc != nil {\n",
	}}}, scheduleModel},
}
