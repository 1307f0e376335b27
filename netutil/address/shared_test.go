package address

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil/nettest"
)

func TestASharedAddressIsNotTakenFromANeighbour(t *testing.T) {
	a, b := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(a, b, "eth0", "10.0.0.1/24", "10.0.0.2/24")
	for name, n := range map[string]*nettest.Namespace{"fd00::1/64": a, "fd00::2/64": b} {
		n.IP("addr add " + name + " dev eth0 nodad")
	}
	hear(t, a, b)
	for _, text := range []string{"10.0.0.9/24", "fd00::9/64"} {
		prefix := netip.MustParsePrefix(text)
		first, second := openShared(a, t, prefix), openShared(b, t, prefix)
		a.Do(func() {
			awaitTrue(t, text+" is usable", func() bool { return set(t, first, time.Minute) })
		})
		b.Do(func() {
			if prefix.Addr().Is4() {
				if err := second.Probe(); err == nil || !strings.Contains(err.Error(), "is in use") {
					t.Errorf("the probe for %s found no neighbour: %v", text, err)
				}
				return
			}
			set(t, second, time.Minute)
			awaitTrue(t, "duplicate address detection fails", func() bool {
				v, err := second.inspect()
				return err == nil && (v.present == nil || v.present.Flags&unix.IFA_F_DADFAILED != 0)
			})
			if set(t, second, time.Minute) {
				t.Errorf("%s is usable on both machines", text)
			}
		})
		a.Do(func() {
			if err := first.Remove(); err != nil || present(t, first) {
				t.Errorf("%s was not removed: %v", text, err)
			}
		})
		b.Do(func() {
			awaitTrue(t, "the successor has "+text, func() bool { return second.Probe() == nil && set(t, second, time.Minute) })
		})
	}
}

func set(t *testing.T, s *Shared, valid time.Duration) (usable bool) {
	t.Helper()
	usable, err := s.Set(valid)
	if err != nil {
		t.Error(err)
	}
	return usable
}

func present(t *testing.T, s *Shared) bool {
	t.Helper()
	v, err := s.inspect()
	if err != nil {
		t.Error(err)
	}
	return v.present != nil
}

func awaitTrue(t *testing.T, what string, is func() bool) {
	t.Helper()
	if !nettest.Within(nettest.Timeout, is) {
		t.Errorf("not in time: %s", what)
	}
}

// hear waits until ARP goes through a new cable.
func hear(t *testing.T, a, b *nettest.Namespace) {
	t.Helper()
	other := openShared(a, t, netip.MustParsePrefix("10.0.0.2/24"))
	for late := time.Now().Add(nettest.Timeout); time.Now().Before(late); {
		answered := false
		a.Do(func() { answered = other.Probe() != nil })
		if answered {
			return
		}
	}
	t.Fatal("nothing comes through the cable")
}

func openShared(n *nettest.Namespace, t *testing.T, prefix netip.Prefix) (s *Shared) {
	t.Helper()
	var err error
	n.Do(func() { s, err = OpenShared(prefix, "eth0") })
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestASharedAddressGoesByItself(t *testing.T) {
	a, b := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(a, b, "eth0", "10.0.0.1/24", "10.0.0.2/24")
	s := openShared(a, t, netip.MustParsePrefix("10.0.0.9/24"))
	a.Do(func() {
		began := time.Now()
		if set(t, s, 1500*time.Millisecond); !present(t, s) && time.Since(began) < time.Second { // later, it may have expired
			t.Error("the address was not added")
		}
		awaitTrue(t, "the address expires", func() bool { return !present(t, s) })
		if err := s.Remove(); err != nil { // as if it were still there
			t.Error(err)
		}
	})
}

func TestASharedAddressNeedsAWorkingLink(t *testing.T) {
	a, b := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(a, b, "eth0", "10.0.0.1/24", "10.0.0.2/24")
	s := openShared(a, t, netip.MustParsePrefix("10.0.0.9/24"))
	for _, step := range []struct {
		do   func()
		want string
	}{
		{func() { b.IP("link set eth0 down") }, "eth0 has no carrier"},
		{func() { b.IP("link set eth0 up") }, ""},
		{func() { a.IP("addr del 10.0.0.1/24 dev eth0") }, "eth0 has no other address of that kind"},
		{func() { a.IP("link set eth0 down") }, "eth0 is down"},
		{func() { a.IP("link del eth0") }, "eth0: there is no such interface"},
		{func() { nettest.Cable(a, b, "eth0", "10.0.0.1/24", "10.0.0.2/24") }, ""},
	} {
		step.do()
		a.Do(func() {
			usable, err := s.Set(time.Minute)
			if step.want == "" && !usable || step.want != "" && (!errors.As(err, new(LinkError)) || err.Error() != step.want) {
				t.Errorf("usable %v, %v; want the error %q", usable, err, step.want)
			}
		})
	}
}

func TestRemovingASharedAddressLeavesTheMachinesOwnAlone(t *testing.T) {
	a, b := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(a, b, "eth0", "10.0.0.1/24", "10.0.0.2/24")
	a.IP("addr add fd00::1/64 dev eth0 valid_lft 86400 preferred_lft 14400 nodad")
	v4, v6 := openShared(a, t, netip.MustParsePrefix("10.0.0.9/16")), openShared(a, t, netip.MustParsePrefix("fd00::9/64"))
	a.Do(func() { set(t, v4, time.Minute); set(t, v6, 1500*time.Millisecond) })
	a.IP("addr add 10.0.0.5/16 dev eth0") // a secondary of the shared address
	a.Do(func() {
		awaitTrue(t, "the IPv6 address expires", func() bool { return !present(t, v6) })
		if err := errors.Join(v4.Remove(), v6.Remove()); err != nil {
			t.Error(err)
		}
		if !present(t, &Shared{prefix: netip.MustParsePrefix("10.0.0.5/16"), name: "eth0"}) {
			t.Error("10.0.0.5 is gone")
		}
	})
	a.IP("-6 route get fd00::2")
}

func TestASharedAddressMustFitItsInterface(t *testing.T) {
	a, b := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(a, b, "eth0", "10.0.0.1/24", "10.0.0.2/24")
	a.IP("addr add 10.0.0.7/24 dev eth0 valid_lft 3600 preferred_lft 3600")
	openShared(a, t, netip.MustParsePrefix("192.168.0.9/32")) // routed
	for what, want := range map[string]string{
		"192.168.0.9/24 eth0": "192.168.0.9 does not belong to a network of eth0, which is in [10.0.0.0/24]",
		"fd00::9/64 lo":       "lo has no other address of that kind",
		"10.0.0.255/24 eth0":  "10.0.0.255 is the network or broadcast address of 10.0.0.0/24",
		"10.0.0.7/24 eth0":    "eth0 has the address 10.0.0.7 from another source, such as DHCP",
		"10.0.0.9/24 eth7":    ErrNoInterface.Error(),
		"10.0.0.1/24 eth0":    "eth0 has the address 10.0.0.1 permanently, from its own configuration",
	} {
		text, device, _ := strings.Cut(what, " ")
		a.Do(func() {
			if _, err := OpenShared(netip.MustParsePrefix(text), device); err == nil || err.Error() != want {
				t.Errorf("%s: %v, want: %s", what, err, want)
			}
		})
	}
}
