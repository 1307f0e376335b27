package main

// retentionBugs break what hb promises about the results of tasks.
var retentionBugs = []bug{
	{mutant{"a result expires early", []change{{
		"core/consensus/history/outputs.go",
		"		o.expires = by.expires\n",
		"		o.expires = by.expires - int64(grace)\n",
	}}}, "core/consensus/history.TestRecordAndOutputExpireTogether"},
	{mutant{"a result of a small job gives way", []change{{
		"core/consensus/history/outputs.go",
		"sizes[o.job] <= share || o.pinned",
		"share < 0 || o.pinned",
	}}}, "core/consensus/history.TestTheLargestJobGivesWayFirst"},
	{mutant{"power cut: a second restart clears the doubt", []change{{
		"core/tasks/synced/marks.go",
		"	return exists(dir + unsyncedMark)\n",
		"	return false\n",
	}}}, "core/tasks/synced.TestWhatWasNotSyncedBeforeAPowerCutStaysDoubtful"},
	{mutant{"power cut: an orderly stop marks nothing", []change{{
		"core/tasks/synced/marker.go",
		"state != sameMount {\n		return nil // nothing",
		"state == sameMount {\n		return nil // nothing",
	}}}, "core/tasks/synced.TestAnOrderlyStopMarksEverything"},
	{mutant{"power cut: doubtful files are handed over", []change{{
		"core/daemon/handover/pack.go",
		"len(p.Paths) > 0 && synced.",
		"len(p.Paths) < 0 && synced.",
	}, { // packing checks once more
		"core/daemon/taskfiles/results.go",
		"!q.Damaged && synced.",
		"q.Damaged && synced.",
	}}}, "core/daemon/handover.TestFilesThatAPowerFailureHasDamagedAreNotHandedOver"},
	{mutant{"a key is forgotten with its record", []change{{
		"core/consensus/ledger/retention.go",
		"		a.keys.add(heldKey(s.features, p, keyUntil(p)))\n",
		"		_ = heldKey(s.features, p, keyUntil(p))\n",
	}}}, "core/consensus/ledger.TestAKeyOutlastsTheMoveOfItsTaskAndEndsInTime"},
}
