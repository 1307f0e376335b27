package daemon

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/node/status"
	"hb/netutil"
)

// calmAfter is how long a change of the machine's addresses may take: DHCP takes the old
// one away before it gives the new one.
const calmAfter = time.Second

// recheckEvery is how often the address is checked when nothing suggests a change.
const recheckEvery = time.Minute

// whereabouts is where others reach this node: what was wished for, or what the machine's
// addresses make of it.
type whereabouts struct {
	wish  []string       // as hb.toml has it
	bound netip.AddrPort // of the first socket
	only  []string       // interfaces; empty: all
	deaf  bool           // the machine has not got bound's address any more

	mu    sync.Mutex
	now   netip.AddrPort // what others were told
	seeds []netip.Addr   // the addresses that the seeds last resolved to
}

// first settles it at the start. A fault of CodeBusy may pass by itself.
func (p *whereabouts) first(toward []netip.Addr) *core.Fault {
	p.seeds = toward
	at, err := p.look(nil)
	var later *netutil.Absent
	switch {
	case err == nil:
		p.now = at
		return nil
	case errors.As(err, &later) && p.bound.Addr().Is4() && p.hasIPv6():
		return core.Faultf(core.CodeBusy, "this machine has no IPv4 address that other members could reach, and the node does not listen on IPv6").
			WithHint("to use IPv6, set bind = [\"[::]:%d\"] under [node] in hb.toml", p.bound.Port())
	case errors.As(err, &later), p.varies():
		return core.Faultf(core.CodeBusy, "%v", err).WithHint("or use --advertise to say at which address others reach this node")
	}
	return core.Faultf(core.CodeConfig, "%v", err).WithHint("use --advertise to say at which address others reach this node")
}

// varies reports whether the wish is a template, which says another thing when the
// machine's addresses are others.
func (p *whereabouts) varies() bool { return len(p.wish) > 0 && strings.Contains(p.wish[0], "{{") }

func (p *whereabouts) hasIPv6() bool {
	a, err := netutil.Advertise(netutil.Wanted{Only: p.only})
	return err == nil && a.Is6()
}

// look works out what others are to be told, given where the other members are.
func (p *whereabouts) look(members []netip.Addr) (netip.AddrPort, error) {
	wish, err := netutil.ExpandAddr(p.wish)
	if err != nil {
		return wish, err
	}
	a, port := wish.Addr(), wish.Port()
	switch {
	case a.IsValid() && !a.IsUnspecified():
	case !p.bound.Addr().IsUnspecified():
		a = p.bound.Addr()
	default:
		w := netutil.Wanted{Only: p.only, IPv4: p.bound.Addr().Is4(), Toward: p.seeds, Members: members, Current: p.now.Addr()}
		if a, err = netutil.Advertise(w); err != nil {
			return wish, err
		}
	}
	if port == 0 {
		port = p.bound.Port()
	}
	return netip.AddrPortFrom(a, port), nil
}

// fixed reports whether the configuration names the address, so that it never changes.
func (p *whereabouts) fixed() bool {
	if p.varies() {
		return false
	}
	named, _ := netutil.ExpandAddr(p.wish) // first has reported any error
	return named.Addr().IsValid() && !named.Addr().IsUnspecified() || !p.bound.Addr().IsUnspecified()
}

// current returns the advertised address.
func (p *whereabouts) current() netip.AddrPort {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.now
}

// setSeeds records what the seeds resolved to, and reports whether that has changed. The
// literal seeds stay in front, as at the start. An empty result, as while the name
// servers are down, changes nothing unless no seeds are configured.
func (p *whereabouts) setSeeds(configured []string, resolved []netip.AddrPort) bool {
	seeds := literal(configured)
	for _, at := range resolved {
		if !slices.Contains(seeds, at.Addr()) {
			seeds = append(seeds, at.Addr())
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(seeds) == 0 && len(configured) > 0 || slices.Equal(seeds, p.seeds) {
		return false
	}
	p.seeds = seeds
	return true
}

// checkAddress chooses the address again, and tells the node if it has changed.
func (d *daemon) checkAddress() {
	p := &d.place
	if p.fixed() {
		return
	}
	p.mu.Lock() // held until the node has answered, so that it gets changes in order
	defer p.mu.Unlock()
	if at, err := p.look(d.memberAddrs()); err == nil && at != p.now {
		p.now = at
		<-d.Ask(d.ctx, node.Moved{Addr: at})
	}
}

// followRoutes checks the address when the node dials a machine from another address than
// it advertises, and every recheckEvery.
func (d *daemon) followRoutes() {
	if d.place.fixed() {
		return
	}
	d.checkAddress() // the first choice was made without the members in the log
	tick := time.NewTicker(recheckEvery)
	defer tick.Stop()
	for {
		select {
		case to := <-d.network.dialled:
			if netutil.SourceTo(to) == d.place.current().Addr() {
				continue
			}
		case <-tick.C:
		case <-d.ctx.Done():
			return
		}
		// The jitter keeps two members from moving to each other's network at the same time.
		select {
		case <-time.After(calmAfter + rand.N(calmAfter)):
			d.checkAddress()
		case <-d.ctx.Done():
			return
		}
	}
}

// followMachine follows the machine's interfaces and addresses while the node runs.
func (d *daemon) followMachine() {
	watch, err := netutil.WatchAddresses()
	if err != nil {
		d.logger.line(true, fmt.Sprintf("this node will not notice when its machine's addresses change: %v", err))
		return
	}
	defer watch.Close()
	d.group.Go(func() {
		<-d.ctx.Done()
		watch.Close()
	})
	for watch.Wait() == nil {
		select {
		case <-time.After(calmAfter):
		case <-d.ctx.Done():
			return
		}
		d.lookAround()
	}
}

// lookAround takes over what has changed of the machine's addresses.
func (d *daemon) lookAround() {
	d.network.guard.DropHomeless()
	if d.network.beacons != nil {
		_ = d.network.beacons.look() // while no interface can broadcast, there are none
	}
	p := &d.place
	if a := p.bound.Addr(); !a.IsUnspecified() && netutil.IsHere(a) == p.deaf {
		p.deaf = !p.deaf
		if p.deaf {
			d.logger.line(true, fmt.Sprintf("this machine has lost the address %v, the only one on which the node listens; bind in hb.toml chooses the addresses", a))
		} else {
			d.logger.line(false, fmt.Sprintf("this machine has the address %v again", a))
		}
	}
	d.checkAddress()
}

// memberAddrs returns the addresses of the other members, the living ones first. Dead ones
// count, because this node's own address may be why they seem dead.
func (d *daemon) memberAddrs() []netip.Addr {
	reply := <-d.Ask(d.ctx, status.GetMembers{})
	view, _ := reply.Body.(status.MembersView)
	var living, dead []netip.Addr
	for i := range view.Members {
		switch m := &view.Members[i]; {
		case m.Self || m.Status == core.Left || !m.Addr.IsValid():
		case m.Status == core.Alive || m.Status == core.Suspect:
			living = append(living, m.Addr.Addr())
		default:
			dead = append(dead, m.Addr.Addr())
		}
	}
	return append(living, dead...)
}
