package netutil

import (
	"net/netip"
	"testing"
)

// advertised is what Advertise chooses in a namespace.
func (n *namespace) advertised(w Wanted) string {
	n.t.Helper()
	var got netip.Addr
	var err error
	n.do(func() { got, err = Advertise(w) })
	if err != nil {
		return err.Error()
	}
	return got.String()
}

// Machines with Docker all have 172.17.0.1.
func TestTheBridgeOfContainersIsToldToOthersOnlyWhereThereIsNothingElse(t *testing.T) {
	me, peer := newNamespace(t), newNamespace(t)
	me.ip("link add docker0 type bridge")
	me.ip("addr add 172.17.0.1/16 dev docker0")
	me.ip("link set docker0 up")
	me.ip("link add inside type veth peer name inside-end") // a container
	me.ip("link set inside master docker0 up")
	if got := me.advertised(Wanted{}); got != "172.17.0.1" {
		t.Errorf("alone: %s", got)
	}
	// Not even a private address: any that leads out is better.
	cable(me, peer, "wan", "198.18.5.1/24", "198.18.5.2/24")
	if got := me.advertised(Wanted{}); got != "198.18.5.1" {
		t.Errorf("beside a cable: %s", got)
	}
	for a, leads := range map[string]bool{"172.17.0.1": false, "198.18.5.1": true, "198.18.5.2": false} {
		me.do(func() {
			choice := Advertiser{Current: netip.MustParseAddr(a)}
			if why, err := choice.Check(0, Wanted{}, Evidence{}); err != nil || (why == "") != leads || choice.Current.String() != "198.18.5.1" {
				t.Errorf("from %s to %v: %q, %v", a, choice.Current, why, err)
			}
		})
	}
	if got := me.advertised(Wanted{Only: []string{"docker0"}}); got != "172.17.0.1" {
		t.Errorf("asked for: %s", got)
	}
}

// A bridge that virtual machines share with the network card has the machine's address.
func TestABridgeWithACardInItLeadsOut(t *testing.T) {
	me := newNamespace(t)
	me.ip("link add under type veth peer name under-end")
	me.ip("link add link under name card type macvlan") // neither a veth nor a tap
	me.ip("link add br0 type bridge")
	me.ip("link set card master br0 up")
	me.ip("addr add 192.168.1.1/24 dev br0")
	me.ip("link set br0 up")
	me.ip("link add virbr0 type bridge")
	me.ip("addr add 10.0.0.1/24 dev virbr0")
	me.ip("link set virbr0 up")
	if got := me.advertised(Wanted{}); got != "192.168.1.1" {
		t.Errorf("got %s", got)
	}
}

func TestTheWayToAKnownMemberSaysWhichAddressIsBest(t *testing.T) {
	me, home, office := newNamespace(t), newNamespace(t), newNamespace(t)
	cable(me, home, "home", "10.1.0.1/24", "10.1.0.2/24")
	cable(me, office, "office", "198.18.5.1/24", "198.18.5.2/24")
	for toward, want := range map[string]string{"198.18.5.2": "198.18.5.1", "10.1.0.2": "10.1.0.1", "203.0.113.9": "10.1.0.1", "127.0.0.1": "10.1.0.1"} {
		if got := me.advertised(Wanted{Toward: []netip.Addr{netip.MustParseAddr(toward)}}); got != want {
			t.Errorf("toward %s: %s, not %s", toward, got, want)
		}
	}
	if got := me.advertised(Wanted{Only: []string{"home"}, Toward: []netip.Addr{netip.MustParseAddr("198.18.5.2")}}); got != "10.1.0.1" {
		t.Errorf("over an interface that is not chosen: %s", got)
	}
}

func TestAnAddressThatTheKernelDropsByItselfComesLast(t *testing.T) {
	me, peer := newNamespace(t), newNamespace(t)
	cable(me, peer, "eth", "127.1.2.3/32", "127.1.2.4/32")
	me.ip("addr add 2001:db8::1/64 dev eth nodad preferred_lft 0")
	me.ip("addr add 2001:db8::2/64 dev eth nodad")
	if got := me.advertised(Wanted{Only: []string{"eth"}}); got != "2001:db8::2" {
		t.Errorf("got %s", got)
	}
}

func TestAnAddressThatMayMoveToAnotherMachineComesLast(t *testing.T) {
	me, peer := newNamespace(t), newNamespace(t)
	cable(me, peer, "eth", "10.0.0.13/24", "10.0.0.14/24")
	me.ip("addr add 10.0.0.5/24 dev eth valid_lft 60 preferred_lft 60") // as hb lock --address does
	me.ip("addr add 10.0.0.4/32 dev eth")                               // as keepalived does
	if got := me.advertised(Wanted{}); got != "10.0.0.13" {
		t.Errorf("got %s", got)
	}
}
