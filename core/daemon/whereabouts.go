package daemon

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/config"
	"hb/core/linux"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/wire"
	"hb/netutil"
	"hb/netutil/address"
	"hb/netutil/stream"
)

const (
	// calmAfter is how long a change of the machine's addresses may take: DHCP takes the old
	// one away before it gives the new one.
	calmAfter = time.Second
	// checkEvery is how often the streams are examined for signs of a wrong address.
	// Once members have dialled the address, calmCheckEvery applies.
	checkEvery     = 2 * time.Second
	calmCheckEvery = 10 * time.Second
	// evidencePeriods is for how many periods of the failure detector, and at least seconds,
	// a member's packet counts as evidence.
	evidencePeriods = 3
	// maxRouteLookups is how many members one check considers calling.
	maxRouteLookups = 8
)

// whereabouts is where others reach this node: what was wished for, or what the machine's
// addresses make of it. After the start, only followMachine changes it.
type whereabouts struct {
	wish  []string       // as hb.toml has it
	bound netip.AddrPort // of the first socket
	only  []string       // interfaces; empty: all
	now   netip.AddrPort // what others were told at the start
	told  netip.AddrPort // what they were told last
	deaf  bool           // the machine has not got bound's address any more

	automatic bool // the configuration names no address, so that choice decides
	choice    address.Advertiser
	memory    addressFile
	last      addressMove
	reported  bool // the log has last
}

// first settles it at the start. A fault of CodeBusy may pass by itself.
func (p *whereabouts) first(conf *config.Config) *core.Fault {
	p.memory = newAddressFile(conf)
	kept := p.memory.load()
	p.choice.Proven, p.choice.Homes, p.choice.Fallback, p.last = kept.Proven, kept.Homes, kept.Move.Fallback, kept.Move
	at, err := p.look(literal(conf.Cluster.Seeds))
	var later *netutil.Absent
	switch {
	case err == nil:
		p.now, p.told, p.choice.Current = at, at, at.Addr()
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
	a, err := address.Advertise(address.Wanted{Only: p.only})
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
		p.automatic = !p.varies()
		if a, err = address.Advertise(p.wanted(toward)); err != nil {
			return wish, err
		}
	}
	if port == 0 {
		port = p.bound.Port()
	}
	return netip.AddrPortFrom(a, port), nil
}

func (p *whereabouts) wanted(toward []netip.Addr) address.Wanted {
	return address.Wanted{Only: p.only, IPv4: p.bound.Addr().Is4(), Toward: toward, Proven: p.choice.Proven}
}

// followMachine follows the machine's interfaces and addresses while the node runs, and
// keeps checking an address that the node has chosen itself.
func (d *daemon) followMachine() {
	p, changed := &d.place, d.watchAddresses()
	check := time.NewTimer(checkEvery)
	defer check.Stop()
	if !p.automatic {
		p.last = addressMove{}
	} else if p.choice.Proven.IsValid() {
		d.checkAddress()
	}
	for {
		select {
		case <-changed:
			d.lookAround()
			check.Reset(calmAfter / 2)
		case <-check.C:
			if d.reportMove(); !p.automatic {
				if !p.reported {
					check.Reset(checkEvery)
				}
				continue
			}
			dialled, other := d.network.guard.Uses(p.choice.Current)
			moved := p.choice.Proven != p.choice.Current && (dialled || p.choice.Proven.IsValid())
			if other || moved || len(p.choice.Homes.Addrs) > 0 || p.choice.Earlier.IsValid() || p.choice.Doubts() {
				d.checkAddress()
			}
			if dialled && !p.choice.Doubts() && !p.choice.Homes.Waiting() {
				check.Reset(calmCheckEvery)
			} else {
				check.Reset(checkEvery)
			}
		case <-d.ctx.Done():
			return
		}
	}
}

// watchAddresses returns a channel that signals each change of the machine's interfaces
// or addresses, calmAfter later.
func (d *daemon) watchAddresses() <-chan struct{} {
	watch, err := address.Watch()
	if err != nil {
		d.logger.line(true, fmt.Sprintf("this node will not notice when its machine's addresses change: %v", err))
		return nil
	}
	changed := make(chan struct{}, 1)
	d.group.Go(func() {
		<-d.ctx.Done()
		watch.Close()
	})
	d.group.Go(func() {
		for watch.Wait() == nil {
			select {
			case <-time.After(calmAfter):
			case <-d.ctx.Done():
				return
			}
			select {
			case changed <- struct{}{}:
			default:
			}
		}
	})
	return changed
}

// lookAround takes over what has changed of the machine's addresses.
func (d *daemon) lookAround() {
	d.network.guard.CloseUnroutable()
	for _, b := range d.network.beacons {
		_ = b.look() // while no interface can broadcast, there are none
	}
	p := &d.place
	if a := p.bound.Addr(); !a.IsUnspecified() && netutil.IsLocal(a) == p.deaf {
		p.deaf = !p.deaf
		if p.deaf {
			d.logger.line(true, fmt.Sprintf("this machine has lost the address %v, the only one on which the node listens; bind in hb.toml chooses the addresses", a))
		} else {
			d.logger.line(false, fmt.Sprintf("this machine has the address %v again", a))
		}
	}
	switch {
	case p.automatic:
		d.checkAddress()
	case p.varies():
		if at, err := p.look(d.toward(d.otherMembers())); err == nil {
			d.moveTo(at)
		}
	}
}

