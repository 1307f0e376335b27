package daemon

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"hb/core/config"
	"hb/core/trust/pki"
	"hb/netutil"
)

// resolveLimit bounds one look at the name servers.
const resolveLimit = 5 * time.Second

// resolve gives the addresses that seeds stand for now, sorted, and the seeds
// that stand for none.
func resolve(ctx context.Context, seeds []string) (addrs []netip.AddrPort, failed []string) {
	hosts, bad := config.ExpandSeeds(ctx, seeds)
	for _, err := range bad {
		failed = append(failed, err.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, resolveLimit)
	defer cancel()
	for _, seed := range hosts {
		found := lookUp(ctx, seed)
		if len(found) == 0 {
			failed = append(failed, seed)
		}
		addrs = append(addrs, found...)
	}
	slices.SortFunc(addrs, netip.AddrPort.Compare)
	return slices.Compact(addrs), failed
}

// allSeeds returns the configured seeds, and any that an automatic rejoin has left.
func (d *daemon) allSeeds() []string {
	return slices.Concat(*d.seeds.Load(), pki.KeptSeeds(d.options.Config.Node.Data))
}

// lookUp resolves HOST:PORT, or HOST alone with hb's port.
func lookUp(ctx context.Context, seed string) []netip.AddrPort {
	host, service, err := net.SplitHostPort(seed)
	if err != nil {
		host, service = seed, strconv.Itoa(config.Port)
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil || port == 0 {
		return nil
	}
	ips, err := netutil.FindHost(ctx, host)
	if err != nil {
		return nil
	}
	var addrs []netip.AddrPort
	for _, ip := range ips {
		addrs = append(addrs, netip.AddrPortFrom(ip, uint16(port)))
	}
	return addrs
}

// literal are the addresses among seeds that need no looking up.
func literal(seeds []string) (addrs []netip.Addr) {
	for _, seed := range seeds {
		if at, err := netip.ParseAddrPort(seed); err == nil {
			addrs = append(addrs, at.Addr())
		}
	}
	return addrs
}

// tellUnresolved says which seeds have no address, once, and again when those are others.
func (d *daemon) tellUnresolved(failed []string) {
	text := ""
	if len(failed) > 0 {
		text = fmt.Sprintf("the names of these seeds cannot be resolved: %v", failed)
	}
	if before := d.unresolved.Swap(&text); text == "" || before != nil && *before == text {
		return
	}
	d.logger.line(true, text)
}
