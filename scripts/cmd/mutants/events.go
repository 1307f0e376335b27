package main

// eventBugs break what hb promises about reporting what has happened.
var eventBugs = []bug{
	{mutant{"an overdue schedule is reported again", []change{{
		"core/consensus/ledger/jobs_overdue.go",
		"!watched || IsOverdue(sc) || s.wall < at {\n",
		"!watched || s.wall < at {\n",
	}}}, "core/consensus/ledger.TestAScheduleIsOverdueOnceUntilItSucceeds"},
	{mutant{"a lost event leaves no gap", []change{{
		"core/consensus/events/journal.go",
		"	case min(old.Index, applied.index) >= index || wall == 0:",
		"	case true:",
	}}}, "core/consensus/events.TestWhatTheLogCannotTellAgainIsAGap"},
}
