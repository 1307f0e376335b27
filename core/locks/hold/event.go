package hold

import (
	"time"

	"hb/core"
)

// A Role names one of the processes that a holder runs.
type Role int

// The roles. At most one process of each runs at a time.
const (
	Command Role = iota // the work under the lock
	Standby             // runs while another client holds the lock
	Check               // tests whether the service works
	Ready               // tests whether this machine could take over
	Roles               // the number of roles
)

// An Event is an input of the machine. The driver drops events of a session
// once it has carried out Release.
type Event interface{ event() }

type (
	// Tick reports that time has passed. The first Tick starts the machine.
	Tick struct{}

	// Queued reports that the node has answered Acquire, and that the lock is not free.
	Queued struct{}

	// Forwarded reports that a proxy stands between the holder and its node, which makes the holder Remote.
	Forwarded struct{}

	// Granted reports that the node has granted or extended the lock, with Left of
	// the lease remaining at some moment after Acquire. Until is its end, if the node
	// reads the holder's clock. Confirm asks for a Renew, and Yield is as in Renewed.
	Granted struct {
		Fence   core.Fence
		Left    time.Duration
		Until   core.Instant
		Confirm bool
		Yield   string
	}

	// Renewed answers the Renew that was issued at Sent, if the lock is held.
	// Yield, unless empty, is why the holder is asked to hand the lock over.
	Renewed struct {
		Sent  core.Instant
		Fence core.Fence
		Left  time.Duration
		Yield string
	}

	// Lost reports that the node has refused or ended the session.
	Lost struct{ Fault *core.Fault }

	// Released reports that Release has succeeded or was given up. Unanswered is set
	// if the node or the cluster did not answer it.
	Released struct{ Unanswered bool }

	// Exited reports that a process is gone, with all that had to end with it.
	// Failure is empty after exit status 0. Output is the end of what a check printed.
	Exited struct {
		Role            Role
		Failure, Output string
	}

	// Link answers CheckLink, and SetAddress if the link is at fault. Problem is
	// empty if the interfaces can serve the addresses.
	Link struct{ Problem string }

	// Probed answers Probe. Conflict is empty if no other machine answers.
	Probed struct{ Conflict string }

	// AddressSet answers SetAddress. Usable is false during duplicate address
	// detection. Problem, unless empty, is why the kernel refused.
	AddressSet struct {
		Usable  bool
		Problem string
	}

	// Preferred answers FindPreferred if the preferred member could take over.
	Preferred struct{}

	// Stop reports that the user wants the holder to end. A running command has
	// received the user's signal from the driver, and may take its time.
	Stop struct{}

	// Suspended reports that the terminal has stopped the command.
	Suspended struct{}

	// Resumed reports that the holder runs again after Suspend.
	Resumed struct{}
)

func (Tick) event()       {}
func (Queued) event()     {}
func (Forwarded) event()  {}
func (Granted) event()    {}
func (Renewed) event()    {}
func (Lost) event()       {}
func (Released) event()   {}
func (Exited) event()     {}
func (Link) event()       {}
func (Probed) event()     {}
func (AddressSet) event() {}
func (Preferred) event()  {}
func (Stop) event()       {}
func (Suspended) event()  {}
func (Resumed) event()    {}

// An Effect is an output of the machine. The driver carries effects out in order.
type Effect interface{ effect() }

type (
	// Acquire asks for the lock in a new session.
	Acquire struct{}

	// Renew asks the node how much of the lease is left, and tells it that the
	// client is alive and whether it is ready to take over.
	Renew struct {
		Sent  core.Instant
		Ready bool
	}

	// Release ends the session. Reason, unless empty, is why a holder gave up.
	Release struct{ Reason string }

	// Start starts a process. Exited follows, also if it cannot be started.
	Start struct {
		Role  Role
		Fence core.Fence
		// DaemonsUntil, unless 0, says that Exited must wait for the whole process tree. If the
		// process exits with status 0 before this instant, the daemons that it leaves take its
		// place. Otherwise the driver ends them.
		DaemonsUntil core.Instant
	}

	// Terminate asks a process tree to end.
	Terminate struct{ Role Role }

	// Kill kills a process tree.
	Kill struct{ Role Role }

	// Deadline arms the watchdog: it kills the command at Kill, and the holder, which
	// must then have been stopped, at Last. A zero Last spares the holder.
	Deadline struct{ Kill, Last core.Instant }

	// Suspend stops the holder, as a shell expects after ^Z. Until Continue, the
	// watchdog freezes the command at its deadline instead of killing it.
	Suspend struct{}

	// Continue lets a suspended command run.
	Continue struct{}

	// CheckLink inspects the interfaces of the addresses.
	CheckLink struct{}

	// Probe asks the neighbours whether one of them has an address.
	Probe struct{}

	// SetAddress adds or renews the addresses. The kernel removes them by Until.
	SetAddress struct{ Until core.Instant }

	// Announce tells the neighbours that the addresses are here.
	Announce struct{}

	// RemoveAddress removes the addresses before the next effect is carried out.
	RemoveAddress struct{}

	// FindPreferred asks whether the preferred member waits for the lock.
	FindPreferred struct{}

	// Unfit tells the node why this machine cannot run the service. Tries says that it takes the
	// lock all the same.
	Unfit struct {
		Reason string
		Tries  bool
		// Exited says that the command has exited soon after its start. The node must
		// have this report before the Release that follows.
		Exited bool
	}

	// Impatient says that the wait has become long enough to tell the user.
	Impatient struct{}

	// Note is a line for the user. Warn marks a fault.
	Note struct {
		Text    string
		Warn    bool
		Expired bool // the note says that the work ends because the lease expires
	}

	// Exit is the last effect. Fault is set if Cause is Failed.
	Exit struct {
		Cause   Cause
		Fault   *core.Fault
		Expired bool // the work has ended because the lease did
	}
)

func (Acquire) effect()       {}
func (Renew) effect()         {}
func (Release) effect()       {}
func (Start) effect()         {}
func (Terminate) effect()     {}
func (Kill) effect()          {}
func (Deadline) effect()      {}
func (Suspend) effect()       {}
func (Continue) effect()      {}
func (CheckLink) effect()     {}
func (Probe) effect()         {}
func (SetAddress) effect()    {}
func (Announce) effect()      {}
func (RemoveAddress) effect() {}
func (FindPreferred) effect() {}
func (Unfit) effect()         {}
func (Impatient) effect()     {}
func (Note) effect()          {}
func (Exit) effect()          {}

// A Cause is why a holder exits.
type Cause int

// The causes.
const (
	Finished Cause = iota // the command has ended
	Conflict              // the lock was not free in time
	Stopped               // the user has stopped the holder while no command ran
	Failed                // the lock was lost, or could not be used
)
