package main

// daemonBugs break decisions of the daemon and its services, which the simulator does not run.
var daemonBugs = []bug{
	{mutant{"daemon: records are given up while a member is down", []change{{
		"core/daemon/results/fetch.go",
		"m.State != directory.Left", "false && m.State != directory.Left",
	}}}, "core/daemon/results.TestRecordsAreGivenUpOnlyWhenAllMembersHaveAnswered"},
	{mutant{"daemon: a write is confirmed during a repair", []change{{
		"core/daemon/disk/repair.go",
		"if w.altered != nil {", "if false {",
	}}}, "core/daemon/disk.TestNothingIsConfirmedDuringARepair"},
	{mutant{"daemon: a snapshot does not wait for the history", []change{{
		"core/daemon/disk/writer.go",
		"if !w.syncHistory() {", "if false {",
	}}}, "core/daemon.TestTheHistoryIsSyncedBeforeASnapshot"},
	{mutant{"daemon: an expired certificate is not requested", []change{{
		"core/daemon/identity/renew.go",
		"own.Valid(time.Now()) != nil && ", "false && ",
	}}}, "core/daemon/identity.TestAnExpiredCertificateIsRequestedAgain"},
	{mutant{"daemon: a reload keeps the old rights", []change{{
		"core/daemon/access/socket.go",
		".Swap(next)", ".Load()",
	}}}, "core/daemon.TestAReloadWithdrawsRights"},
	{mutant{"daemon: the network closes before the writer", []change{{
		"core/daemon/daemon.go",
		"d.writer.Close()\n", "d.network.Close(0)\nd.writer.Close()\n",
	}}}, "core/daemon.TestTheWriterDrainsBeforeTheNetworkCloses"},
}
