package address

import (
	"net/netip"
	"testing"

	"hb/netutil"
	"hb/netutil/nettest"
)

// advertised is what Advertise chooses in a namespace.
func advertised(n *nettest.Namespace, w Wanted) string {
	n.T.Helper()
	var got netip.Addr
	var err error
	n.Do(func() { got, err = Advertise(w) })
	if err != nil {
		return err.Error()
	}
	return got.String()
}

// Machines with Docker all have 172.17.0.1.
func TestContainerBridgeIsAdvertisedLast(t *testing.T) {
	me, peer := nettest.NewNamespace(t), nettest.NewNamespace(t)
	me.IP("link add docker0 type bridge")
	me.IP("addr add 172.17.0.1/16 dev docker0")
	me.IP("link set docker0 up")
	me.IP("link add inside type veth peer name inside-end") // a container
	me.IP("link set inside master docker0 up")
	if got := advertised(me, Wanted{}); got != "172.17.0.1" {
		t.Errorf("alone: %s", got)
	}
	// Not even a private address: any that leads out is better.
	nettest.Cable(me, peer, "wan", "198.18.5.1/24", "198.18.5.2/24")
	if got := advertised(me, Wanted{}); got != "198.18.5.1" {
		t.Errorf("beside a cable: %s", got)
	}
	for a, leads := range map[string]bool{"172.17.0.1": false, "198.18.5.1": true, "198.18.5.2": false} {
		me.Do(func() {
			choice := Advertiser{Current: netip.MustParseAddr(a)}
			if why, err := choice.Check(0, Wanted{}, Evidence{}); err != nil || (why == "") != leads || choice.Current.String() != "198.18.5.1" {
				t.Errorf("from %s to %v: %q, %v", a, choice.Current, why, err)
			}
		})
	}
	if got := advertised(me, Wanted{Only: []string{"docker0"}}); got != "172.17.0.1" {
		t.Errorf("asked for: %s", got)
	}
}

// A bridge that virtual machines share with the network card has the machine's address.
func TestABridgeWithACardInItLeadsOut(t *testing.T) {
	me := nettest.NewNamespace(t)
	me.IP("link add under type veth peer name under-end")
	me.IP("link add link under name card type macvlan") // neither a veth nor a tap
	me.IP("link add br0 type bridge")
	me.IP("link set card master br0 up")
	me.IP("addr add 192.168.1.1/24 dev br0")
	me.IP("link set br0 up")
	me.IP("link add virbr0 type bridge")
	me.IP("addr add 10.0.0.1/24 dev virbr0")
	me.IP("link set virbr0 up")
	if got := advertised(me, Wanted{}); got != "192.168.1.1" {
		t.Errorf("got %s", got)
	}
}

func TestRouteToAMemberChoosesTheAddress(t *testing.T) {
	me, home, office := nettest.NewNamespace(t), nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(me, home, "home", "10.1.0.1/24", "10.1.0.2/24")
	nettest.Cable(me, office, "office", "198.18.5.1/24", "198.18.5.2/24")
	for toward, want := range map[string]string{"198.18.5.2": "198.18.5.1", "10.1.0.2": "10.1.0.1", "203.0.113.9": "10.1.0.1", "127.0.0.1": "10.1.0.1"} {
		if got := advertised(me, Wanted{Toward: []netip.Addr{netip.MustParseAddr(toward)}}); got != want {
			t.Errorf("toward %s: %s, not %s", toward, got, want)
		}
	}
	if got := advertised(me, Wanted{Only: []string{"home"}, Toward: []netip.Addr{netip.MustParseAddr("198.18.5.2")}}); got != "10.1.0.1" {
		t.Errorf("over an interface that is not chosen: %s", got)
	}
}

func TestAnAddressThatTheKernelDropsByItselfComesLast(t *testing.T) {
	me, peer := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(me, peer, "eth", "127.1.2.3/32", "127.1.2.4/32")
	me.IP("addr add 2001:db8::1/64 dev eth nodad preferred_lft 0")
	me.IP("addr add 2001:db8::2/64 dev eth nodad")
	if got := advertised(me, Wanted{Only: []string{"eth"}}); got != "2001:db8::2" {
		t.Errorf("got %s", got)
	}
}

