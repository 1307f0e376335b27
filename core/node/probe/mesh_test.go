package probe_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/membership/member"
	"hb/core/node/part/parttest"
	"hb/core/node/probe"
	"hb/core/wire"
)

// wantMesh awaits a mesh, and checks what is not in order: "1>2" is a direction that loses
// all packets, "1?2" one that is unknown, and "n2" a member that has not reported.
func wantMesh(m *node, id uint64, want string) probe.MeshView {
	m.net.t.Helper()
	v := await[probe.MeshView](m, id, 8*time.Second)
	var faults []string
	for _, member := range v.Members {
		if !member.Answered {
			faults = append(faults, member.Name)
		}
	}
	for _, p := range v.Pairs {
		if !p.Known {
			faults = append(faults, fmt.Sprintf("%d?%d", uint64(p.From), uint64(p.To)))
		} else if !p.Arrives {
			faults = append(faults, fmt.Sprintf("%d>%d", uint64(p.From), uint64(p.To)))
		}
	}
	if got := strings.Join(faults, " "); got != want {
		m.net.t.Errorf("faults %q, want %q", got, want)
	}
	return v
}

func wantAsks(m *node, want int) {
	m.net.t.Helper()
	if got := len(parttest.Sent[*wire.Envelope_MeshAsk](m.Cluster)); got != want {
		m.net.t.Errorf("sent %d questions, want %d", got, want)
	}
}

func TestAHealthyMeshTakesOneRound(t *testing.T) {
	_, m := newNetwork(t, 3)
	v := wantMesh(m, m.start(probe.Mesh{}), "")
	wantAsks(m, 2)
	if p := v.Pairs[5]; len(v.Pairs) != 6 || p.From != 3 || p.To != 2 || p.RTT != 2*hop || p.Status != core.Alive || p.Sent == 0 || p.Answered != p.Sent {
		t.Errorf("pairs %+v", v.Pairs)
	}
}

func TestAMeshFindsAOneWayCutAndHearsTheMemberThroughARelay(t *testing.T) {
	net, m := newNetwork(t, 3)
	net.dropDatagram = func(from, to core.NodeID) bool { return from == 1 && to == 3 }
	net.dropFrame = func(from, to core.NodeID) bool { return from == 1 && to == 3 || from == 3 && to == 1 }
	wantMesh(m, m.start(probe.Mesh{}), "1>3")
}

func TestLossInTheFirstRoundIsNotTakenForACut(t *testing.T) {
	net, m := newNetwork(t, 2)
	net.dropDatagram = func(_, _ core.NodeID) bool { return len(m.Frames) < 2 }
	wantMesh(m, m.start(probe.Mesh{}), "")
	wantAsks(m, 2)
}

func TestAMeshEndsAlthoughAMemberNeverReports(t *testing.T) {
	net, m := newNetwork(t, 2)
	net.dropFrame = always
	wantMesh(m, m.start(probe.Mesh{}), "n2")
}

func TestADeadMemberIsProbedOnlyIfNamedAndOnlyOnce(t *testing.T) {
	net, m := newNetwork(t, 3)
	net.nodes = net.nodes[:2]
	m.update(3, func(r *member.Row) { r.Status = core.Dead })
	wantMesh(m, m.start(probe.Mesh{}), "")
	wantMesh(m, m.start(probe.Mesh{Members: []core.NodeID{1, 3}}), "n3 1?3 3>1")
	wantAsks(m, 2)
}

func TestAMeshOfTooManyMembersIsRefused(t *testing.T) {
	_, m := newNetwork(t, 2)
	m.part.HandleMeshAsk(2, &wire.MeshAsk{Asker: 2, Member: 1, Whom: slices.Repeat([]uint64{2}, probe.MaxMesh+1)})
	for id := core.NodeID(3); id <= probe.MaxMesh+1; id++ {
		m.Table.Merge(m.Now, member.Evidence{Row: parttest.Row(id)})
	}
	if f := await[*core.Fault](m, m.start(probe.Mesh{}), 0); f.Code != core.CodeUsage || m.part.Next() != core.Never {
		t.Errorf("fault %v, next probe at %v", f, m.part.Next())
	}
}

func TestAQuestionIsRelayedOnlyForItsAsker(t *testing.T) {
	_, m := newNetwork(t, 4)
	ask := &wire.MeshAsk{Asker: 2, Member: 3, Whom: []uint64{2}}
	m.part.HandleMeshAsk(4, ask)
	wantAsks(m, 0)
	m.part.HandleMeshAsk(2, ask)
	wantAsks(m, 1)
}

func TestARepeatedQuestionGetsOneReportForEachSender(t *testing.T) {
	net, m := newNetwork(t, 3)
	for _, from := range []core.NodeID{2, 3, 2} {
		m.part.HandleMeshAsk(from, &wire.MeshAsk{Asker: 2, Member: 1, Whom: []uint64{2}})
	}
	net.pass(4 * time.Second)
	if len(m.Frames) != 2 || m.Frames[0].To != 2 || m.Frames[1].To != 3 || len(m.Frames[0].GetMesh().GetViews()) != 1 {
		t.Errorf("sent %v, want a report each to 2 and 3", m.Frames)
	}
}

func TestANodeMeasuresForAtMostEightMeshes(t *testing.T) {
	net, m := newNetwork(t, 2)
	for nonce := range uint64(10) {
		m.part.HandleMeshAsk(2, &wire.MeshAsk{Nonce: nonce, Asker: 2, Member: 1, Whom: []uint64{2}})
	}
	net.pass(4 * time.Second)
	measured := 0
	for _, f := range m.Frames {
		measured += len(f.GetMesh().GetViews())
	}
	if len(m.Frames) != 10 || measured != 8 {
		t.Errorf("sent %d reports with %d measurements, want 10 with 8", len(m.Frames), measured)
	}
}
