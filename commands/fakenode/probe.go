package fakenode

import (
	"strconv"
	"time"

	"hb/core"
	"hb/core/links/linkprobe"
	"hb/core/node/probe"
)

// fakeLink is the result of 20 probes, of which some are lost on the way out.
func fakeLink(lost int) linkprobe.Result {
	if lost == 20 {
		return linkprobe.Result{Sent: 20}
	}
	return linkprobe.Result{
		Sent: 20, Answered: 20 - lost, Best: time.Millisecond, Worst: 2 * time.Millisecond, Heard: true,
		Out:  linkprobe.Direction{Sent: 20, Received: 20 - lost, Passed: linkprobe.Full},
		Back: linkprobe.Direction{Sent: 20 - lost, Received: 20 - lost, Passed: linkprobe.Full},
	}
}

// probe has b answer. At port 7003 is a link that loses packets on the way out, and large ones on
// the way back; at port 7004 a node that only echoes.
func (f *Node) probe(q probe.Target) any {
	if n := f.crowd(); n > 0 {
		return crowdProbe(n, q.Node)
	}
	if port := q.Addr.Port(); q.Node == 2 || port >= 7002 && port <= 7004 {
		ok := probe.Reach{OK: true, RTT: 1250 * time.Microsecond}
		via := ok
		via.Node = "d"
		v := probe.View{UDP: ok, TCP: ok, Via: []probe.Reach{via}, Link: fakeLink(0)}
		switch port {
		case 7003:
			v.Link = fakeLink(6)
			v.Link.Back.Passed, v.Link.Back.Dropped = 0, linkprobe.Large
		case 7004:
			v.Mode, v.Link.Out, v.Link.Back = linkprobe.Echoes, linkprobe.Direction{}, linkprobe.Direction{}
		}
		return v
	}
	return probe.View{Link: fakeLink(20), UDP: probe.Reach{Error: "no answer"}, TCP: probe.Reach{Error: "connection refused"}, Via: []probe.Reach{{Node: "b", Error: "no answer"}}}
}

// mesh is one of a (1), b (2), c (3) and d (4), of which c does not answer and d
// hears a but is not heard, and loses some of what b sends; alone there are a and c, many have more members, of which all is well.
func (f *Node) mesh(q probe.Mesh) any {
	if n := f.crowd(); n > 0 {
		return crowdMesh(n, q.Members)
	}
	v := probe.MeshView{Members: []probe.MeshMember{
		{ID: 1, Name: "a", Self: true, Answered: true}, {ID: 2, Name: "b", Answered: true}, {ID: 3, Name: "c"}, {ID: 4, Name: "d", Answered: true},
	}}
	if len(q.Members) > 0 {
		v.Members = v.Members[:len(q.Members)]
	}
	if f.mode == "many" {
		for i := range 20 {
			v.Members = append(v.Members, probe.MeshMember{ID: core.NodeID(5 + i), Name: "m" + strconv.Itoa(5+i), Answered: true})
		}
	}
	if f.mode == "alone" {
		v.Members = []probe.MeshMember{{ID: 1, Name: "a", Self: true, Answered: true}, {ID: 3, Name: "c"}}
	}
	for _, from := range v.Members {
		for _, to := range v.Members {
			p := probe.MeshPair{From: from.ID, To: to.ID, Known: true, Arrives: true, RTT: 1250 * time.Microsecond, Status: core.Alive}
			switch {
			case from.ID == to.ID:
				continue
			case from.ID == 3:
				p.Arrives, p.RTT, p.Status = false, -1, 0
			case to.ID == 3:
				p.Known, p.Arrives, p.RTT, p.Status = false, false, -1, core.Dead
			case from.ID == 4 && to.ID == 1:
				p.Arrives, p.RTT = false, -1
			case from.ID == 1 && to.ID == 4:
				p.RTT, p.Status = -1, core.Suspect
			}
			link := fakeLink(0)
			if from.ID == 2 && to.ID == 4 {
				link = fakeLink(6)
			}
			if p.RTT >= 0 {
				p.Sent, p.Answered, p.Best, p.Worst, p.Packets = link.Sent, link.Answered, link.Best, link.Worst, link.Out
			}
			v.Pairs = append(v.Pairs, p)
		}
	}
	return v
}