func TestAnAddressThatMayMoveToAnotherMachineComesLast(t *testing.T) {
	me, peer := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(me, peer, "eth", "10.0.0.13/24", "10.0.0.14/24")
	me.IP("addr add 10.0.0.5/24 dev eth valid_lft 60 preferred_lft 60") // as hb lock --address does
	me.IP("addr add 10.0.0.4/32 dev eth")                               // as keepalived does
	if got := advertised(me, Wanted{}); got != "10.0.0.13" {
		t.Errorf("got %s", got)
	}
}

func TestThePreferredAddressWinsOnlyWhereItWasChosen(t *testing.T) {
	eth := netutil.Interface{Name: "eth", Addrs: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/24"), netip.MustParsePrefix("10.0.1.1/24")}}
	words := []string{"10.0.9.9", "10.0.0.1", "10.0.1.1"}
	for preferred, want := range map[string]string{"10.0.1.1": "10.0.1.1", "10.0.9.9": "10.0.0.1", "1.2.3.4": "10.0.0.1"} {
		got, ok := pick(words, []netutil.Interface{eth}, netip.MustParseAddr(preferred))
		if !ok || got.String() != want {
			t.Errorf("preferring %s: %v, %v; want %s", preferred, got, ok, want)
		}
	}
	if got, ok := pick(words, nil, netip.Addr{}); ok {
		t.Errorf("of no interface: %v", got)
	}
}

func TestThePrivateAddressIsAdvertisedBeforeThePublicOne(t *testing.T) {
	me, peer := nettest.NewNamespace(t), nettest.NewNamespace(t)
	me.IP("link set lo up")
	nettest.Cable(me, peer, "wan", "198.18.5.1/24", "198.18.5.2/24") // stands for neither
	for _, step := range []struct{ setup, want string }{
		{"addr add 8.8.4.1/24 dev wan", "8.8.4.1"},
		{"addr add 2001:db8::1/64 dev wan nodad", "8.8.4.1"},
		{"link add lan type veth peer name lan-end", "8.8.4.1"},
		{"addr add 192.168.7.1/24 dev lan", "8.8.4.1"}, // lan is down
		{"link set lan up", "192.168.7.1"},
		{"link add br0 type veth peer name br0-end", "192.168.7.1"},
		{"addr add 172.17.0.1/16 dev br0", "192.168.7.1"},
		{"route add default via 192.168.7.254", "192.168.7.1"},
		{"link set br0 up", "192.168.7.1"}, // the bridge does not lead out
	} {
		me.IP(step.setup)
		var got netip.Addr
		var err error
		me.Do(func() { got, err = Advertise(Wanted{}) })
		if err != nil || got.String() != step.want {
			t.Fatalf("after %q: %v, %v; want %s", step.setup, got, err, step.want)
		}
	}
	for only, want := range map[string]string{"wan": "8.8.4.1", "br0": "172.17.0.1", "lo": "127.0.0.1"} {
		var got netip.Addr
		var err error
		me.Do(func() { got, err = Advertise(Wanted{Only: []string{only}}) })
		if err != nil || got.String() != want {
			t.Fatalf("%s: %v, %v; want %s", only, got, err, want)
		}
	}
}

// A node that is bound to 0.0.0.0 is not to be reached by IPv6.
func TestAdvertisedFamilyMatchesTheSocket(t *testing.T) {
	me, peer := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(me, peer, "wan", "127.1.2.3/32", "127.1.2.4/32") // loopback's
	me.IP("addr del 127.1.2.3/32 dev wan")
	me.IP("addr add 2001:db8::1/64 dev wan nodad")
	for _, step := range []struct {
		setup, want string
		ipv4        bool
	}{
		{"addr show", "2001:db8::1", false},
		{"addr show", "", true},
		{"addr add 169.254.5.1/16 dev wan", "", true},
		{"addr add 198.18.5.1/24 dev wan", "198.18.5.1", true}, // neither private nor public
		{"addr show", "198.18.5.1", false},
	} {
		me.IP(step.setup)
		var got netip.Addr
		var err error
		me.Do(func() { got, err = Advertise(Wanted{IPv4: step.ipv4}) })
		if (err == nil) != (step.want != "") || err == nil && got.String() != step.want {
			t.Errorf("after %q: %v, %v; want %q", step.setup, got, err, step.want)
		}
	}
}

func TestLoopbackAloneIsNotAdvertised(t *testing.T) {
	me := nettest.NewNamespace(t)
	me.IP("link set lo up")
	var err error
	me.Do(func() { _, err = Advertise(Wanted{}) })
	if err == nil {
		t.Fatal("no error")
	}
}
