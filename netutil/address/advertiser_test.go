package address

import (
	"net/netip"
	"testing"
	"time"

	"hb/netutil/nettest"
	"hb/netutil/stream"
)

const (
	atLAN, atNAT, atVPN = "10.9.0.3", "10.0.2.15", "100.64.0.3"
	atFloating, atLock  = "10.9.0.100", "10.9.0.10"
	atOld, atNew, atULA = "2001:db8:1::3", "2001:db8:2::3", "fd00::3"
	atBridge, atGone    = "172.17.0.1", "10.7.0.3"
	testWindow          = 3 * time.Second
)

// ip parses an address; "" is the zero Addr.
func ip(text string) netip.Addr {
	if text == "" {
		return netip.Addr{}
	}
	return netip.MustParseAddr(text)
}

func machineAddrs() localAddrs {
	addr := func(link int, prefix string, r rank) localAddr {
		return localAddr{Prefix: netip.MustParsePrefix(prefix), link: link, rank: r, inner: link == 9}
	}
	return localAddrs{
		addr(1, atLAN+"/24", rankStable), addr(1, atFloating+"/32", rankExtra), addr(1, atLock+"/16", rankShared),
		addr(2, atNAT+"/24", rankStable),
		addr(3, atVPN+"/32", rankExtra),
		addr(4, "10.8.0.9/24", rankShared),
		addr(5, "fe80::3/64", rankStable), addr(5, atOld+"/64", rankDeprecated), addr(5, "2001:db8:2::abc/64", rankTemporary),
		addr(5, atULA+"/64", rankStable), addr(5, atNew+"/64", rankStable),
		addr(6, "2001:db8:6::3/64", rankDeprecated), addr(6, "2001:db8:7::3/64", rankTemporary),
		addr(9, atBridge+"/16", rankStable),
	}
}

// dialledFrom returns a busy stream to a peer, and acceptedAt one that the peer has dialled.
func dialledFrom(local string, peer stream.PeerID) stream.Contact {
	return stream.Contact{Peer: peer, Local: ip(local), Remote: ip("192.0.2.1")}
}

func acceptedAt(local string, peer stream.PeerID) stream.Contact {
	c := dialledFrom(local, peer)
	c.Accepted = true
	return c
}

// run steps once a second, and returns the seconds at which the address changed.
func (a *Advertiser) run(from, to int, fresh string, heard stream.PeerID, contacts ...stream.Contact) (moves []int) {
	e := Evidence{Window: testWindow, Contacts: contacts}
	if heard != 0 {
		e.Heard = map[stream.PeerID]bool{heard: true}
	}
	for s := from; s < to; s++ {
		if a.step(time.Duration(s)*time.Second, machineAddrs(), func() netip.Addr { return ip(fresh) }, e) != "" {
			moves = append(moves, s)
		}
	}
	return moves
}

