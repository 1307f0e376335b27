package node

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/membership"
	"hb/core/wire"
)

// This file has the members that do not vote read soon what the log says of the cluster: who is
// down, drained or let in. By the heartbeats of an idle cluster alone, the last of sixty hear
// after four seconds that there is more to read. So whoever reads such an entry tells a few others
// by a datagram, and those read it there. Who tells whom follows from the agreed directory: each
// is told by one, and nobody has to tell many. A lost notice is made good by the heartbeats.

const (
	// noticeWidth is how many others a member tells.
	noticeWidth = 8
	// noticeEvery is how often it does so at most, on average: what comes in between goes with
	// the next notice. After a while of silence several leave at once, for the death of a leader
	// is more than one event.
	noticeEvery = time.Second
	noticeBurst = 4 * noticeEvery
)

// notices are what this node tells the members behind it.
type notices struct {
	wanted bool // they may lack something
	next   core.Instant
}

// urgent reports whether members that do not vote shall read of an event soon: not of those that
// a busy cluster has all the time.
func urgent(kind string) bool {
	return !strings.HasPrefix(kind, "task-") && !strings.HasPrefix(kind, "value-") && kind != "schedule-fired"
}

// nextNotice is when the next notice is due; Never: nobody lacks anything.
func (n *Node) nextNotice() core.Instant {
	if !n.notices.wanted {
		return core.Never
	}
	return n.notices.next
}

// giveNotice tells those behind this node how far the log is committed, if it is time to.
func (n *Node) giveNotice() {
	if n.now < n.nextNotice() {
		return
	}
	if n.notices.wanted = false; !n.view.IsUp() {
		return // it reads what happened before its start
	}
	n.notices.next = max(n.notices.next, n.now.Add(-noticeBurst)).Add(noticeEvery)
	for _, m := range n.readers() {
		if addr, ok := n.view.Addr(core.NodeID(m.Row.Id)); ok {
			n.memberships.Do(n.now, membership.Notice{ID: core.NodeID(m.Row.Id), To: addr})
		}
	}
}

// readers are the members that read the log when this node tells them to. Those that do not vote
// stand in a row, who has been up the longest first, for whoever has just come has much to read
// itself: the leader tells the first ones, they those that follow, and so on.
func (n *Node) readers() []*wire.Agreed {
	voters := n.replog.Voters()
	all := slices.DeleteFunc(n.ledger.Members(), func(m *wire.Agreed) bool {
		return m.State != "up" || slices.Contains(voters, core.RaftID(m.Row.Raft))
	})
	slices.SortStableFunc(all, func(a, b *wire.Agreed) int { return cmp.Compare(a.SinceNanos, b.SinceNanos) })
	first := 0
	if !n.replog.Leading() {
		at := slices.IndexFunc(all, func(m *wire.Agreed) bool { return core.NodeID(m.Row.Id) == n.self.ID })
		if at < 0 {
			return nil
		}
		first = noticeWidth * (at + 1)
	}
	return all[min(first, len(all)):min(first+noticeWidth, len(all))]
}
