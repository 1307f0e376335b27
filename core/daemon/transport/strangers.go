package transport

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/linux"
	"hb/netutil/datagram"
	"hb/netutil/owner"
)

// This file keeps a node without credentials away from the nodes of other users. Package stream
// does the same for each connection.

// requireOwnSeeds returns a fault if another user's process listens at a seed, or if this node could
// not tell. From now on, Resolve also logs such a seed.
func (s *Seeds) requireOwnSeeds() *core.Fault {
	if err := owner.Available(); err != nil {
		return core.Faultf(core.CodeConfig, "a --dev node cannot keep other users out here: %v", err).
			WithHint("hb init creates a cluster with credentials")
	}
	s.ownOnly = true
	addrs, _ := resolve(s.env.Context, s.All()) // Resolve logs the failures
	return checkSeedOwners(addrs)
}

// checkSeedOwners returns a fault if another user's process listens at one of the addresses.
func checkSeedOwners(addrs []netip.AddrPort) *core.Fault {
	for _, at := range addrs {
		if stranger, is := errors.AsType[owner.Stranger](owner.CheckListener(at)); is {
			return core.Faultf(core.CodeDenied, "the seed %v belongs to the user %s, but a --dev node joins only nodes of its own user", at, linux.UserName(stranger.UID)).
				WithHint("start your first node on another port with --bind, and name that port with --seed")
		}
	}
	return nil
}

// logStrangers logs a seed that another user has opened since this node started.
func (s *Seeds) logStrangers(addrs []netip.AddrPort) {
	if fault := checkSeedOwners(addrs); fault != nil && !s.sawStranger.Swap(true) {
		s.env.Log(true, fmt.Sprintf("%s; %s", fault.Message, fault.Hint))
	}
}

const (
	// senderCheckedFor is how long the owner of a sender's socket is not looked up again.
	senderCheckedFor = time.Second
	// maxSenders limits the senders whose last check is remembered.
	maxSenders = 4096
)

// ownDatagrams returns a function like udp.Read that skips the datagrams of other users.
func ownDatagrams(udp *datagram.UDP) func() (datagram.Received, error) {
	checked := map[netip.AddrPort]time.Time{}
	isOwn := func(from netip.AddrPort) bool {
		at, known := checked[from]
		if known && time.Since(at) < senderCheckedFor {
			return true
		}
		err := owner.CheckSender(from, udp.Addr())
		if known && errors.Is(err, owner.ErrGone) { // a node's last datagrams may be read after it has exited
			return true
		}
		if err != nil {
			delete(checked, from)
			return false
		}
		if len(checked) >= maxSenders {
			clear(checked)
		}
		checked[from] = time.Now()
		return true
	}
	return func() (datagram.Received, error) {
		for {
			got, err := udp.Read()
			if err != nil || got.Refused || isOwn(got.From) {
				return got, err
			}
		}
	}
}
