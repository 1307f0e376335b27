package main

// harmlessLevelBugs gives the reason for each level bug that no test can catch.
var harmlessLevelBugs = map[string]string{
	"level: ledger/departure.go mayLeaveOrphans FeaturesDeparture":       "hasDeparted makes the same comparison, so the search finds no orphan",
	"level: ledger/events.go answerEnd FeaturesTaskEvents":               "below level 5, judgeSchedule refuses the events that name a job, and noteRun records nothing",
	"level: ledger/features.go raiseTo FeaturesJobState#2":               "a raise that ends below level 6 begins below 5, where no schedule has a last end to seed from",
	"level: ledger/locktable/succession.go ExpectBack FeaturesTurnState": "below level 6, Acquire stores no service",
	"level: ledger/valuetable/set.go hasRoom FeaturesReserves":           "without reserves the total never exceeds the limit, so a value that does not grow always fits",
}
