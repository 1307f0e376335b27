package locktable

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// SetReady records whether a member could take over from the holder. The command names the holder's
// fence, so a report that arrives after the tenure cannot change who succeeds.
func (t *Table) SetReady(x subject.Context, c *wire.SetLockReady) (Changes, *wire.Verdict) {
	l := t.find(c.GetName())
	if !tracksReadiness(l) || Holder(l).Fence != c.Fence {
		return Changes{}, subject.Refuse(core.CodeNo, "lock %q is not held under fence %d", c.GetName(), c.GetFence())
	}
	l = proto.CloneOf(l)
	dropReady(l, c.Node)
	if c.Ready && hasStandbyOn(l, c.Node) {
		l.Succession.Ready = append(l.Succession.Ready, c.Node)
	}
	u := update{Context: x}
	t.store(&u, l)
	return u.Changes, nil
}

// tracksReadiness reports whether the ready members of a lock, which may be nil, can change. They
// are frozen while nobody holds it.
func tracksReadiness(l *wire.Lock) bool { return l.GetSuccession() != nil && Holder(l) != nil }

func dropReady(l *wire.Lock, node uint64) {
	l.Succession.Ready = slices.DeleteFunc(l.Succession.Ready, func(n uint64) bool { return n == node })
}

// Move names the next holder of a lock, or forgets its succession. The present holder keeps the lock
// until it releases it.
func (t *Table) Move(x subject.Context, c *wire.MoveLock) (Changes, *wire.Verdict) {
	l := t.find(c.GetName())
	if x.Features < core.FeaturesServices || l == nil {
		return Changes{}, subject.Refuse(core.CodeUnheard, "there is no lock %q", c.GetName())
	}
	l = proto.CloneOf(l)
	target := x.NameOf(core.NodeID(c.Node))
	switch {
	case c.Forget && len(l.Sessions) > 0:
		return Changes{}, subject.Refuse(core.CodeBusy, "lock %q is in use on %s", l.Name, x.NameOf(core.NodeID(l.Sessions[0].Node)))
	case c.Forget:
		l.Succession = nil
	case c.Node != 0 && Holder(l).GetNode() == c.Node: // a move to the holder cancels an earlier one
		l.Move = nil
	case !waitsOn(l, c.Node):
		return Changes{}, subject.Refuse(core.CodeNo, "nobody on %s waits for lock %q", target, l.Name)
	case !mayMoveTo(l, c.Node, c.Force):
		return Changes{}, subject.Refuse(core.CodeNo, "only other users than %s wait for lock %q on %s, so the move needs --force", Holder(l).User, l.Name, target)
	case !c.Force && !mayTakeOver(l, c.Node):
		return Changes{}, subject.Refuse(core.CodeNo, "%s is not ready to take over lock %q, and may lack data", target, l.Name)
	default:
		l.Move = &wire.MoveLock{Node: c.Node, Force: c.Force}
	}
	u := update{Context: x}
	t.store(&u, l)
	return u.Changes, nil
}

// ExpectBack handles a drain by a rolling run. It notes in the lock of each service on the drained
// member that the run expects the member to wait for that lock again.
func (t *Table) ExpectBack(x subject.Context, c *wire.Drain) Changes {
	if len(c.Turn) == 0 || x.Features < core.FeaturesTurnState {
		return Changes{}
	}
	u := update{Context: x}
	isService := func(s *wire.LockSession) bool { return s.Node == c.Node && s.Service != nil }
	for _, l := range t.All() {
		if !slices.ContainsFunc(WithoutStrangers(l), isService) {
			continue
		}
		l = proto.CloneOf(l)
		if !bytes.Equal(l.ExpectedBy, c.Turn) { // the list is that of an earlier run
			l.ExpectedBy = c.Turn
			l.Expected = nil
		}
		if !slices.Contains(l.Expected, c.Node) {
			l.Expected = append(l.Expected, c.Node)
			t.store(&u, l)
		}
	}
	return u.Changes
}

// describeReservation names the members for which a lock without a holder is kept.
func describeReservation(x subject.Context, l *wire.Lock) string {
	var names []string
	for _, node := range append(slices.Clone(l.Succession.GetReady()), l.Succession.GetLast()) {
		if name := x.NameOf(core.NodeID(node)); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return fmt.Sprintf("only %s may hold it next", strings.Join(names, " or "))
}
