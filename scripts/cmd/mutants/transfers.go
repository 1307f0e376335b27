package main

// transferBugs break what is promised of output, of slow links, and of reserved memory.
var transferBugs = []bug{
	plant("output: the client ignores the count", "core/client/tail.go",
		" || t.reached < t.total", "",
		"core/client.TestEqualEndsDoNotHideACut"),
	plant("transfer: a paused reader counts as a stall", "core/files/transfer/client.go",
		"\tw.enter(paused)\n", "",
		"core/files/transfer.TestOnlyASilentPeerIsGivenUp"),
	plant("transfer: a frame expands without a limit", "core/files/transfer/frames.go",
		", zstd.WithDecoderMaxMemory(maxFrame))", ")",
		"core/files/transfer.TestAFrameCannotExpandBeyondItsLimit"),
	plant("transfer: an older peer gets a compressed upload", "core/files/transfer/compress.go",
		"return saysItDecodes(response), response.Body.Close()", "return true, response.Body.Close()",
		"core/files/transfer.TestBodiesArriveWholeAndShrinkBetweenNewPeers"),
	plant("transfer: a frame hides its progress", "core/files/transfer/frames.go",
		"slices.Chunk(p, readStep)", "slices.Chunk(p, maxFrame)",
		"core/files/transfer.TestAWatchdogSeesProgressWithinAFrame"),
	plant("window: it never shrinks", "netutil/window/window.go",
		"w.size = min(w.size, size)", "_ = size",
		"netutil/window.TestSendersDoNotTakeEachOtherForRivals"),
	plant("memory: unused reservations count as free", "core/tasks/runner/memory.go",
		"taken += b.reserved()", "taken++",
		"core/tasks/runner.TestReservedMemoryCountsOnceWhetherItIsUsedOrNot"),
}
