package judge

import (
	"net/netip"
	"strings"
	"testing"
)

func TestACableThatIsOutIsToldAsThatAndNothingElseIsBlamed(t *testing.T) {
	f := well()
	f.Links[1].Carrier = false
	f.Links = append(f.Links, Link{Name: "docker0", Up: true, Carrier: true, Addrs: f.Links[0].Addrs})
	f.Node.Status.Health = "isolated"
	f.Doors[0].Seed, f.Doors[0].Seen, f.Doors[0].TCP = true, nil, "unreachable"
	f.Doors[1].Seed, f.Doors[1].Seen, f.Doors[1].TCP = true, nil, "filtered"
	told := map[string]int{}
	for _, found := range findings(f) {
		if found.Severity == OK {
			continue
		}
		told[found.ID]++
		remedy := strings.Join(found.Remedy, "; ")
		if want := map[bool]string{true: "check the cable", false: linkFirst}[found.ID == "link-down"]; !strings.HasPrefix(remedy, want) || len(found.Remedy) != 1 {
			t.Errorf("%s: %s: do %s", found.ID, found.What, remedy)
		}
	}
	if told["link-down"] != 1 || told["isolated"] != 1 || told["seed-unreachable"] != 2 || len(told) != 3 {
		t.Errorf("found: %v", told)
	}

	f = well()
	f.Address, f.Links[1].Carrier = nil, false // DHCP has taken the address away
	f.Links[1].Addrs = nil
	if found := f.links()[0]; found.ID != "link-down" || !strings.HasPrefix(found.Remedy[0], "check the cable") {
		t.Errorf("the only interface has no carrier: %+v", found)
	}
}

func TestAMachineWithoutIPv4IsNotSentToItsRoutes(t *testing.T) {
	f := well()
	f.Address.RouteFault = "network is unreachable"
	if found := f.advertise()[0]; !strings.HasPrefix(found.Remedy[0], "ip route") {
		t.Errorf("with an IPv4 address: %+v", found)
	}
	f.Links[1].Addrs = []netip.Prefix{netip.MustParsePrefix("fd77::5/64")}
	f.Address.Advertised = netip.MustParseAddrPort("[fd77::5]:7117")
	if found := f.advertise()[0]; found.ID != "no-route" || found.What != "this machine has no IPv4 address, and b (10.0.0.2:7117) has no other" || !strings.HasPrefix(found.Remedy[0], "give this machine an IPv4 address") {
		t.Errorf("without one: %+v", found)
	}
}
