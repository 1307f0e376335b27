package transport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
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
	// settleDelay is how long a change of the machine's addresses may take: DHCP takes the old
	// one away before it gives the new one.
	settleDelay = time.Second
	// checkEvery is how often the streams are examined for signs of a wrong address.
	// Once members have dialled the address, slowCheckEvery applies.
	checkEvery     = 2 * time.Second
	slowCheckEvery = 10 * time.Second
	// evidencePeriods is for how many periods of the failure detector, and at least seconds,
	// a member's packet counts as evidence.
	evidencePeriods = 3
	// maxRouteLookups is how many members one check considers calling.
	maxRouteLookups = 8
)

// advertisedAddress is the address at which others reach this node, configured or chosen. After
// the start, only trackAddress changes it.
type advertisedAddress struct {
	configured []string       // as hb.toml has it
	bound      netip.AddrPort // of the first socket
	only       []string       // interfaces; empty: all
	initial    netip.AddrPort // advertised at the start
	current    netip.AddrPort // advertised now
	boundLost  bool           // the machine has lost the bound address

	automatic bool // the configuration names no address, so that choice decides
	choice    address.Advertiser
	file      addressFile
	last      addressMove
	reported  bool // the last move is in the log
}

// init chooses the initial address. A fault with CodeBusy may be temporary.
func (p *advertisedAddress) init(conf *config.Config) *core.Fault {
	p.file = newAddressFile(conf)
	kept := p.file.load()
	p.choice.Proven, p.choice.Homes, p.choice.Fallback, p.last = kept.Proven, kept.Homes, kept.Move.Fallback, kept.Move
	at, err := p.choose(literalAddrs(conf.Cluster.Seeds))
	var later *netutil.Absent
	switch {
	case err == nil:
		p.initial, p.current, p.choice.Current = at, at, at.Addr()
		return nil
	case errors.As(err, &later) && p.bound.Addr().Is4() && p.hasIPv6():
		return core.Faultf(core.CodeBusy, "this machine has no IPv4 address that other members could reach, and the node does not listen on IPv6").
			WithHint("to use IPv6, set bind = [\"[::]:%d\"] under [node] in hb.toml", p.bound.Port())
	case errors.As(err, &later), p.isTemplate():
		return core.Faultf(core.CodeBusy, "%v", err).WithHint("or use --advertise to say at which address others reach this node")
	}
	return core.Faultf(core.CodeConfig, "%v", err).WithHint("use --advertise to say at which address others reach this node")
}

// isTemplate reports whether the configured address is a template, which says another thing when the
// machine's addresses are others.
func (p *advertisedAddress) isTemplate() bool {
	return len(p.configured) > 0 && strings.Contains(p.configured[0], "{{")
}

func (p *advertisedAddress) hasIPv6() bool {
	a, err := address.Advertise(address.Wanted{Only: p.only})
	return err == nil && a.Is6()
}

// choose returns the address to advertise, given those of some peers.
func (p *advertisedAddress) choose(toward []netip.Addr) (netip.AddrPort, error) {
	configured, err := netutil.ExpandAddr(p.configured)
	if err != nil {
		return configured, err
	}
	a, port := configured.Addr(), configured.Port()
	switch {
	case a.IsValid() && !a.IsUnspecified():
	case !p.bound.Addr().IsUnspecified():
		a = p.bound.Addr()
	default:
		p.automatic = !p.isTemplate()
		if a, err = address.Advertise(p.wanted(toward)); err != nil {
			return configured, err
		}
	}
	if port == 0 {
		port = p.bound.Port()
	}
	return netip.AddrPortFrom(a, port), nil
}

func (p *advertisedAddress) wanted(toward []netip.Addr) address.Wanted {
	return address.Wanted{Only: p.only, IPv4: p.bound.Addr().Is4(), Toward: toward, Proven: p.choice.Proven}
}

// trackAddress follows the machine's interfaces and addresses while the node runs, and
// keeps checking an address that the node has chosen itself.
func (n *Network) trackAddress() {
	p, changed := &n.addr, n.watchAddresses()
	check := time.NewTimer(checkEvery)
	defer check.Stop()
	if !p.automatic {
		p.last = addressMove{}
	} else if p.choice.Proven.IsValid() {
		n.checkAddress()
	}
	for {
		select {
		case <-changed:
			n.addressesChanged()
			check.Reset(settleDelay / 2)
		case <-check.C:
			n.reportMove()
			if !p.automatic {
				if !p.reported {
					check.Reset(checkEvery)
				}
				continue
			}
			dialled, other := n.guard.Uses(p.choice.Current)
			moved := p.choice.Proven != p.choice.Current && (dialled || p.choice.Proven.IsValid())
			if other || moved || len(p.choice.Homes.Addrs) > 0 || p.choice.Earlier.IsValid() || p.choice.Doubts() {
				n.checkAddress()
			}
			if dialled && !p.choice.Doubts() && !p.choice.Homes.Waiting() {
				check.Reset(slowCheckEvery)
			} else {
				check.Reset(checkEvery)
			}
		case <-n.env.Context.Done():
			return
		}
	}
}

