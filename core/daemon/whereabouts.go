package daemon

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/node/status"
	"hb/netutil"
)

// calmAfter is how long a change of the machine's addresses may take: DHCP takes the old
// one away before it gives the new one.
const calmAfter = time.Second

// whereabouts is where others reach this node: what was wished for, or what the machine's
// addresses make of it.
type whereabouts struct {
	wish  []string       // as hb.toml has it
	bound netip.AddrPort // of the first socket
	only  []string       // interfaces; empty: all
	now   netip.AddrPort // what others were told
	deaf  bool           // the machine has not got bound's address any more
}

// first settles it at the start. A fault of CodeBusy may pass by itself.
func (p *whereabouts) first(toward []netip.Addr) *core.Fault {
	at, err := p.look(toward)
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

// look works out what others are to be told, given where some of them are.
func (p *whereabouts) look(toward []netip.Addr) (netip.AddrPort, error) {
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
		if a, err = netutil.Advertise(netutil.Wanted{Only: p.only, IPv4: p.bound.Addr().Is4(), Toward: toward}); err != nil {
			return wish, err
		}
	}
	if port == 0 {
		port = p.bound.Port()
	}
	return netip.AddrPortFrom(a, port), nil
}

// moved looks whether the machine has got another address, and takes it. What others
// were told stands as long as they can reach this machine there, and as long as there is
// nothing better: an interface may be gone for a moment.
func (p *whereabouts) moved(toward []netip.Addr) bool {
	if !p.varies() && netutil.LeadsOut(p.now.Addr(), p.only) {
		return false
	}
	at, err := p.look(toward)
	if err != nil || at == p.now || !p.varies() && !netutil.LeadsOut(at.Addr(), p.only) {
		return false
	}
	p.now = at
	return true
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
	if p.moved(append(d.neighbours(), literal(*d.seeds.Load())...)) {
		<-d.Ask(d.ctx, node.Moved{Addr: p.now})
	}
}

// neighbours are the addresses of the other living members, as far as this node knows.
func (d *daemon) neighbours() (addrs []netip.Addr) {
	reply := <-d.Ask(d.ctx, status.GetMembers{})
	view, _ := reply.Body.(status.MembersView)
	for i := range view.Members {
		if m := &view.Members[i]; !m.Self && (m.Status == core.Alive || m.Status == core.Suspect) {
			addrs = append(addrs, m.Addr.Addr())
		}
	}
	return addrs
}
