package main

// transferBugs break what is promised of output, of slow links, and of reserved memory.
var transferBugs = []bug{
	plant("output: the client ignores the count", "core/client/tail.go",
		" || t.reached < t.total", "",
		"core/client.TestEqualEndsDoNotHideACut"),
	plant("window: it never shrinks", "netutil/window/window.go",
		"w.size = min(w.size, size)", "_ = size",
		"netutil/window.TestSendersDoNotTakeEachOtherForRivals"),
	plant("memory: unused reservations count as free", "core/tasks/runner/memory.go",
		"taken += b.reserved()", "taken++",
		"core/tasks/runner.TestReservedMemoryCountsOnceWhetherItIsUsedOrNot"),
}
