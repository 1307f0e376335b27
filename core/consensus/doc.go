// Package consensus groups the packages that elect a leader, and keep what the members have agreed.
//
//	replog     election and log: the Raft engine as one machine; voters; catching up
//	notice     when members that do not vote pull the log
//	placement  which members are the safest voters
//	ledger     what the log means: members, tasks, schedules, locks, values
//	fsm        the part of the ledger that programs use for their own state machines
//	jobstate   the part of the ledger that says what is wrong with a job
//	incident   the part of the ledger that says what an alert has told, and still owes
//	store      the write-ahead log and snapshots on disk
//	history    the records of ended tasks, and events, on disk
//	events     what a node has seen happen, and where it has gaps
//	recovery   backups, and what is left of a log whose majority is gone
package consensus
