package replog

import (
	"cmp"
	"slices"

	"hb/core"
)

// peers is the agreed directory as the caller gave it.
type peers struct {
	list   []Peer // by raft ID, then node ID
	blamed map[string]bool
}

func (l *Log) setPeers(ev Peers) {
	slices.SortFunc(ev.List, func(a, b Peer) int {
		return cmp.Or(cmp.Compare(a.Raft, b.Raft), cmp.Compare(a.Node, b.Node))
	})
	l.peers.list, l.doubt.void = ev.List, ev.Void
	for _, p := range ev.List {
		if p.Left {
			l.follow.forget(p.Node)
			delete(l.serve.answered, p.Node)
		}
	}
	l.voters.SetMembers(l.now, ev.List, cmp.Or(ev.Voters, l.opt.Voters), l.Void())
	l.voters.due = true
	l.judgeLeader()
}

func (p *peers) find(id core.RaftID) (Peer, bool) {
	i, ok := slices.BinarySearchFunc(p.list, id, func(p Peer, id core.RaftID) int { return cmp.Compare(p.Raft, id) })
	if !ok || id == 0 {
		return Peer{}, false
	}
	return p.list[i], true
}

func (p *peers) up(id core.RaftID) bool {
	peer, ok := p.find(id)
	return ok && peer.Up && !peer.Left
}

// down says that the directory knows an ID, and knows it to be gone.
func (p *peers) down(id core.RaftID) bool {
	peer, ok := p.find(id)
	return ok && (!peer.Up || peer.Left)
}

// silent reports whether the directory knows a node, and knows or suspects it to be gone.
func (p *peers) silent(node core.NodeID) bool {
	return slices.ContainsFunc(p.list, func(p Peer) bool { return p.Node == node && (!p.Up || p.Left) })
}

// node is the member behind a raft ID; 0: not known.
func (p *peers) node(id core.RaftID) core.NodeID {
	peer, _ := p.find(id)
	return peer.Node
}

// blame reports bad input once for each source and reason.
func (p *peers) blame(l *Log, who, why string) {
	if p.blamed == nil {
		p.blamed = map[string]bool{}
	}
	if key := who + why; !p.blamed[key] && len(p.blamed) < 100 {
		p.blamed[key] = true
		l.warnf("this node ignores %s: %s", who, why)
	}
}
