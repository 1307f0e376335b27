package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/node/probe"
	"hb/core/node/status"
)

// meshOf asks a host for the mesh, and gives what became of packets between
// hosts: "+" answered, ">" arrives only, "x" lost, "?" unknown.
func meshOf(t *testing.T, w *World, host int) [][]string {
	t.Helper()
	v := answer[probe.MeshView](t, w, w.Ask(host, probe.Mesh{}))
	at := map[core.NodeID]int{}
	for _, m := range v.Members {
		for i, h := range w.hosts {
			if h.name == m.Name {
				at[m.ID] = i
			}
		}
	}
	got := make([][]string, len(w.hosts))
	for i := range got {
		got[i] = make([]string, len(w.hosts))
	}
	for _, p := range v.Pairs {
		mark := "?"
		switch {
		case p.RTT >= 0:
			mark = "+"
		case p.Known && p.Arrives:
			mark = ">"
		case p.Known:
			mark = "x"
		}
		got[at[p.From]][at[p.To]] = mark
	}
	return got
}

// marked wants all pairs to be answered but those listed, and those to be so.
func marked(t *testing.T, got [][]string, but map[[2]int]string) {
	t.Helper()
	for i := range got {
		for j := range got {
			want := but[[2]int{i, j}]
			if want == "" {
				want = "+"
			}
			if i != j && got[i][j] != want {
				t.Errorf("from host %d to host %d it is %q, not %q", i, j, got[i][j], want)
			}
		}
	}
}

func TestAMeshShowsWhichDirectionIsCutWhoeverAsks(t *testing.T) {
	w := startCluster(t, 410, 5)
	marked(t, meshOf(t, w, 0), nil)
	w.Cut(1, 3)
	for asker := range 5 { // also those whose own streams the cut breaks
		marked(t, meshOf(t, w, asker), map[[2]int]string{{1, 3}: "x", {3, 1}: ">"})
	}
	w.Heal()
	w.Kill(4)
	dead := map[[2]int]string{}
	for i := range 4 {
		dead[[2]int{i, 4}], dead[[2]int{4, i}] = "?", "x"
	}
	marked(t, meshOf(t, w, 2), dead)
}

func TestAMeshSurvivesLossAndTheLossOfItsAsker(t *testing.T) {
	w := startCluster(t, 411, 7)
	w.SetNetwork(Network{Delay: w.network.is.Delay, Jitter: w.network.is.Jitter, Loss: 0.2, Duplicate: 0.2, Reorder: 0.3})
	arrive := 0
	for _, row := range meshOf(t, w, 3) {
		for _, mark := range row {
			if mark == "+" || mark == ">" {
				arrive++
			}
		}
	}
	if arrive < 7*6-1 {
		t.Errorf("at 20 %% loss %d of 42 directions arrive", arrive)
	}
	c := w.Ask(1, probe.Mesh{})
	w.Kill(1)
	until(t, w, 10*time.Second, func() bool { return c.Done })
	w.Restart(1)
	reach(t, w, 30*time.Second, node.Condition{Kind: "members", N: 7})
}

func TestAMeshOfBusyMachinesFindsNoCutButOneThatIsThere(t *testing.T) {
	w := startCluster(t, 412, 12)
	ordinary := w.network.is
	w.SetNetwork(Network{Delay: 600 * time.Millisecond, Jitter: 50 * time.Millisecond})
	marked(t, meshOf(t, w, 0), nil)
	w.SetNetwork(ordinary)
	reach(t, w, 30*time.Second, node.Condition{Kind: "members", N: 12})
	c := w.Ask(0, probe.Mesh{})
	for _, host := range []int{2, 3, 5, 7, 11} {
		w.Pause(host, time.Second)
	}
	for _, p := range answer[probe.MeshView](t, w, c).Pairs {
		if p.RTT < 0 {
			t.Errorf("from %v to %v no ping was answered, though the members only paused", p.From, p.To)
		}
	}
	w.Cut(1, 3)
	marked(t, meshOf(t, w, 0), map[[2]int]string{{1, 3}: "x", {3, 1}: ">"})
}

func TestMembersShowsNoStaleRoundTripTime(t *testing.T) {
	w := startCluster(t, 413, 3)
	other := func() status.MemberView {
		for _, m := range answer[status.MembersView](t, w, w.Ask(0, status.GetMembers{})).Members {
			if m.Name == w.hosts[1].name {
				return m
			}
		}
		t.Fatal("the member is not listed")
		return status.MemberView{}
	}
	soon := func(what string, holds func(status.MemberView) bool) {
		t.Helper()
		for range 8 {
			if err := w.For(time.Second); err != nil {
				t.Fatal(err)
			}
			if holds(other()) {
				return
			}
		}
		t.Fatalf("%s: %+v", what, other())
	}
	soon("a fast link", func(m status.MemberView) bool { return m.RTT > 0 && m.RTT < 10*time.Millisecond && m.LastContact != 0 })
	w.SetNetwork(Network{Delay: 300 * time.Millisecond, Jitter: time.Millisecond})
	soon("a slow link", func(m status.MemberView) bool { return m.RTT >= 600*time.Millisecond && m.RTT < 650*time.Millisecond })
	p := answer[probe.View](t, w, w.Ask(0, probe.Target{Node: other().ID}))
	if !p.TCP.OK || p.Link.Answered != p.Link.Sent || p.UDP.RTT < 600*time.Millisecond || len(p.Via) != 1 || !p.Via[0].OK {
		t.Errorf("a probe of the slow link: %+v", p)
	}
	w.Cut(1, 0)
	soon("a cut link", func(m status.MemberView) bool { return m.RTT < 0 })
	last := other().LastContact
	if err := w.For(5 * time.Second); err != nil || other().LastContact != last {
		t.Errorf("contact goes on across a cut: %v", err)
	}
}

func TestALargeMeshReportsOnlyLossThatLasts(t *testing.T) {
	w := startCluster(t, 414, 10)
	ordinary, lossy := w.network.is, w.network.is
	lossy.Loss = 0.1
	lost := func(c *Call) (n int) {
		for _, p := range answer[probe.MeshView](t, w, c).Pairs {
			n += p.Packets.Sent - p.Packets.Received
		}
		return n
	}
	w.SetNetwork(lossy)
	if n := lost(w.Ask(0, probe.Mesh{})); n < 200 {
		t.Errorf("at 10 %% loss %d packets are lost", n)
	}
	c := w.Ask(0, probe.Mesh{})
	if err := w.For(200 * time.Millisecond); err != nil {
		t.Fatal(err)
	}
	w.SetNetwork(ordinary)
	if n := lost(c); n > 0 {
		t.Errorf("%d packets count as lost after the loss has ended", n)
	}
}
