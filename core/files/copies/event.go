package copies

import "hb/core"

// A File is a blob or a result on this machine.
type File struct {
	Key  Key
	Size int64  // in bytes; 0 if it is unknown
	Pool string // whose share of the disk a result uses
	// Absent marks a blob that the cluster needs, and that is not here. Damaged says that it was.
	Absent, Damaged bool
}

// An Event is an input of a Machine.
type Event interface{ event() }

// The events.
type (
	// Tick says that the time of Machine.Next has come.
	Tick struct{}
	// Roster lists all members, also those that are down. A worker is not in its own roster.
	Roster struct {
		Self       core.NodeID
		Members    []Member
		Leaderless bool
	}
	// Recount says that another member has lost copies.
	Recount struct{}
	// Listed answers List. Why is set if the files cannot be listed.
	Listed struct {
		Files []File
		Why   string
	}
	// Added says that a result is here now. If Forwarded is set, its sender is making the other copies.
	Added struct {
		File
		Forwarded bool
	}
	// Removed says that a file has been deleted here.
	Removed struct{ Key Key }
	// Place asks for the first copies of a file. The answer is Placed.
	Place struct {
		Ticket uint64
		File
		Holders []core.NodeID // the other members that have it already
		Prefer  core.NodeID   // the member that will need a blob anyway, or is nearest for a hand-over; or 0
		// HandOver marks the results of this machine's own attempt. They go to one member, which
		// makes the other copies.
		HandOver bool
		// Late says that the blob's task has begun, so a member may have fetched the blob for an attempt.
		// The Machine asks the members first, and such a member takes the copy.
		Late bool
	}
	// Unneeded says that the task of a blob has ended. Unless a caller waits, the copying ends.
	Unneeded struct{ Key Key }
	// Release asks that no file be only here. The answer is Released. With Leaving, this machine
	// counts as no copy until Cancel.
	Release struct {
		Ticket  uint64
		Leaving bool
	}
	// Cancel ends a Place or a Release. The copying goes on.
	Cancel struct{ Ticket uint64 }
	// Answered answers Ask. Has is nil if the member did not answer.
	Answered struct {
		ID  uint64
		Has []bool
		Why string
	}
	// Progress says that the bytes of a Send are arriving.
	Progress struct {
		ID    uint64
		Bytes int64 // of a blob, that the member has so far
		// Yielding says that this machine holds the bytes of a blob back for other transfers.
		Yielding bool
	}
	// Sent answers Send.
	Sent struct {
		ID      uint64
		Outcome Outcome
		Copies  int // how many the member has made, after a Send with Delegate
		Why     string
	}
	// Searched answers Search. Denied says that every member has denied having the blob.
	Searched struct {
		Key           Key
		Found, Denied bool
	}
)

// An Outcome says how a Send has ended.
type Outcome int

// The outcomes.
const (
	Stored     Outcome = iota // the member has the file on its disk
	Failed                    // the member did not answer, or cannot take any file now
	Refused                   // the member does not take this file now, as for lack of room
	Unsendable                // this machine cannot send the file now
	Gone                      // the file is not here any more, or nobody needs it
)

// An Effect is an output of a Machine. The driver must answer each List, Ask, Send and Search.
type Effect interface{ effect() }

// The effects.
type (
	// List asks for all files whose copies this machine looks after.
	List struct{}
	// Ask asks a member which of some results or large blobs it has. A blob may still be arriving there.
	Ask struct {
		ID   uint64
		To   core.NodeID
		Keys []Key
		// Verify says that this machine is about to go, so the member must first read all of each copy.
		Verify bool
	}
	// Send copies a file to a member. A blob is also sent to this member, which syncs it.
	Send struct {
		ID       uint64
		To       core.NodeID
		Key      Key
		Delegate bool // the member is to make the other copies
		Repair   bool // nobody waits for the copy
		// Rival says that the member must get all bytes from this machine, so that its speed is its own.
		Rival bool
	}
	// Abort ends a Send of a blob, and has the member delete what it has got. Sent still answers the Send.
	Abort struct{ ID uint64 }
	// Search looks for a blob on the other members, and with Fetch brings it here.
	Search struct {
		Key   Key
		Fetch bool
	}
	// Missing reports a blob that the cluster needs, and that no member has.
	Missing struct{ Key Key }
	// Placed answers Place. Why is empty if the file has enough copies.
	Placed struct {
		Ticket uint64
		Copies int
		Why    string
	}
	// Released answers Release with the files that are still only here. Why is empty on success.
	Released struct {
		Ticket uint64
		Sole   []Key
		Why    string
	}
)

func (Tick) event()     {}
func (Roster) event()   {}
func (Recount) event()  {}
func (Listed) event()   {}
func (Added) event()    {}
func (Removed) event()  {}
func (Place) event()    {}
func (Unneeded) event() {}
func (Release) event()  {}
func (Cancel) event()   {}
func (Answered) event() {}
func (Progress) event() {}
func (Sent) event()     {}
func (Searched) event() {}

func (List) effect()     {}
func (Ask) effect()      {}
func (Send) effect()     {}
func (Abort) effect()    {}
func (Search) effect()   {}
func (Missing) effect()  {}
func (Placed) effect()   {}
func (Released) effect() {}
