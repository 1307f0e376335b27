package node

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"hb/core/node/status"
	"hb/core/node/workers"
)

func TestTheStatusNamesAUsedUpShareForAMinute(t *testing.T) {
	s := found(t)
	s.one(workers.Crowded{Pool: "spot"})
	if got := s.one(status.Get{}).(status.View).Faults.FullShares; len(got) != 1 || got[0].Pool != "spot" || got[0].Resource != "connections" {
		t.Errorf("got %v, want the connections of spot", got)
	}
	s.pass(time.Minute)
	if got := s.one(status.Get{}).(status.View).Faults.FullShares; len(got) != 0 {
		t.Errorf("got %v a minute later, want none", got)
	}
}

func TestAFloodOfBadInputSilencesANodeOnlyForAWhile(t *testing.T) {
	s := found(t)
	from := netip.MustParseAddr("10.1.0.0")
	complain := func() {
		from = from.Next()
		s.tell(Frame{From: netip.AddrPortFrom(from, 7117), Data: []byte("nonsense")})
	}
	for range 2 * complaintsMost {
		complain()
	}
	if n := len(s.warned); n != complaintsMost+1 || !strings.Contains(s.warned[n-1], "for 10m") {
		t.Errorf("got %d warnings that end with %q, want %d and the length of the pause", n, s.warned[n-1], complaintsMost+1)
	}
	s.now = s.now.Add(complaintsPause)
	s.warned = nil
	complain()
	if got := strings.Join(s.warned, "\n"); !strings.Contains(got, from.String()) {
		t.Errorf("got %q after the pause, want a line about %v", got, from)
	}
}
