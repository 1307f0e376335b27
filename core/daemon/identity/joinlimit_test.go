package identity

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestRefusalsAreSummarisedOnceAMinute(t *testing.T) {
	var k joinLimiter
	at, now := netip.MustParseAddr("192.0.2.7"), time.Unix(1e9, 0)
	var said []string
	for range 300 {
		said = append(said, k.refused(at, now, "refused 192.0.2.7")...)
		now = now.Add(500 * time.Millisecond)
	}
	if got := fmt.Sprint(said); got != "[refused 192.0.2.7 refused 119 more requests to join from 192.0.2.7 in 1m refused 120 more requests to join from 192.0.2.7 in 1m]" {
		t.Errorf("said %s", got)
	}
	other := k.refused(netip.MustParseAddr("192.0.2.8"), now.Add(time.Hour), "another")
	if len(other) != 2 || !strings.Contains(other[0], "refused 60 more requests") || other[1] != "another" || len(k.buckets) != 1 {
		t.Errorf("said %q, and %d addresses are remembered", other, len(k.buckets))
	}
}

func TestJoinLimitIsPerAddress(t *testing.T) {
	var k joinLimiter
	now := time.Unix(1e9, 0)
	bad, good := netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("2001:db8:0:1::1")
	for i := range refusalBurst {
		if k.exceeded(bad, now) {
			t.Fatalf("after %d", i)
		}
		k.refused(bad, now, "x")
	}
	if same := bad.Next(); !k.exceeded(bad, now) || !k.exceeded(same, now) || k.exceeded(good, now) {
		t.Error("not the whole of the host's network, and that alone, is held off")
	}
	if k.exceeded(bad, now.Add(2*refusalEvery)) {
		t.Error("it is held off for ever")
	}
}

func TestJoinLimiterIsBounded(t *testing.T) {
	var k joinLimiter
	now, at, lines := time.Unix(1e9, 0), netip.MustParseAddr("10.0.0.0"), 0
	for range 2 * maxAddresses {
		at = at.Next()
		lines += len(k.refused(at, now, "x"))
	}
	if len(k.buckets) > maxAddresses+1 || lines > maxAddresses+1 {
		t.Errorf("%d addresses are remembered, and %d lines were said", len(k.buckets), lines)
	}
	if !k.exceeded(at, now) || k.exceeded(netip.MustParseAddr("10.0.0.1"), now) {
		t.Error("the addresses beyond are not counted as one")
	}
}
