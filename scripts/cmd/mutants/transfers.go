package main

// transferBugs break what is promised of output, of slow links, and of reserved memory.
var transferBugs = []bug{
	plant("output: the client ignores the count", "core/client/tail.go",
		" || t.reached < t.total", "",
		"core/client.TestEqualEndsDoNotHideACut"),
	plant("transfer: a paused reader counts as a stall", "core/files/transfer/client.go",
		"\tw.enter(paused)\n", "",
		"core/files/transfer.TestOnlyASilentPeerIsGivenUp"),
	plant("window: it never shrinks", "netutil/window/window.go",
		"w.size = min(w.size, size)", "_ = size",
		"netutil/window.TestSendersDoNotTakeEachOtherForRivals"),
	plant("memory: unused reservations count as free", "core/tasks/runner/memory.go",
		"taken += b.reserved()", "taken++",
		"core/tasks/runner.TestReservedMemoryCountsOnceWhetherItIsUsedOrNot"),
}
