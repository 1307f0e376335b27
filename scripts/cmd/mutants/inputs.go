package main

// combinations is the test that draws all options together.
const combinations = "core/sim/combine.TestAllOptionsCombine"

// inputBugs let input that hb accepts stop a node, or leave a task open for ever.
var inputBugs = []bug{
	{mutant{"backlog: the leader assigns only every three seconds", []change{{
		"core/tasks/dispatch/machine.go",
		"\tm.fill(now)\n",
		"\tif rest := 3*time.Second - now.Sub(m.fleet.Led)%(3*time.Second); rest < 2990*time.Millisecond {\n\t\tm.nextPass = now.Add(rest)\n\t\treturn\n\t}\n\tm.fill(now)\n",
	}}}, "core/sim.TestABacklogEndsWithinTheTimeOfItsWork"},
	{mutant{"input: two hooks share a position", []change{{
		"core/consensus/ledger/failure.go",
		"Cause: s.hookCause(o, t),",
		"Cause: t.Order,",
	}}}, combinations},
	{mutant{"input: a node goes on after half an entry", []change{{
		"core/node/abort.go",
		"	n.stopped = true\n	n.put(Stop{Fault: fault})\n",
		"	n.put(LogLine{Warn: true, Text: fault.Message})\n",
	}}}, "core/node.TestAPanicInTheLedgerStopsTheNodeForGoodAndNamesTheEntry"},
	{mutant{"input: a dense snapshot is refused", []change{{
		"core/wire/weigh.go",
		"	return max(leastWeight, maxWeightOfByte*min(",
		"	return max(leastWeight, weightOfByte*min(",
	}}}, combinations},
	{mutant{"input: elements take the IDs of other tasks", []change{{
		"core/consensus/ledger/ids.go",
		"	if s.features < core.FeaturesOwnIDs {\n",
		"	if s.features <= core.FeaturesNow {\n",
	}}}, combinations},
	{mutant{"input: a hidden task is dropped from the index", []change{{
		"core/consensus/ledger/duplicates.go",
		"		x.hidden[id] = append(x.hidden[id], other)\n",
		"",
	}}}, combinations},
	{mutant{"input: long events have no limit", []change{{
		"core/consensus/ledger/eventlist.go",
		"	if total <= maxLongEvents {\n",
		"	if total > 0 {\n",
	}}}, combinations},
	{mutant{"input: the leader asks for the turn of a run that has ended", []change{{
		"core/consensus/ledger/turns.go",
		"	if !inTurns(t) || IsFinal(t.Status) {\n",
		"	if !inTurns(t) {\n",
	}, {
		"core/tasks/dispatch/fill.go",
		"!p.trim(l) || l.Key.Needs",
		"l.Len() > 0 && l.Key.Needs",
	}}}, combinations},
	{mutant{"input: a task succeeds on no member", []change{{
		"core/consensus/ledger/elements.go",
		"		case s.features >= core.FeaturesMustRun && ",
		"		case s.features > core.FeaturesNow && ",
	}}}, combinations},
	{mutant{"input: an element waits for a forgotten member", []change{{
		"core/consensus/ledger/departure.go",
		"	if reason == directory.Left || s.features >= core.FeaturesNoStranding {\n",
		"	if reason == directory.Left {\n",
	}}}, combinations},
	{mutant{"input: a task with --on outlasts its machine", []change{{
		"core/consensus/ledger/apply.go",
		" || s.mayLeaveOrphans(o) && s.endOrphans(o) {",
		" {",
	}}}, combinations},
	{mutant{"input: a step waits for one that has failed", []change{{
		"core/consensus/ledger/elements.go",
		"		s.skipLaterSteps(o, p, t)\n",
		"",
	}}}, combinations},
	{mutant{"input: queued runs have one element at a time", []change{{
		"core/consensus/ledger/overlap.go",
		"	if level < core.FeaturesParallelRuns || ",
		"	if level <= core.FeaturesNow || ",
	}}}, combinations},
	{mutant{"input: queued runs overlap", []change{{
		"core/consensus/ledger/overlap.go",
		"	return earlier.task, true\n",
		"	return earlier.task, false\n",
	}}}, combinations},
	{mutant{"input: a task that is deleted as it ends keeps its slot", []change{{
		"core/tasks/dispatch/follow.go",
		"removed it\n\t\tm.closeGrant(now, g)\n",
		"removed it\n\t\t_ = g\n",
	}}}, combinations},
}