func TestAnAddressChangesOnlyOnEvidence(t *testing.T) {
	type contacts = []stream.Contact
	for _, c := range []struct {
		name                    string
		current, earlier, fresh string
		heard                   stream.PeerID
		contacts                contacts
		want                    string
	}{
		{"a route alone", atLAN, "", atVPN, 0, nil, atLAN},
		{"a founder is dialled at another card", atNAT, "", atNAT, 0, contacts{acceptedAt(atLAN, 1)}, atLAN},
		{"a member answers over a late VPN", atNAT, "", atNAT, 0, contacts{dialledFrom(atVPN, 1)}, atVPN},
		{"most peers win, not most streams", atNAT, "", "", 0,
			contacts{dialledFrom(atLAN, 1), acceptedAt(atLAN, 1), dialledFrom(atLAN, 1), acceptedAt(atVPN, 2), dialledFrom(atVPN, 3)}, atVPN},
		{"one member's datagrams keep it", atLAN, "", atVPN, 3, contacts{acceptedAt(atVPN, 1), acceptedAt(atVPN, 2)}, atLAN},
		{"one member's stream keeps it", atLAN, "", atVPN, 0, contacts{acceptedAt(atVPN, 1), idleFor(acceptedAt(atLAN, 3), 2*testWindow)}, atLAN},
		{"a long silent stream does not keep it", atLAN, "", "", 0, contacts{acceptedAt(atVPN, 1), idleFor(acceptedAt(atLAN, 3), time.Minute)}, atVPN},
		{"a stream out through NAT does not keep it", atNAT, "", "", 0, contacts{dialledFrom(atNAT, 1), acceptedAt(atVPN, 2)}, atVPN},
		{"a stream to itself does not keep it", atNAT, "", "", 0, contacts{withRemote(acceptedAt(atNAT, 9), atNAT), acceptedAt(atLAN, 1)}, atLAN},
		{"a stream within the machine", atNAT, "", "", 0, contacts{withRemote(acceptedAt(atLAN, 1), atVPN)}, atNAT},
		{"a stream from before a partition", atLAN, "", "", 0, contacts{idleFor(dialledFrom(atVPN, 1), testWindow)}, atLAN},
		{"a stream on an interface that is not chosen", atNAT, "", "", 0, contacts{acceptedAt(atGone, 1)}, atNAT},
		{"a link-local stream", atNAT, "", "", 0, contacts{acceptedAt("fe80::3", 1)}, atNAT},
		{"a floating seed", atLAN, "", "", 0, contacts{acceptedAt(atFloating, 1)}, atLAN},
		{"a floating seed leads to its card", atNAT, "", "", 0, contacts{acceptedAt(atFloating, 1)}, atLAN},
		{"a route that begins at a single address", atLAN, "", "", 0, contacts{dialledFrom(atFloating, 1)}, atFloating},
		{"a lock's address leads to its card", atNAT, "", "", 0, contacts{dialledFrom(atLock, 1)}, atLAN},
		{"a card with only a lock's address", atNAT, "", "", 0, contacts{acceptedAt("10.8.0.9", 1)}, atNAT},
		{"a privacy address leads to its network", atNAT, "", "", 0, contacts{dialledFrom("2001:db8:2::abc", 1)}, atNew},

		{"gone", atGone, "", atNAT, 0, nil, atNAT},
		{"gone, and nothing is left", atGone, "", "", 0, nil, atGone},
		{"gone, and only a lock's address is left", atGone, "", "10.8.0.9", 0, nil, atGone},
		{"gone, and only a bridge is left", atGone, "", atBridge, 0, nil, atGone},
		{"a bridge that nobody reaches", atBridge, "", atLAN, 0, nil, atLAN},
		{"a bridge that works", atBridge, "", atLAN, 1, nil, atBridge},
		{"deprecated", atOld, "", atNew, 1, nil, atNew},
		{"deprecated, and the routes begin at another card", atOld, "", atLAN, 1, nil, atULA},
		{"deprecated, and its successor is tentative", "2001:db8:6::3", "", atLAN, 1, nil, "2001:db8:6::3"},

		{"a member misses it at its earlier address", atLAN, atVPN, "", 1, contacts{dialledFrom(atVPN, 2)}, atVPN},
		{"nobody misses it at its earlier address", atLAN, atVPN, "", 1, contacts{dialledFrom(atVPN, 1)}, atLAN},
		{"nobody answers at its earlier address", atLAN, atVPN, "", 1, contacts{dialledFrom(atNAT, 2)}, atLAN},
	} {
		a := Advertiser{Current: ip(c.current), Earlier: ip(c.earlier)}
		if moves := a.run(0, 600, c.fresh, c.heard, c.contacts...); a.Current != ip(c.want) || len(moves) > 1 {
			t.Errorf("%s: at %v after moves at %v; want %s", c.name, a.Current, moves, c.want)
		}
	}
}

func TestAMemberThatIsHeardAgainEndsTheDoubt(t *testing.T) {
	a := Advertiser{Current: ip(atLAN)}
	for s := 0; s < 40; s += 4 {
		a.run(s, s+3, "", 0, dialledFrom(atVPN, 1))
		a.run(s+3, s+4, "", 1, dialledFrom(atVPN, 1))
	}
	if a.Current != ip(atLAN) || a.Doubts() {
		t.Errorf("%+v", a)
	}
}

func TestUnreachableMachineBacksOff(t *testing.T) {
	a := Advertiser{Current: ip(atLAN)}
	if moves := a.run(0, 600, "", 0, dialledFrom(atVPN, 1), dialledFrom(atNAT, 2)); len(moves) < 2 || len(moves) > 8 {
		t.Errorf("moves at %v", moves)
	}
}

func TestPeersInTwoNetworksDoNotPullTheAddressToAndFro(t *testing.T) {
	a := Advertiser{Current: ip(atLAN), Proven: ip(atVPN)}
	moves := 0
	for s := range 600 {
		contacts := []stream.Contact{acceptedAt(atLAN, 1), dialledFrom(atVPN, 2)}
		if a.Current == ip(atVPN) {
			contacts = []stream.Contact{dialledFrom(atLAN, 1), acceptedAt(atVPN, 2)}
		}
		moves += len(a.run(s, s+1, "", 0, contacts...))
	}
	if moves != 1 || a.Current != ip(atVPN) || a.Proven != a.Current {
		t.Errorf("%d moves: %+v", moves, a)
	}
}

func TestAProvenAddressComesFirstAtTheStart(t *testing.T) {
	me, peer := nettest.NewNamespace(t), nettest.NewNamespace(t)
	me.IP("link set lo up")
	nettest.Cable(me, peer, "nat", atNAT+"/24", "10.0.2.2/24")
	nettest.Cable(me, peer, "eth", atLAN+"/24", "10.9.0.1/24")
	me.IP("addr add " + atFloating + "/32 dev eth")
	for _, c := range []struct{ proven, seed, want string }{
		{atLAN, "10.0.2.2", atLAN},
		{atGone, "10.0.2.2", atNAT},
		{atFloating, "10.0.2.2", atNAT},
		{"", atFloating, atLAN},
	} {
		if got := advertised(me, Wanted{Proven: ip(c.proven), Toward: []netip.Addr{ip(c.seed)}}); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func idleFor(c stream.Contact, d time.Duration) stream.Contact {
	c.Idle = d
	return c
}

func withRemote(c stream.Contact, remote string) stream.Contact {
	c.Remote = ip(remote)
	return c
}
