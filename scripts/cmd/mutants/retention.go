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
	{mutant{"a key is forgotten with its record", []change{{
		"core/consensus/ledger/retention.go",
		"		a.keys.add(heldKey(s.features, p, keyUntil(p)))\n",
		"		_ = heldKey(s.features, p, keyUntil(p))\n",
	}}}, "core/consensus/ledger.TestAKeyOutlastsTheMoveOfItsTaskAndEndsInTime"},
}
