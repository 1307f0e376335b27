// Package mark names the rare branches that the simulator must reach.
//
// A branch calls [Set.Hit]. The daemon passes a nil Set, for which that does nothing. The
// simulator passes one for each run; scripts/soak seeds prints how many seeds reached each
// mark, and fails if 2,000 seeds miss one.
package mark

// A Mark identifies a branch.
type Mark uint8

// The marks; String describes each.
const (
	FastElection Mark = iota
	DeadLeaderMessage
	PreVoteReplayed
	SlowVote
	SlowTransfer
	DiskTransfer
	LongTicks
	JointElection
	LearnerStuck
	LeaderGivesUpVote
	VoterCatchesUp
	VoterInstallsSnapshot
	SnapshotNotNeeded
	SnapshotRetried
	LatePage
	AcknowledgedEntriesLost
	TornLog
	VoteWithheld
	CensusLowersDoubt
	CensusSkipsVoid
	OnlyVoterTorn
	NewRaftID
	AppendContradicts
	ReadContradicts
	EpochSuperseded
	RecoverFromPeer
	RecoverUncommitted
	RecoverUnfinished

	// Count is the number of marks.
	Count
)

// String says what happens at the mark.
func (m Mark) String() string {
	return [Count]string{
		FastElection:            "a voter campaigns because the leader's connection has closed",
		DeadLeaderMessage:       "a voter ignores a message of a leader that has died since",
		PreVoteReplayed:         "a voter answers a pre-vote that came too early",
		SlowVote:                "an election waits for slow disks",
		SlowTransfer:            "a leadership transfer waits for slow disks",
		DiskTransfer:            "a leader whose disk hangs hands over",
		LongTicks:               "overload or distance lengthens the ticks",
		JointElection:           "a leader is elected in a joint configuration",
		LearnerStuck:            "a learner that does not catch up is passed over",
		LeaderGivesUpVote:       "a leader hands over so that its vote can move",
		VoterCatchesUp:          "a voter takes committed entries from a peer",
		VoterInstallsSnapshot:   "a voter installs a snapshot",
		SnapshotNotNeeded:       "a pulled snapshot ends within the log",
		SnapshotRetried:         "the leader repeats its request to catch up",
		LatePage:                "a page is used after its pull has timed out",
		AcknowledgedEntriesLost: "a voter lacks entries that it has acknowledged",
		TornLog:                 "a node starts with a torn log",
		VoteWithheld:            "a voter with a torn log withholds its vote",
		CensusLowersDoubt:       "no voter has what a torn write held",
		CensusSkipsVoid:         "a census goes without a voter that has lost its log",
		OnlyVoterTorn:           "an only voter goes on with a torn log",
		NewRaftID:               "a node with a damaged log takes a new raft ID",
		AppendContradicts:       "the leader's entries contradict a voter's",
		ReadContradicts:         "a confirmed read contradicts a member's log",
		EpochSuperseded:         "a node learns that its cluster was recovered without it",
		RecoverFromPeer:         "a recovery takes another survivor's log",
		RecoverUncommitted:      "a recovery keeps entries that are not known to be committed",
		RecoverUnfinished:       "a recovery follows one that was cut short",
	}[m]
}

// A Set records the marks that were reached.
type Set [Count]bool

// Hit adds m to the set, unless that is nil.
func (s *Set) Hit(m Mark) {
	if s != nil {
		s[m] = true
	}
}
