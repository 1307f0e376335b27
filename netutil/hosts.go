package netutil

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"hb/core/linux"
)

// FindHost returns the addresses of a host, at least one or an error. What DNS and /etc/hosts do
// not know is left to getent(1), which also asks mDNS and LDAP.
func FindHost(ctx context.Context, host string) ([]netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil { // the resolver would drop its zone
		return []netip.Addr{addr.Unmap()}, nil
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second) // other seeds wait meanwhile
		defer cancel()
		lines, none := linux.Getent(ctx, "ahosts", host)
		if none != nil {
			return nil, err
		}
		for _, line := range lines {
			if a, bad := netip.ParseAddr(strings.Fields(line)[0]); bad == nil {
				found = append(found, a)
			}
		}
	}
	all := make([]netip.Addr, 0, len(found))
	for _, a := range found {
		if a = a.Unmap(); !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	if len(all) == 0 {
		return nil, err
	}
	return all, nil
}
