package probe

import (
	"net/netip"
	"time"

	"hb/core"
	"hb/core/links/linkprobe"
)

// Target and Mesh, and their answers.
type (
	// Target is answered by a View. A zero Node probes the bare address.
	Target struct {
		request
		Node core.NodeID
		Addr netip.AddrPort
		// Among is how many targets the client probes at the same time.
		Among int
	}

	// Mesh is answered by a MeshView: all of the members named (none: all
	// that are neither dead nor gone) ping each other at once.
	Mesh struct {
		request
		Members []core.NodeID
	}

	// View is how a node could be reached.
	View struct {
		Target   string
		UDP, TCP Reach
		Via      []Reach
		// Link is what the datagrams on the direct link showed, and Mode which kind they were.
		Link linkprobe.Result
		Mode linkprobe.Mode
		// AnsweredBy names the node that answered at the target's address, if it is another one.
		AnsweredBy string
	}

	// Reach is one way to a node.
	Reach struct {
		Node  string // the helper's name, for Via
		OK    bool
		RTT   time.Duration
		Error string
	}

	// MeshView is who heard whom. Pairs has each ordered pair of members.
	MeshView struct {
		Members []MeshMember
		Pairs   []MeshPair
	}

	// MeshMember is one member of a mesh; Answered says that its own view came.
	MeshMember struct {
		ID             core.NodeID
		Name           string
		Self, Answered bool
		// Old reports that the member's hb is too old to count packets by direction.
		Old bool
	}

	// MeshPair is what became of packets in one direction.
	MeshPair struct {
		From, To core.NodeID
		// Known says that Arrives is: To has told what it heard, or From was
		// answered.
		Known, Arrives bool
		// RTT is the round trip of From's ping; negative: none was answered.
		RTT time.Duration
		// Status is what From believes of To; 0: it has not told.
		Status core.Status
		// Sent counts From's pings, Answered those that To answered; Best and Worst are
		// round-trip times like RTT. Sent is zero if From has reported no counts.
		Sent, Answered int
		Best, Worst    time.Duration
		// Packets is what both members found out about this direction.
		Packets linkprobe.Direction
	}
)
