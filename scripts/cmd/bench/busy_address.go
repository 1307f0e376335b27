package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/vishvananda/netlink"
)

// A sharedAddress follows which of some hosts have a virtual IP address, as their kernels report it.
type sharedAddress struct {
	prefix   string
	present  map[*host]*atomic.Bool
	holders  atomic.Int64
	removals atomic.Int64
	doubled  atomic.Bool // two hosts have had it at once
}

// watchAddress chooses an address for the hosts, and follows it until ctx ends.
func watchAddress(ctx context.Context, hosts []*host) (*sharedAddress, error) {
	s := &sharedAddress{
		prefix:  strings.Replace(hosts[0].addr, "10.77.0.", "10.77.200.", 1) + "/16",
		present: map[*host]*atomic.Bool{},
	}
	for _, h := range hosts {
		updates := make(chan netlink.AddrUpdate)
		if err := h.within(func() error { return netlink.AddrSubscribe(updates, ctx.Done()) }); err != nil {
			return nil, err
		}
		s.present[h] = new(atomic.Bool)
		go s.follow(updates, s.present[h])
	}
	return s, nil
}

func (s *sharedAddress) follow(updates <-chan netlink.AddrUpdate, present *atomic.Bool) {
	for u := range updates {
		if u.LinkAddress.String() != s.prefix || present.Swap(u.NewAddr) == u.NewAddr {
			continue
		}
		if !u.NewAddr {
			s.holders.Add(-1)
			s.removals.Add(1)
		} else if s.holders.Add(1) > 1 {
			s.doubled.Store(true)
		}
	}
}

func (s *sharedAddress) isOn(i *instance) bool { return s.present[i.host].Load() }

// startHolders runs hb lock --address on members of a lane of hb, so that the first gets the
// address. The caller must stop the holders, also after an error.
func (l *lane) startHolders(ctx context.Context, members ...*instance) (holders []*instance, err error) {
	if l.program != "hb" {
		return nil, nil
	}
	for _, m := range members {
		h := &instance{name: m.name, dir: m.dir, host: m.host}
		h.instead = []string{l.hb, "lock", "web", "--address", l.shared.prefix + "@eth0", "--socket", m.socket()}
		if err := h.start(); err != nil {
			return holders, err
		}
		holders = append(holders, h)
		if err := holders[0].await(ctx, trialPoll, "take the address", func() bool { return l.shared.isOn(members[0]) }); err != nil {
			return holders, err
		}
	}
	return holders, nil
}

// stopHolders makes them release the lock and exit.
func stopHolders(holders []*instance) {
	for _, h := range holders {
		_ = h.process.Process.Signal(syscall.SIGTERM) // it may have ended
	}
	for _, h := range holders {
		<-h.ended
	}
}

// keepalivedConfig takes a priority and an address. All timers have their defaults.
const keepalivedConfig = `vrrp_instance web {
	interface eth0
	virtual_router_id 77
	priority %d
	virtual_ipaddress {
		%s
	}
}
`

func (l *lane) startKeepalived(hosts []*host) error {
	for k, h := range hosts {
		i := &instance{name: h.port, dir: filepath.Join(l.dir, h.port), host: h}
		i.client = i.newClient()
		config := filepath.Join(i.dir, "keepalived.conf")
		i.instead = []string{"keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp", "--use-file", config, "--pid", config + ".pid", "--vrrp_pid", config + ".vrrp"}
		if err := os.MkdirAll(i.dir, 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(config, fmt.Appendf(nil, keepalivedConfig, 101-k, l.shared.prefix), 0o600); err != nil {
			return err
		}
		if err := i.start(); err != nil {
			return err
		}
		l.nodes = append(l.nodes, i)
	}
	return nil
}
