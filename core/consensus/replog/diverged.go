package replog

import (
	"hb/core"
	"hb/core/machinekit/mark"

	"go.etcd.io/raft/v3/raftpb"
)

// contradicts reports whether a leader's message contradicts what is committed here, and
// emits Diverged if so. A leader of this term or a later one holds every committed entry
// (Raft, §5.4.3), unless voters have lost what they had stored. The engine must not see
// such a message: it would confirm entries that it does not have, or panic.
func (l *Log) contradicts(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgApp || m.GetTerm() < l.Term() {
		return false
	}
	at := position{m.GetLogTerm(), m.GetIndex()}
	differs := l.rulesOut(at)
	for _, e := range m.GetEntries() {
		if differs || e.GetIndex() > l.Commit()+1 {
			break
		}
		at = positionOf(e)
		differs = l.rulesOut(at)
	}
	if differs {
		l.opt.Marks.Hit(mark.AppendContradicts)
		l.emit(Diverged{Leader: core.RaftID(m.GetFrom()), Index: min(at.index, l.Commit())})
	}
	return differs
}

// rulesOut reports whether no log can hold both an entry at p and all that is committed
// here. Terms never fall along a log.
func (l *Log) rulesOut(p position) bool {
	last, known := l.tail.term(l.Commit())
	switch term, kept := l.tail.term(p.index); {
	case !known || p.term == 0: // the engine sends 0 for a term that it has dropped
		return false
	case p.index > l.Commit():
		return p.term < last
	case kept:
		return p.term != term
	}
	return p.term > l.tail.before.term
}
