package main

// scheduleModel is the test that compares runs and alerts with a model.
const scheduleModel = "core/sim/combine.TestSchedulesFollowTheModel"

// scheduleBugs lose or repeat an alert, or mishandle a run that waits for a delay.
var scheduleBugs = []bug{
	{mutant{"schedule: a failed alert counts as given", []change{{
		"core/consensus/incident/incident.go",
		"return r.Alert == failed })",
		"return r.Alert == failed+1 })",
	}}}, scheduleModel},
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
