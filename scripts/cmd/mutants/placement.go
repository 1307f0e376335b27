package main

// placementSearch is the test that generates unequal machines and their work.
const placementSearch = "core/sim/balance/search.TestPlacementKeepsItsRulesAtGeneratedSites"

// placementBugs starve tasks or idle machines.
var placementBugs = []bug{
	{mutant{"placement: a task takes the fullest machine", []change{{
		"core/tasks/dispatch/place/memory.go",
		"return needsMemory && h.IsUnmeasured(r.now) || h.IsShortFor(r.Spec)",
		"return needsMemory && false",
	}}}, placementSearch},
	{mutant{"placement: the wait for a roomier machine never ends", []change{{
		"core/tasks/dispatch/place/memory.go",
		"if since == 0 {",
		"if true {",
	}}}, placementSearch},
	{mutant{"placement: later tasks of its user starve a large task", []change{{
		"core/tasks/dispatch/queue/aging.go",
		"if e.needs != \"\" {",
		"if false {",
	}}}, placementSearch},
	{mutant{"placement: a large task waits as long as its blocker has run", []change{{
		"core/tasks/dispatch/place/reservation.go",
		"res.left = res.secondsLeft(now)",
		"res.left = max(res.left, res.secondsLeft(now))",
	}}}, placementSearch},
	{mutant{"placement: a wide task that waits for memory holds slots", []change{{
		"core/tasks/dispatch/place/backfill.go",
		"return h.HasRoomWithout(memory, nil)",
		"return len(memory) > 0",
	}}}, "core/tasks/dispatch.TestAWideTaskThatWaitsForMemoryHoldsNoSlot"}, // the search needs about 900 sites for it
	{mutant{"placement: a machine is kept for a task that waits behind a service", []change{{
		"core/tasks/dispatch/place/reservation.go",
		"return h.FitsBesideOlder(h.NeedOf(r.Spec), cutoff) && c.MayKeep",
		"return c.MayKeep",
	}, {
		"core/tasks/dispatch/place/reservation.go",
		"if !res.Host.FitsBesideOlder(res.need, res.cutoff) {",
		"if false {",
	}}}, "core/sim/balance.TestNoSlotStaysEmptyForATaskThatWaitsBehindAService"},
	{mutant{"placement: a machine stays kept behind a later service", []change{{
		"core/tasks/dispatch/place/reservation.go",
		"core.Instant { return res.expires }",
		"core.Instant { return core.Never }",
	}}}, "core/sim/balance.TestAMachineIsReleasedIfAServiceHasOvertakenTheLargeTask"},
	{mutant{"placement: priorities do not count between jobs", []change{{
		"core/tasks/dispatch/queue/contest.go",
		"if best.outranks(now, l) {",
		"if false {",
	}}}, placementSearch},
	{mutant{"placement: a disk that was full gets no files again", []change{{
		"core/tasks/dispatch/fleet/disk.go",
		"{ h.disk.report = room }",
		"{\n\tif h.disk.report == nil || room.GetTotalBytes() < h.DiskSize() {\n\t\th.disk.report = room\n\t}\n}",
	}}}, placementSearch},
	{mutant{"placement: a new leader does not wait for a roomier machine", []change{{
		"core/tasks/dispatch/place/memory.go",
		"return max(queued.Add(MemoryWait), led.Add(fleet.ReportWait))",
		"return led",
	}}}, placementSearch},
	{mutant{"placement: a small disk gets only the largest lines", []change{{
		"core/tasks/dispatch/smallest.go",
		"if l.Len() == 0 || l.First().Payload.Total() == 0 ||",
		"if l.Len() >= 0 ||",
	}}}, placementSearch},
	{mutant{"placement: a line fails although another machine has room", []change{{
		"core/tasks/runner/stalls.go",
		"m.stalls.overdue(now, a) && !a.roomElsewhere",
		"m.stalls.overdue(now, a)",
	}}}, "core/sim/balance/search.TestSitesThatHaveShownAFault"}, // it needs a report that is too high; the search finds one in 300 sites
	{mutant{"placement: a line stays behind a slow link", []change{{
		"core/tasks/dispatch/runners.go",
		"if !m.chooser.KnowsLinks() {",
		"if now >= 0 {",
	}}}, placementSearch},
}
