package core

// A Cause is a stable, machine-readable code that accompanies a message.
// Callers should treat an unknown Cause as CauseOther.
type Cause string

// CauseOther is the Cause of a message that has no more specific one.
const CauseOther Cause = "other"

// The causes for which a task waits.
const (
	CauseHeld       Cause = "held"         // it waits for other tasks, or for its time
	CauseNoMember   Cause = "no-member"    // no member may run it, even with a free slot
	CauseNotItsTurn Cause = "not-its-turn" // an earlier member or step of a rolling run is not done
	CauseBackoff    Cause = "backoff"      // it pauses before its next attempt
	CauseNoSlot     Cause = "no-slot"      // the members that may run it are full
	CauseNoMemory   Cause = "no-memory"    // other programs use the memory that it needs
	CauseKey        Cause = "key"          // another task holds its exclusive key
	CauseAtMost     Cause = "at-most"      // as many tasks run as its --at-most allows
)

// The causes for which a member does not get a task that it could run.
const (
	CauseDown    Cause = "down"
	CauseDrained Cause = "drained"
)

// The causes for which a task has ended.
const (
	CauseCancelled  Cause = "cancelled"   // it was cancelled itself, not because of another task
	CauseNotStarted Cause = "not-started" // too many other elements had failed
	CauseSkipped    Cause = "skipped"     // --skip-down left the element out, because its member was drained
)

// CauseNoSuchFile is the cause of an error about a file that a task has not written.
const CauseNoSuchFile Cause = "no-such-file"

// CauseNoConnection is the cause of an error about a worker that is up, but does not connect to this member.
const CauseNoConnection Cause = "no-connection"

// CauseTokenValid is the cause of an error about a machine that has departed, and whose join token is still valid.
const CauseTokenValid Cause = "token-valid"

// CauseNoSuchTask is the cause of an error about a word that is no task's ID.
const CauseNoSuchTask Cause = "no-such-task"

// CauseIDTooOld is the cause of a refused submit whose ID is older than the records of tasks.
const CauseIDTooOld Cause = "id-too-old"

// The causes for which a machine cannot join, or its node stops.
const (
	CauseForgotten          Cause = "forgotten"           // the cluster has forgotten the machine
	CauseNameInUse          Cause = "name-in-use"         // a member that is up has its name
	CauseUnknownToken       Cause = "unknown-token"       // the cluster does not know the join token
	CauseOtherCluster       Cause = "other-cluster"       // the member that was asked is not in the token's cluster
	CauseStranded           Cause = "stranded"            // the machine can reach only members that do not know it
	CauseDamagedCredentials Cause = "damaged-credentials" // a file of its credentials is damaged or missing
)

// CauseConflict is the cause of a change that was refused because its condition does not hold.
const CauseConflict Cause = "conflict"

// CauseUnknownOutcome is the cause of an error after which a change may or may not take effect.
const CauseUnknownOutcome Cause = "unknown-outcome"

// CauseError is a Cause as the target of errors.Is: it matches every Fault with that cause.
type CauseError Cause

// Error names the cause.
func (c CauseError) Error() string { return "hb error with the cause " + string(c) }
