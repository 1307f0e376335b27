package main

// daemonBugs break decisions of the daemon and its services, which the simulator does not run.
var daemonBugs = []bug{
	{mutant{"daemon: records are given up while a member is down", []change{{
		"core/daemon/history.go",
		"m.State != ledger.Left && ", "false && ",
	}}}, "core/daemon.TestRecordsAreGivenUpOnlyWhenAllMembersHaveAnswered"},
	{mutant{"daemon: a write is confirmed during a repair", []change{{
		"core/daemon/damage.go",
		"if w.altered != nil {", "if false {",
	}}}, "core/daemon.TestNothingIsConfirmedDuringARepair"},
	{mutant{"daemon: a snapshot does not wait for the history", []change{{
		"core/daemon/daemon.go",
		"if !d.syncHistory() {", "if false {",
	}}}, "core/daemon.TestTheHistoryIsSyncedBeforeASnapshot"},
	{mutant{"daemon: an expired certificate is not requested", []change{{
		"core/daemon/readmit.go",
		"own.Valid(time.Now()) != nil && ", "false && ",
	}}}, "core/daemon.TestAnExpiredCertificateIsRequestedAgain"},
	{mutant{"daemon: a reload keeps the old rights", []change{{
		"core/daemon/socket.go",
		".Swap(now)", ".Load()",
	}}}, "core/daemon.TestAReloadWithdrawsRights"},
	{mutant{"daemon: the network closes before the writer", []change{{
		"core/daemon/daemon.go",
		"d.writer.box.close()\n", "d.network.close()\nd.writer.box.close()\n",
	}}}, "core/daemon.TestTheWriterDrainsBeforeTheNetworkCloses"},
}
