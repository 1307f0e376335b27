package datagram

import (
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil/nettest"
)

// Where beacons are sent here.
const (
	beaconPort  = 7118
	beaconGroup = "239.192.71.18"
)

// receiver is a beacon with what it hears.
type receiver struct {
	*Beacon
	t     *testing.T
	heard chan Received
}

// warm is what wakes a cable up: the kernel activates a new one in its own
// time, and drops what is sent before.
const warm = "are the cables in place?"

func listenBeacon(n *nettest.Namespace, only ...string) *receiver {
	n.T.Helper()
	return listenBeaconIn(n, netip.MustParseAddr(beaconGroup), only...)
}

func listenBeaconIn(n *nettest.Namespace, group netip.Addr, only ...string) *receiver {
	n.T.Helper()
	on := n.Interfaces(only...)
	var b *Beacon
	var err error
	n.Do(func() { b, err = ListenBeacon(beaconPort, group, on) })
	if err != nil {
		n.T.Fatal(err)
	}
	n.T.Cleanup(func() { _ = b.Close() })
	e := &receiver{Beacon: b, t: n.T, heard: make(chan Received, 10_000)}
	go func() {
		for {
			got, err := b.Read()
			if err != nil {
				return
			}
			e.heard <- got
		}
	}()
	return e
}

// reach sends until each of the others has heard something.
func (e *receiver) reach(others ...*receiver) {
	e.t.Helper()
	for _, other := range others {
		for deaf, late := true, time.After(nettest.Timeout); deaf; {
			if err := e.Send([]byte(warm)); err != nil {
				e.t.Fatal(err)
			}
			select {
			case <-other.heard:
				deaf = false
			case <-time.After(20 * time.Millisecond):
			case <-late:
				e.t.Fatal("nothing comes through the cable")
			}
		}
	}
}

// next is what is heard next, but for the waking up.
func (e *receiver) next() Received {
	e.t.Helper()
	for {
		if got := nettest.Await(e.t, e.heard, "a beacon"); string(got.Data) != warm {
			return got
		}
	}
}

func (e *receiver) call(text string) {
	e.t.Helper()
	if err := e.Send([]byte(text)); err != nil {
		e.t.Fatal(err)
	}
}

func TestABeaconLeavesEveryChosenInterfaceAndNoOther(t *testing.T) {
	me, left, right, other := nettest.NewNamespace(t), nettest.NewNamespace(t), nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(me, left, "left", "10.1.0.1/24", "10.1.0.2/24")
	nettest.Cable(me, right, "right", "10.2.0.1/24", "10.2.0.2/24")
	nettest.Cable(me, other, "other", "10.3.0.1/24", "10.3.0.2/24")
	// No default route anywhere: the interface alone must say where to go.
	mine, everywhere := listenBeacon(me, "left", "right"), listenBeacon(me, "other")
	l, r, o := listenBeacon(left), listenBeacon(right), listenBeacon(other)
	mine.reach(l, r)
	everywhere.reach(o)
	mine.call("anybody?")
	mine.call("the end")
	for _, want := range []struct {
		at   *receiver
		from string
	}{{l, "10.1.0.1"}, {r, "10.2.0.1"}} {
		for _, text := range []string{"anybody?", "the end"} {
			for range 3 { // broadcast to all, to the subnet, and multicast
				if got := want.at.next(); string(got.Data) != text || got.From.Addr() != netip.MustParseAddr(want.from) {
					t.Fatalf("heard %q from %v; want %q from %s", got.Data, got.From, text, want.from)
				}
			}
		}
	}
	everywhere.call("marker") // whatever came before it would be heard before it
	if got := o.next(); string(got.Data) != "marker" {
		t.Fatalf("through the interface not chosen came %q", got.Data)
	}
}

func TestWithoutAGroupABeaconIsBroadcastOnly(t *testing.T) {
	me, peer := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(me, peer, "eth", "10.1.0.1/24", "10.1.0.2/24")
	mine, theirs := listenBeaconIn(me, netip.Addr{}), listenBeacon(peer)
	mine.reach(theirs)
	for _, text := range []string{"one", "two", "three"} {
		mine.call(text)
		for range 2 { // to all and to the subnet, and then nothing more
			if got := theirs.next(); string(got.Data) != text {
				t.Fatalf("heard %q; want %s", got.Data, text)
			}
		}
	}
	for _, bad := range []string{"ff02::71", "10.0.0.1"} {
		if _, err := ListenBeacon(beaconPort, netip.MustParseAddr(bad), nil); err == nil {
			t.Errorf("%s is a group", bad)
		}
	}
}

func TestABeaconFromAnInterfaceNotChosenIsNotHeard(t *testing.T) {
	me, good, bad := nettest.NewNamespace(t), nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(me, good, "good", "10.1.0.1/24", "10.1.0.2/24")
	nettest.Cable(me, bad, "bad", "10.2.0.1/24", "10.2.0.2/24")
	mine, wrong := listenBeacon(me, "good"), listenBeacon(me, "bad")
	fromGood, fromBad := listenBeacon(good), listenBeacon(bad)
	fromGood.reach(mine)
	fromBad.reach(wrong)
	fromBad.call("from the wrong side")
	if got := wrong.next(); string(got.Data) != "from the wrong side" {
		t.Fatalf("heard %q", got.Data)
	}
	fromGood.call("from the right side")
	if got := mine.next(); string(got.Data) != "from the right side" {
		t.Fatalf("heard %q", got.Data)
	}
}

func TestTwoNodesOfOneMachineBothHearABeacon(t *testing.T) {
	me, peer := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(me, peer, "eth", "10.1.0.1/24", "10.1.0.2/24")
	one, two, theirs := listenBeacon(me), listenBeacon(me), listenBeacon(peer)
	theirs.reach(one, two)
	theirs.call("hello")
	for _, b := range []*receiver{one, two} {
		if got := b.next(); string(got.Data) != "hello" {
			t.Fatalf("heard %q", got.Data)
		}
	}
}

// Two callers of one machine must not get one port, where each would hear half of the
// answers: nobody else can listen at a caller's.
func TestDialBeaconHasAnExclusivePort(t *testing.T) {
	me, peer := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(me, peer, "eth", "10.1.0.1/24", "10.1.0.2/24")
	on := me.Interfaces()
	me.Do(func() {
		caller, err := DialBeacon(beaconPort, netip.Addr{}, on)
		if err != nil {
			t.Error(err)
			return
		}
		defer caller.Close()
		port := caller.conn.LocalAddr().(*net.UDPAddr).Port
		if _, err := ListenBeacon(port, netip.Addr{}, on); !errors.Is(err, unix.EADDRINUSE) {
			t.Errorf("somebody else may listen at a caller's port %d: %v", port, err)
		}
	})
}

func TestTheBroadcastAddressIsTheLastOfItsNetwork(t *testing.T) {
	for network, want := range map[string]string{
		"10.1.2.3/24": "10.1.2.255", "10.1.2.3/8": "10.255.255.255", "192.168.1.5/30": "192.168.1.7",
		"10.0.0.0/31": "", "10.0.0.1/32": "", "2001:db8::1/64": "", "100.64.9.9/13": "100.71.255.255",
	} {
		got, ok := broadcast(netip.MustParsePrefix(network))
		if ok != (want != "") || ok && got.String() != want {
			t.Errorf("%s: %v, %v; want %q", network, got, ok, want)
		}
	}
}
