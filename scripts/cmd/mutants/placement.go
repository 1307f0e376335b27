package main

// placementSearch is the test that generates unequal machines and their work.
const placementSearch = "core/sim/balance/search.TestPlacementKeepsItsRulesAtGeneratedSites"

// placementBugs starve tasks or idle machines.
var placementBugs = []bug{
	{mutant{"placement: a task takes the fullest machine", []change{{
		"core/tasks/dispatch/placement.go",
		"case !p.shunsForMemory(h):",
		"case true:",
	}}}, placementSearch},
	{mutant{"placement: the wait for a roomier machine never ends", []change{{
		"core/tasks/dispatch/roomier.go",
		"if l == nil || l.shortSince == 0 {",
		"if true {",
	}}}, placementSearch},
	{mutant{"placement: later tasks of its user starve a large task", []change{{
		"core/tasks/dispatch/aging.go",
		`if w.needs != "" {`,
		"if false {",
	}}}, placementSearch},
	{mutant{"placement: a large task waits as long as its blocker has run", []change{{
		"core/tasks/dispatch/reservation.go",
		"r.left = m.secondsLeft(now, r)",
		"r.left = max(r.left, m.secondsLeft(now, r))",
	}}}, placementSearch},
	{mutant{"placement: a wide task that waits for memory holds slots", []change{{
		"core/tasks/dispatch/reservation.go",
		"return h.hasRoom(memory, nil)",
		"return len(memory) > 0",
	}}}, "core/tasks/dispatch.TestAWideTaskThatWaitsForMemoryHoldsNoSlot"}, // the search needs about 900 sites for it
	{mutant{"placement: a machine is kept for a task that waits behind a service", []change{{
		"core/tasks/dispatch/reserve.go",
		"return h.isOpen(need, l.cutoff()) && p.objection(h)",
		"return p.objection(h)",
	}, {
		"core/tasks/dispatch/reservation.go",
		"if !h.isOpen(r.need, r.cutoff) {",
		"if false {",
	}}}, "core/sim/balance.TestNoSlotStaysEmptyForATaskThatWaitsBehindAService"},
	{mutant{"placement: a machine stays kept behind a later service", []change{{
		"core/tasks/dispatch/reservation.go",
		"if now >= r.expires {",
		"if r.expires = core.Never; false {",
	}}}, "core/sim/balance.TestAMachineIsReleasedIfAServiceHasOvertakenTheLargeTask"},
	{mutant{"placement: priorities do not count between jobs", []change{{
		"core/tasks/dispatch/fair.go",
		"if l.outranked(now, best) {",
		"if false {",
	}}}, placementSearch},
	{mutant{"placement: a disk that was full gets no files again", []change{{
		"core/tasks/dispatch/disks.go",
		"s.until = now.Add(s.pause)",
		"s.until = now.Add(refusalLife)",
	}}}, placementSearch},
	{mutant{"placement: a new leader does not wait for a roomier machine", []change{{
		"core/tasks/dispatch/roomier.go",
		"return max(queued.Add(roomierWait), m.led.Add(reportWait))",
		"return m.led",
	}}}, placementSearch},
	{mutant{"placement: a small disk gets only the largest lines", []change{{
		"core/tasks/dispatch/smallest.go",
		"if now >= m.fullUntil || l.tasks.len() == 0 {",
		"if now >= 0 {",
	}}}, placementSearch},
	{mutant{"placement: a line fails although another machine has room", []change{{
		"core/tasks/runner/stalls.go",
		"m.stalls.refuse(now, a) && !a.roomElsewhere",
		"m.stalls.refuse(now, a)",
	}}}, placementSearch},
	{mutant{"placement: a line stays behind a slow link", []change{{
		"core/tasks/dispatch/links.go",
		"if len(m.traffic) == 0 {",
		"if len(m.traffic) >= 0 {",
	}}}, placementSearch},
}
