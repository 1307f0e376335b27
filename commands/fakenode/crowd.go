package fakenode

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/node/cluster"
	"hb/core/node/probe"
	"hb/core/node/status"
	"hb/core/wire"
)

// crowd is how many members a fake has by its mode: crowd-200, crowd-5000; 0: the usual few.
func (f *Node) crowd() int {
	n, _ := strconv.Atoi(strings.TrimPrefix(f.mode, "crowd-"))
	return n
}

// crowdMembers are many machines, all well but a few: of the last ten, two are dead, one is
// suspected, one takes no tasks, one is overloaded and one is drained.
func crowdMembers(count int) status.MembersView {
	v := status.MembersView{Cluster: cluster.Info{ID: core.ClusterID{0xab}, Name: "lab"}}
	for i := range count {
		m := status.MemberView{
			ID: core.NodeID(i + 1), Name: fmt.Sprintf("web%04d", i+1), Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)}), 7117),
			Status: core.Alive, Agreed: "up", Role: "member", RTT: time.Duration(200+i%700) * time.Microsecond, Version: "0.1.0", Instance: 1, Since: instant,
			Loaded: true, Load: core.Load{Stress: uint16(i % 300), Running: uint16(i % 3), Slots: 4}, Applied: 20,
			Tags: map[string]string{"zone": string(rune('a' + i%3))},
		}
		switch i {
		case 0:
			m.Self, m.Role, m.RTT = true, "voter", -1
		case 1:
			m.Role = "leader"
		case 2, 3, 4:
			m.Role = "voter"
		case count - 10, count - 9:
			m.Status, m.Agreed, m.Blame = core.Dead, "down", "web0002: no answer"
		case count - 8:
			m.Status, m.Blame = core.Suspect, "web0007: no answer"
		case count - 7:
			m.Load.Slots, m.Load.Running = 0, 0
		case count - 6:
			m.Load.Stress = 970
		case count - 5:
			m.Drained = true
		}
		v.Members = append(v.Members, m)
	}
	return v
}

func crowdStatus(s status.View, count int) status.View {
	s.Name, s.Leader.Name, s.Members, s.MembersAlive, s.Voters = "web0001", "web0002", count, count-3, []core.NodeID{1, 2, 3, 4, 5}
	s.Features.Holding = nil
	for i := range count / 2 {
		s.Features.Holding = append(s.Features.Holding, fmt.Sprintf("web%04d (hb 0.0.9)", i+1))
	}
	return s
}

// crowdProbe has all answer but the dead.
func crowdProbe(count int, id core.NodeID) probe.View {
	way, link := probe.Reach{OK: true, RTT: time.Millisecond}, fakeLink(0)
	if int(id) == count-9 || int(id) == count-8 { // as above
		way, link = probe.Reach{Error: "no answer"}, fakeLink(20)
	}
	return probe.View{UDP: way, TCP: way, Link: link}
}

// crowdMesh has all hear each other but the dead.
func crowdMesh(count int, whom []core.NodeID) (v probe.MeshView) {
	all := crowdMembers(count).Members
	slices.Sort(whom) // the IDs are in the order of the names
	for _, from := range whom {
		answers := all[from-1].Status != core.Dead
		v.Members = append(v.Members, probe.MeshMember{ID: from, Name: all[from-1].Name, Self: from == 1, Answered: answers})
		for _, to := range whom {
			p := probe.MeshPair{From: from, To: to, Known: all[to-1].Status != core.Dead, RTT: -1, Status: all[to-1].Status}
			if p.Arrives = answers && p.Known; p.Arrives {
				p.RTT, p.Sent, p.Answered = time.Millisecond, 20, 20
			}
			if from != to {
				v.Pairs = append(v.Pairs, p)
			}
		}
	}
	return v
}

// crowdEvents tell of a rack of twenty that failed at once, after a change of the leader.
func crowdEvents(count int) []node.Record {
	all := []node.Record{{Wall: instant, Kind: "leader", Subject: "web0002", Detail: "term 4"}}
	for _, kind := range []string{"member-suspect", "member-dead"} {
		for i := range 20 {
			all = append(all, node.Record{Wall: instant + int64(i)*1e7, Kind: kind, Subject: fmt.Sprintf("web%04d", count-i), Detail: "called dead by web0002: no answer"})
		}
	}
	for i := range all {
		all[i].Cursor = uint64(i + 1)
	}
	return all
}

// crowdPositions has all logs up to nine entries behind, by their place, and one far more.
func crowdPositions(count int) status.PositionsView {
	v := status.PositionsView{Commit: 1000}
	for i, m := range crowdMembers(count).Members {
		p := status.PositionView{ID: m.ID, Name: m.Name, Role: m.Role, Status: m.Status, OK: true, Term: 4, Commit: 1000, Applied: 1000 - uint64(i%10)}
		if i == 100 {
			p.Applied = 12
		}
		v.Members = append(v.Members, p)
	}
	return v
}

// crowdLog is the entry by which all came.
func crowdLog(count int) status.LogRecord {
	var names []string
	for _, m := range crowdMembers(count).Members {
		names = append(names, m.Name)
	}
	return status.LogRecord{Index: 7, Term: 1, Wall: instant, Kind: "commands", Text: "up: " + strings.Join(names, " ")}
}

// crowdChoice is how a task would be placed among them: every third member is full.
func crowdChoice(count int) *wire.Explained {
	e := &wire.Explained{Leading: true, Choice: 7, DemandNanos: 2e9}
	for _, m := range crowdMembers(count).Members {
		c := &wire.Candidate{Node: uint64(m.ID), Name: m.Name, Slots: 4, Known: true, Slowness: 1, CompletionNanos: 2e9 + int64(m.ID)*1e6}
		switch {
		case m.Status == core.Dead:
			c.Why = "down"
		case m.ID%3 == 0:
			c.Busy, c.Why = 4, "4 of 4 slots taken"
		}
		e.Candidates = append(e.Candidates, c)
	}
	return e
}
