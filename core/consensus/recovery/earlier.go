package recovery

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger"
)

// A recovery starts its log with a snapshot, and keeps the old log beside it, as does a member that
// rejoins. A second recovery can thus go back into an earlier epoch.

// Reaches reports whether a recovery can go back to just before an entry with this log.
func (s *Survivor) Reaches(index uint64) bool { return s.Snapshot < index && index <= s.Index }

// newestFirst orders logs by epoch, and within one epoch as an election does.
func newestFirst(a, b *Survivor) int {
	return cmp.Or(cmp.Compare(b.Epoch().Number(), a.Epoch().Number()), cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index))
}

// Furthest returns the survivor whose log goes furthest.
func Furthest(all []*Survivor) *Survivor { return slices.MinFunc(all, newestFirst) }

// earlierLog returns the newest log of an earlier epoch that reaches back to an entry, or nil.
func (p *Plan) earlierLog(index uint64) *Survivor {
	reaching := slices.DeleteFunc(slices.Clone(p.Older), func(s *Survivor) bool { return !s.Reaches(index) })
	if len(reaching) == 0 {
		return nil
	}
	return Furthest(reaching)
}

// entriesFrom returns the entries of a log, followed by those that other logs have beyond its end.
func (p *Plan) entriesFrom(first *Survivor) []*raftpb.Entry {
	logs := slices.Concat(p.All, p.Older)
	slices.SortStableFunc(logs, newestFirst)
	logs = slices.CompactFunc(logs, func(a, b *Survivor) bool { return a.Epoch() == b.Epoch() })
	entries, end := slices.Clone(first.log.Entries), first.Index
	for _, s := range slices.Backward(logs) {
		for _, e := range s.log.Entries {
			if s.Epoch().Number() >= first.Epoch().Number() && e.GetIndex() > end {
				entries, end = append(entries, e), e.GetIndex()
			}
		}
	}
	return entries
}

// compareWith adds the machines that a later state has forgotten. The entries that did so
// may no longer be in any log.
func (a *accessChanges) compareWith(later *ledger.State) {
	for _, c := range a.state.Authority().AllAdmitted() {
		if _, admitted := later.Authority().Admitted(core.NodeID(c.Node)); !admitted {
			a.remove(core.NodeID(c.Node))
		}
	}
}
