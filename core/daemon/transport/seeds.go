package transport

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"hb/core/config"
	"hb/core/daemon/service"
	"hb/core/node"
	"hb/core/trust/pki"
	"hb/netutil"
	"hb/netutil/proxy"
)

// Seeds holds the hosts at which a node looks for its cluster. It is safe for concurrent use.
type Seeds struct {
	env        service.Env
	dataDir    string
	configured atomic.Pointer[[]string]
	unresolved atomic.Pointer[string] // the last warning
	proxy      *proxy.Proxy
	names      atomic.Pointer[map[netip.AddrPort]string] // HOST:PORT of the addresses; nil without a proxy

	ownOnly     bool // the seeds must belong to this user; it is set before Resolve is called
	sawStranger atomic.Bool
}

// NewSeeds returns the seeds of a node.
func NewSeeds(env service.Env, dataDir string, configured []string) *Seeds {
	s := &Seeds{env: env, dataDir: dataDir}
	s.Set(configured)
	return s
}

// Set replaces the configured seeds.
func (s *Seeds) Set(configured []string) { s.configured.Store(&configured) }

// SetProxy makes the seeds that p serves usable even if their names have no address here: Resolve
// gives each a proxy.Alias. It must be called before Resolve.
func (s *Seeds) SetProxy(p *proxy.Proxy) { s.proxy = p }

// Name returns the HOST:PORT of the seed that has an address, or "".
func (s *Seeds) Name(addr netip.AddrPort) string {
	if names := s.names.Load(); names != nil {
		return (*names)[addr]
	}
	return ""
}

// resolveForProxy is like resolve, but records the names, and leaves those without an address to the proxy.
func (s *Seeds) resolveForProxy(ctx context.Context) (addrs []netip.AddrPort, failed []string) {
	hosts, bad := config.ExpandSeeds(ctx, s.All())
	for _, err := range bad {
		failed = append(failed, err.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, resolveLimit)
	defer cancel()
	names := map[netip.AddrPort]string{}
	for _, host := range hosts {
		host = net.JoinHostPort(config.SplitHost(host))
		found := lookUp(ctx, host)
		if len(found) == 0 && s.proxy.Serves(host) {
			found = append(found, proxy.Alias(host))
		} else if len(found) == 0 {
			failed = append(failed, host)
		}
		for _, addr := range found {
			names[addr] = host
		}
	}
	s.names.Store(&names)
	return slices.SortedFunc(maps.Keys(names), netip.AddrPort.Compare), failed
}

// resolveLimit bounds one look at the name servers.
const resolveLimit = 5 * time.Second

// resolve returns the sorted addresses of seeds, and the seeds that have none.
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

// All returns the configured seeds, and any that an automatic rejoin has left.
func (s *Seeds) All() []string {
	return slices.Concat(*s.configured.Load(), pki.KeptSeeds(s.dataDir))
}

// lookUp resolves HOST:PORT, or HOST alone with hb's port.
func lookUp(ctx context.Context, seed string) []netip.AddrPort {
	host, service := config.SplitHost(seed)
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

// literalAddrs returns the seeds that are IP addresses with a port.
func literalAddrs(seeds []string) (addrs []netip.Addr) {
	for _, seed := range seeds {
		if at, err := netip.ParseAddrPort(seed); err == nil {
			addrs = append(addrs, at.Addr())
		}
	}
	return addrs
}

// logUnresolved logs the seeds that have no address, whenever that list changes.
func (s *Seeds) logUnresolved(failed []string) {
	text := ""
	if len(failed) > 0 {
		text = fmt.Sprintf("the names of these seeds cannot be resolved: %v", failed)
	}
	if before := s.unresolved.Swap(&text); text == "" || before != nil && *before == text {
		return
	}
	s.env.Log(true, text)
}

// Resolve looks up all seeds and sends their addresses to the node. It may take seconds.
func (s *Seeds) Resolve() {
	var addrs []netip.AddrPort
	var failed []string
	if s.proxy != nil {
		addrs, failed = s.resolveForProxy(s.env.Context)
	} else {
		addrs, failed = resolve(s.env.Context, s.All())
	}
	if s.env.Context.Err() == nil {
		s.logUnresolved(failed)
	}
	if s.ownOnly {
		s.logStrangers(addrs)
	}
	s.env.Tell(node.Seeds{Addrs: addrs})
}
