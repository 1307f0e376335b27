package ledger

import (
	"fmt"
	"net/netip"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// The kinds of events for what the cluster moves by itself. Their subject is a member.
const (
	AddressMoved = "address-moved"
	VoteMoved    = "vote-moved"
)

const (
	// fallbackWarning is for how long a fallback address is worth a warning.
	fallbackWarning = 24 * time.Hour
	maxMoveBytes    = 512
)

// moveAddress records why the proposer has changed its address. The address itself comes with
// its row. A repeated move only updates the fallback.
func moveAddress(s *State, o *Outcome, c *wire.AddressMove) *wire.Verdict {
	old, known := s.directory.Member(core.NodeID(o.Command.Proposer))
	switch {
	case s.features < core.FeaturesMoves:
		return refuse(core.CodeBusy, "not every member's hb can record changes of address yet")
	case !known || old.State == directory.Left:
		return refuse(core.CodeUnheard, "no member has the ID %v", core.NodeID(o.Command.Proposer))
	case proto.Size(c) > maxMoveBytes:
		return refuse(core.CodeBadInput, "a change of address has more than %d bytes", maxMoveBytes)
	}
	m := proto.CloneOf(old)
	switch c.GetId() {
	case 0:
		m.Move = nil
	case old.Move.GetId():
		m.Move.Fallback = c.Fallback
	default:
		m.Move = proto.CloneOf(c)
		m.Move.WallNanos = s.wall
		o.Events = append(o.Events, Event{AddressMoved, m.Row.Name, fmt.Sprintf("to %s from %s, %s (advertise in its hb.toml prevents this)", c.To, c.From, c.Why)})
	}
	s.setMember(m)
	o.Members = append(o.Members, m)
	return nil
}

// OnFallback reports whether a member is at an address to which it was forced within the day
// before wall. Its Move then has the details.
func OnFallback(m *wire.Agreed, wall int64) bool {
	if m.State != directory.Up || m.Move.GetFallback() == "" || wall-m.Move.WallNanos >= int64(fallbackWarning) {
		return false
	}
	at, _ := netip.ParseAddrPort(m.Row.Addr)
	return at.Addr().String() == m.Move.To
}
