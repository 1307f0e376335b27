package main

// leaseBugs let a task or a service run without the protection of its lease or lock.
var leaseBugs = []bug{
	{mutant{"an attempt with a lease has no watchdog", []change{{
		"core/tasks/runnerd/guard.go",
		"	if a.exec.Until == 0 {\n",
		"	if true {\n",
	}}}, "core/tasks/runnerd.TestAnAttemptWithALeaseEndsWhateverHappensToTheRunner"},
	{mutant{"a holder has its turn without its standby", []change{{
		"core/tasks/rolling/services.go",
		"				why = m.standbyObjection(now, lock, other, i < returning)\n",
		"				_ = m.standbyObjection(now, lock, other, i < returning)\n",
	}}}, "core/tasks/rolling.TestAHoldersTurnWaitsForItsStandby"},
}
