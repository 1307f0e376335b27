package main

// copyDrill is the part of each seed that checks the copies of files.
const copyDrill = "core/sim/copydrill.TestSeeds"

// copyBugs break the repair of copies, or the reports of their loss.
var copyBugs = []bug{
	plant("copies: a departure waits for members that are down", "core/files/copies/scan.go",
		"if departure || m.opt.Kind == Blobs {", "if m.opt.Kind == Blobs {",
		copyDrill),
	plant("copies: a silent member counts as a holder", "core/files/copies/peer.go",
		"case !ok || p.departed:\n\t\t\tit.set(p, failed)", "case !ok || p.departed:\n\t\t\tit.set(p, holds)",
		copyDrill),
	plant("copies: a failed round is a worker's last", "core/files/copies/round.go",
		"case done && m.opt.Kind == Results:", "case done && m.opt.Kind == Results, m.opt.Worker && !again:",
		copyDrill),
	plant("copies: no audit follows a departure", "core/files/copies/audit.go",
		"a.owed = a.owed || slices.ContainsFunc(a.members, gone)", "_ = gone",
		copyDrill),
	plant("copies: a drain succeeds with an only copy", "core/files/copies/release.go",
		"\t\t\tr.sole[it.Key] = true\n", "",
		copyDrill),
	plant("copies: a stopped worker's task succeeds without its results", "core/tasks/runner/handover.go",
		"return stopping && r.Copies == 0 && !r.Cancelled", "return stopping && false",
		"TestAWorkerThatIsStoppedDuringAHandOverLosesTheAttempt"),
	plant("copies: accepted results give way on an empty disk", "core/consensus/history/outputs.go",
		"return !o.Copy && o.Worth != copies.Last", "return true",
		"core/consensus/history.TestCopiesGiveWayOnlyInNeedAndTheLastOnesLast"),
}
