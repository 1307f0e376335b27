package address

import (
	"encoding/json"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"hb/netutil/stream"
)

// A host has three cards, of which it begins on the first, and one peer on all of them.
type host struct {
	Advertiser
	gone, cut [3]bool // the card has lost its address; its packets are dropped
	now       time.Duration
	moves     int
}

var cards = []netip.Addr{ip(atLAN), ip("198.51.100.3"), ip(atNAT)}

func newHost() *host {
	h := &host{Advertiser: Advertiser{Current: cards[0]}}
	h.pass(time.Minute)
	return h
}

func (h *host) works(a netip.Addr) bool {
	i := slices.Index(cards, a)
	return !h.gone[i] && !h.cut[i]
}

func (h *host) pass(d time.Duration) {
	for end := h.now + d; h.now < end; {
		h.now += 2 * time.Second
		var local localAddrs
		var fresh netip.Addr
		e := Evidence{Window: testWindow}
		for i, a := range cards {
			if !h.gone[i] {
				local, fresh = append(local, localAddr{Prefix: netip.PrefixFrom(a, 24), link: i + 1}), a
			}
			if h.works(a) {
				e.Contacts = append(e.Contacts, stream.Contact{Peer: 1, Local: a, Remote: ip("192.0.2.1"), Accepted: a == h.Current})
			}
		}
		if due := h.Homes.Due(h.now); slices.ContainsFunc(due, h.works) {
			e.Home = due[slices.IndexFunc(due, h.works)]
		}
		if h.step(h.now, local, func() netip.Addr { return fresh }, e) != "" {
			h.moves++
		}
	}
}

// restart keeps only what a node stores.
func (h *host) restart(t *testing.T) {
	stored, err := json.Marshal(h.Homes)
	h.Advertiser = Advertiser{Current: h.Proven, Proven: h.Proven, Fallback: h.Fallback}
	if err != nil || json.Unmarshal(stored, &h.Homes) != nil {
		t.Fatal(err)
	}
	if h.gone[slices.Index(cards, h.Current)] && slices.Contains(h.gone[:], false) {
		h.Current = cards[slices.Index(h.gone[:], false)]
	}
}

func TestAfterAnyFaultsANodeReturnsToItsFirstAddress(t *testing.T) {
	left := 0
	for seed := range uint64(300) {
		r, h := rand.New(rand.NewPCG(seed, 0)), newHost()
		for range 1 + r.IntN(30) {
			switch i := r.IntN(3); r.IntN(5) {
			case 0:
				h.restart(t)
			case 1, 2:
				h.gone[i] = !h.gone[i]
			default:
				h.cut[i] = !h.cut[i]
			}
			stays, moves := h.Current == cards[0] && h.Proven == h.Current && h.works(cards[0]), h.moves
			h.pass(time.Second << r.IntN(9))
			if stays && h.moves > moves {
				t.Fatalf("seed %d: it has left an address that works: %+v", seed, h)
			}
		}
		h.gone, h.cut = [3]bool{}, [3]bool{}
		moves := h.moves
		h.pass(45 * time.Minute)
		if h.Current != cards[0] || h.moves > moves+1 || h.Fallback.IsValid() || len(h.Homes.Addrs) > 0 {
			t.Fatalf("seed %d: after %d more moves: %+v", seed, h.moves-moves, h)
		}
		left += h.moves - moves
	}
	if left < 100 {
		t.Errorf("only %d seeds had to return", left)
	}
}

func TestAnAddressThatComesAndGoesIsNotFollowed(t *testing.T) {
	h := newHost()
	blink := func(then time.Duration) {
		h.gone[0] = true
		h.pass(4 * time.Second)
		h.gone[0] = false
		if h.Fallback != cards[0] {
			t.Fatalf("no fallback: %+v", h)
		}
		h.pass(then)
	}
	for range 500 {
		blink(time.Minute)
	}
	if h.moves > 7 {
		t.Errorf("%d moves", h.moves)
	}
	h.pass(2 * time.Hour)
	blink(16 * time.Second)
	if h.Current != cards[0] {
		t.Errorf("after calm hours it still hesitates: %+v", h)
	}
}

func TestANodeDoesNotReturnWhereNobodyReachesIt(t *testing.T) {
	h := newHost()
	h.cut[0] = true
	h.pass(time.Hour)
	if h.moves != 1 {
		t.Errorf("%+v", h)
	}
}

func TestANewAddressOnTheSameCardIsNoFallback(t *testing.T) {
	h := newHost()
	next := localAddrs{{Prefix: netip.MustParsePrefix("10.1.0.7/24"), link: 1}}
	h.step(h.now, next, next[0].Addr, Evidence{Window: testWindow})
	if h.Current != next[0].Addr() || h.Fallback.IsValid() {
		t.Errorf("%+v", h)
	}
}
