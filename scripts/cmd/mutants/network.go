package main

// networkMutants break what hb promises on half-broken networks.
var networkMutants = []mutant{
	{"no relay is tried", []change{{
		"core/links/route/path.go",
		"(alive || p.rounds > 0)",
		"(alive && p.rounds < 0)",
	}}},
	{"timeouts ignore the round trip", []change{{
		"core/node/commit/read.go",
		"Add(readRetry+2*p.view.RoundTrip())",
		"Add(readRetry)",
	}, {
		"core/node/commit/read.go",
		"r.first <= ticket && ticket <= r.ticket",
		"ticket == r.ticket",
	}}},
	{"a broken link is kept secret", []change{{
		"core/node/fitness/health.go",
		"len(report.Links) > 0 || impaired || ",
		"impaired || ",
	}}},
	{"a task waits for a member that does not start it", []change{{
		"core/tasks/dispatch/grants/start.go",
		"\tif !open || waited < StartLimit {\n",
		"\tif !open || waited < 100*StartLimit {\n",
	}}},
	{"a task moves as unstarted without its member's refusal", []change{{
		"core/tasks/dispatch/grants/start.go",
		"Reason: why, Abandoned: true",
		"Reason: why, Unstarted: true",
	}}},
}

// probeBugs show only in what hb probe prints.
var probeBugs = []bug{
	{mutant{"a probe puts loss in the wrong direction", []change{{
		"core/links/linkprobe/link.go",
		"	if r.Back.Sent == 0 { // the train",
		"	if r.Out, r.Back = r.Back, r.Out; r.Back.Sent == 0 { // the train",
	}}}, "TestAMeshShowsWhichDirectionIsCutWhoeverAsks"},
}
