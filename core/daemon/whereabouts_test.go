package daemon

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestAConfiguredAddressIsFixed(t *testing.T) {
	for _, c := range []struct {
		advertise []string
		bind      string
		want      bool
	}{
		{nil, "0.0.0.0:7117", false},
		{nil, "[::]:7117", false},
		{nil, "10.0.0.1:7117", true},
		{[]string{"10.0.0.1"}, "0.0.0.0:7117", true},
		{[]string{"0.0.0.0:8000"}, "0.0.0.0:7117", false},
		{[]string{"{{ GetPrivateIP }}"}, "10.0.0.1:7117", false},
	} {
		p := whereabouts{wish: c.advertise, bound: netip.MustParseAddrPort(c.bind)}
		if got := p.fixed(); got != c.want {
			t.Errorf("advertise %q, bind %s: fixed is %v", c.advertise, c.bind, got)
		}
	}
}

func TestResolvedSeedsOutlastAFailedLookup(t *testing.T) {
	web1, web2 := netip.MustParseAddrPort("10.0.0.1:7117"), netip.MustParseAddrPort("10.0.0.2:7117")
	var p whereabouts
	for _, step := range []struct {
		configured []string
		resolved   []netip.AddrPort
		changed    bool
		want       string
	}{
		{[]string{"web1"}, []netip.AddrPort{web1}, true, "[10.0.0.1]"},
		{[]string{"web1"}, []netip.AddrPort{web1}, false, "[10.0.0.1]"},
		{[]string{"web1"}, nil, false, "[10.0.0.1]"},
		{[]string{"web1", web2.String()}, []netip.AddrPort{web1, web2}, true, "[10.0.0.2 10.0.0.1]"},
		{nil, nil, true, "[]"},
	} {
		if changed := p.setSeeds(step.configured, step.resolved); changed != step.changed || fmt.Sprint(p.seeds) != step.want {
			t.Fatalf("%+v: changed is %v, seeds are %v", step, changed, p.seeds)
		}
	}
}
