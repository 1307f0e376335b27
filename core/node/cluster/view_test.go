package cluster_test

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/membership/member"
	"hb/core/node/part/parttest"
)

func TestLookupFindsMembersByNameAndID(t *testing.T) {
	c := parttest.New(3, nil)
	c.Table.Merge(c.Now, member.Evidence{Row: parttest.Row(4)}) // not in the ledger yet
	for word, want := range map[string][]core.NodeID{"": {1, 2, 3, 4}, "n2": {2}, "n4": {4}, core.NodeID(3).String(): {3}, "n9": nil} {
		if got := c.View.Lookup(word); !slices.Equal(got, want) {
			t.Errorf("Lookup(%q) = %v, want %v", word, got, want)
		}
	}
}

func TestTheLedgerNamesMembersThatTheTableLacks(t *testing.T) {
	c := parttest.New(3, nil)
	c.Table = member.New(parttest.Row(1))
	if addr, ok := c.View.Addr(2); !ok || addr != parttest.Row(2).Addr || c.View.Name(2) != "n2" {
		t.Errorf("member 2 is %q at %v", c.View.Name(2), addr)
	}
	if _, ok := c.View.Addr(9); ok || c.View.Name(9) != core.NodeID(9).String() {
		t.Errorf("an unknown member is %q, and has an address: %t", c.View.Name(9), ok)
	}
}

func TestRoles(t *testing.T) {
	c := parttest.New(4, nil)
	c.Leader = 2
	for id, want := range map[core.NodeID]string{1: "voter", 2: "leader", 4: "member", 9: "member"} {
		if got := c.View.Role(id); got != want {
			t.Errorf("Role(%v) = %s, want %s", id, got, want)
		}
	}
	c.PathDown[3] = time.Second
	if !c.View.Responsive(2) || c.View.Responsive(3) || c.View.EligibleVoters(1) != 3 {
		t.Errorf("responsive: %t and %t; eligible: %d", c.View.Responsive(2), c.View.Responsive(3), c.View.EligibleVoters(1))
	}
}

func TestTheLastLeaderAges(t *testing.T) {
	c := parttest.New(3, nil)
	c.Pass(time.Second)
	c.Leader = 0
	c.Pass(2 * time.Second)
	if v := c.View.LastLeaderView(); v.Name != "n1" || v.Age != 2*time.Second || c.View.Leaderless() != v.Age {
		t.Errorf("last leader %+v, leaderless for %v", v, c.View.Leaderless())
	}
}

func TestALaterStartIsNotUpUntilTheLedgerHasIt(t *testing.T) {
	c := parttest.New(1, nil)
	if !c.View.IsUp() {
		t.Error("the first start is not up")
	}
	c.Self.Instance++
	if c.View.IsUp() || !c.View.HasLog() {
		t.Errorf("after a restart: IsUp = %t, HasLog = %t", c.View.IsUp(), c.View.HasLog())
	}
	c.Self.Raft++
	if c.View.HasLog() {
		t.Error("a node with a new Raft ID has the log")
	}
}
