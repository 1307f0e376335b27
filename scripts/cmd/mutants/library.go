package main

// libraryBugs break what the Go library promises.
var libraryBugs = []bug{
	{mutant{"a function outlives its lease", []change{{
		"core/client/with_lock.go",
		"		h.cancel(ErrLockLost)\n",
		"		_ = ErrLockLost\n",
	}}}, "core/client.TestTheContextEndsBeforeTheLeaseWhenTheNodeHangs"},
}