// checkAddress weighs the evidence on the advertised address, and moves the node if need be.
func (d *daemon) checkAddress() {
	p := &d.place
	window := evidencePeriods * max(d.options.Config.Detector.Period, time.Second)
	now, members, proven := linux.BootClock(), d.otherMembers(), p.choice.Proven
	evidence := address.Evidence{Window: window, Heard: heardWithin(members, window)}
	if netutil.IsLocal(p.choice.Current) && !p.choice.Doubts() { // a move that is needed must not wait for this
		evidence.Home = d.reachedHome(p.choice.Homes.Due(now), members)
	}
	if call := d.callUnheard(members, evidence.Heard); call != nil {
		defer call.Close()
	}
	evidence.Contacts = d.network.guard.Contacts()
	why, err := p.choice.Check(now, p.wanted(d.toward(members)), evidence)
	if err != nil {
		return // an interface that hb.toml names is down, and may come back
	}
	before := p.last
	if p.last.Fallback = p.choice.Fallback; why != "" {
		p.last = addressMove{From: p.told.Addr(), To: p.choice.Current, Fallback: p.choice.Fallback, Why: why, Wall: time.Now().UnixNano()}
		if p.last.From == p.last.To { // it has started there
			p.last.From = proven
		}
		d.logger.line(false, fmt.Sprintf("this node gives up the address %v, %s", p.last.From, why))
		d.moveTo(netip.AddrPortFrom(p.choice.Current, p.told.Port()))
	}
	p.reported = p.reported && p.last == before
	if p.choice.Proven != proven || p.last != before {
		if err := p.memory.save(addressRecord{p.choice.Proven, p.choice.Homes, p.last}); err != nil {
			d.logger.line(true, fmt.Sprintf("this node cannot store its address for the next start: %v", err))
		}
	}
	d.reportMove()
}

// reportMove asks the node to put the last move into the log, until it is there. If there was
// none, that ends any fallback of which the log knows.
func (d *daemon) reportMove() {
	p, move := &d.place, &wire.AddressMove{}
	if p.reported {
		return
	}
	if m := p.last; m.Wall != 0 {
		move = &wire.AddressMove{Id: m.Wall, From: m.From.String(), To: m.To.String(), Why: m.Why}
		if m.Fallback.IsValid() {
			move.Fallback = m.Fallback.String()
		}
	}
	p.reported, _ = (<-d.Ask(d.ctx, node.Moved{Addr: p.told, Report: move})).Body.(bool)
}

// moveTo has the node advertise an address.
func (d *daemon) moveTo(at netip.AddrPort) {
	if at != d.place.told {
		d.place.told = at
		<-d.Ask(d.ctx, node.Moved{Addr: at})
	}
}

// callUnheard opens a call to a member that has not been heard, if the route to it begins at
// an address to which this node might move. Idle streams would not show that it answers
// there. The result is nil if there is no such member, or it does not answer.
func (d *daemon) callUnheard(members []status.MemberView, heard map[stream.PeerID]bool) net.Conn {
	for _, i := range rand.Perm(len(members))[:min(len(members), maxRouteLookups)] {
		m := &members[i]
		if heard[stream.PeerID(m.ID)] || !d.place.choice.Weighs(address.SourceTo(m.Addr.Addr()), len(heard) > 0) || netutil.IsLocal(m.Addr.Addr()) {
			continue
		}
		ctx, cancel := context.WithTimeout(d.ctx, checkEvery)
		call, err := d.network.guard.Call(ctx, m.Addr)
		if cancel(); err != nil {
			return nil
		}
		return call
	}
	return nil
}

// otherMembers returns the members that have not left, without this node.
func (d *daemon) otherMembers() []status.MemberView {
	reply := <-d.Ask(d.ctx, status.GetMembers{})
	view, _ := reply.Body.(status.MembersView)
	return slices.DeleteFunc(view.Members, func(m status.MemberView) bool { return m.Self || m.Status == core.Left })
}

// toward returns the addresses of the living members, followed by those of the seeds.
func (d *daemon) toward(members []status.MemberView) (addrs []netip.Addr) {
	for i := range members {
		if m := &members[i]; m.Status == core.Alive || m.Status == core.Suspect {
			addrs = append(addrs, m.Addr.Addr())
		}
	}
	return append(addrs, literal(*d.seeds.Load())...)
}

// heardWithin returns the members from which a datagram has come lately. Members send those
// to the advertised address, whatever address this node sends from.
func heardWithin(members []status.MemberView, window time.Duration) map[stream.PeerID]bool {
	heard, since := map[stream.PeerID]bool{}, time.Now().Add(-window).UnixNano()
	for i := range members {
		if members[i].LastContact > since {
			heard[stream.PeerID(members[i].ID)] = true
		}
	}
	return heard
}