// watchAddresses returns a channel that signals each change of the machine's interfaces
// or addresses, settleDelay later.
func (n *Network) watchAddresses() <-chan struct{} {
	watch, err := address.Watch()
	if err != nil {
		n.env.Log(true, fmt.Sprintf("this node will not notice when its machine's addresses change: %v", err))
		return nil
	}
	changed := make(chan struct{}, 1)
	n.env.Go(func() {
		<-n.env.Context.Done()
		_ = watch.Close()
	})
	n.env.Go(func() {
		for watch.Wait() == nil {
			if !n.env.Sleep(settleDelay) {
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

// addressesChanged reacts to a change of the machine's addresses.
func (n *Network) addressesChanged() {
	n.guard.CloseUnroutable()
	for _, b := range n.beacons {
		_ = b.refresh() // while no interface can broadcast, there are none
	}
	p := &n.addr
	if a := p.bound.Addr(); !a.IsUnspecified() && netutil.IsLocal(a) == p.boundLost {
		p.boundLost = !p.boundLost
		if p.boundLost {
			n.env.Log(true, fmt.Sprintf("this machine has lost the address %v, the only one on which the node listens; bind in hb.toml chooses the addresses", a))
		} else {
			n.env.Log(false, fmt.Sprintf("this machine has the address %v again", a))
		}
	}
	switch {
	case p.automatic:
		n.checkAddress()
	case p.isTemplate():
		if at, err := p.choose(n.peerAddrs(n.env.OtherMembers())); err == nil {
			n.moveTo(at)
		}
	}
}

// checkAddress weighs the evidence on the advertised address, and moves the node if need be.
func (n *Network) checkAddress() {
	p := &n.addr
	window := evidencePeriods * max(n.options.Config.Detector.Period, time.Second)
	now, members, proven := linux.BootClock(), n.env.OtherMembers(), p.choice.Proven
	evidence := address.Evidence{Window: window, Heard: heardWithin(members, window)}
	if netutil.IsLocal(p.choice.Current) && !p.choice.Doubts() { // a move that is needed must not wait for this
		evidence.Home = n.reachedHome(p.choice.Homes.Due(now), members)
	}
	if call := n.callUnheard(members, evidence.Heard); call != nil {
		defer call.Close()
	}
	evidence.Contacts = n.guard.Contacts()
	why, err := p.choice.Check(now, p.wanted(n.peerAddrs(members)), evidence)
	if err != nil {
		return // an interface that hb.toml names is down, and may come back
	}
	before := p.last
	p.last.Fallback = p.choice.Fallback
	if why != "" {
		p.last = addressMove{From: p.current.Addr(), To: p.choice.Current, Fallback: p.choice.Fallback, Why: why, Wall: time.Now().UnixNano()}
		if p.last.From == p.last.To { // it has started there
			p.last.From = proven
		}
		n.env.Log(false, fmt.Sprintf("this node gives up the address %v, %s", p.last.From, why))
		n.moveTo(netip.AddrPortFrom(p.choice.Current, p.current.Port()))
	}
	p.reported = p.reported && p.last == before
	if p.choice.Proven != proven || p.last != before {
		if err := p.file.save(addressRecord{p.choice.Proven, p.choice.Homes, p.last}); err != nil {
			n.env.Log(true, fmt.Sprintf("this node cannot store its address for the next start: %v", err))
		}
	}
	n.reportMove()
}

// reportMove asks the node to put the last move into the log, until it is there. If there was
// none, that ends any fallback of which the log knows.
func (n *Network) reportMove() {
	p, move := &n.addr, &wire.AddressMove{}
	if p.reported {
		return
	}
	if m := p.last; m.Wall != 0 {
		move = &wire.AddressMove{Id: m.Wall, From: m.From.String(), To: m.To.String(), Why: m.Why}
		if m.Fallback.IsValid() {
			move.Fallback = m.Fallback.String()
		}
	}
	p.reported, _ = (<-n.env.Ask(n.env.Context, node.Moved{Addr: p.current, Report: move})).Body.(bool)
}

// moveTo has the node advertise an address.
func (n *Network) moveTo(at netip.AddrPort) {
	if at != n.addr.current {
		n.addr.current = at
		<-n.env.Ask(n.env.Context, node.Moved{Addr: at})
	}
}

// callUnheard opens a call to a member that has not been heard, if the route to it begins at
// an address to which this node might move. Idle streams would not show that it answers
// there. The result is nil if there is no such member, or it does not answer.
func (n *Network) callUnheard(members []status.MemberView, heard map[stream.PeerID]bool) net.Conn {
	for _, i := range rand.Perm(len(members))[:min(len(members), maxRouteLookups)] {
		m := &members[i]
		if heard[stream.PeerID(m.ID)] || !n.addr.choice.Weighs(address.SourceTo(m.Addr.Addr()), len(heard) > 0) || netutil.IsLocal(m.Addr.Addr()) {
			continue
		}
		ctx, cancel := context.WithTimeout(n.env.Context, checkEvery)
		call, err := n.guard.Call(ctx, m.Addr)
		cancel()
		if err != nil {
			return nil
		}
		return call
	}
	return nil
}

// peerAddrs returns the addresses of the living members, followed by those of the seeds.
func (n *Network) peerAddrs(members []status.MemberView) (addrs []netip.Addr) {
	for i := range members {
		if m := &members[i]; m.Status == core.Alive || m.Status == core.Suspect {
			addrs = append(addrs, m.Addr.Addr())
		}
	}
	return append(addrs, literalAddrs(*n.options.Seeds.configured.Load())...)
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
