package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// host is a machine of its own as far as the network goes: a namespace that nothing but
// this process holds, so that it is gone with it, however that ends.
type host struct {
	netns *os.File
	addr  string // without a port
	// port is the other end of its cable, which belongs to bridge.
	port, bridge string
}

// newHosts puts so many hosts on two bridges that a cable joins: the first half is on the
// one, the rest on the other. They are made in this process's own network. Each knows the
// hardware addresses of all: the processors of this machine would otherwise spend a quarter of
// a crowd's start on what each of its hosts would do for itself, hearing the others ask for them.
func newHosts(n int) (hosts []*host, err error) {
	if os.Getenv(ownNetwork) == "" || os.Geteuid() != 0 {
		return nil, errors.New("machines of their own need root, and a network namespace, which scripts/bench makes")
	}
	if n > maxNamespaces {
		return loopbackHosts(n)
	}
	neighbours := ""
	wires := "link add br0 type bridge\nlink set br0 up\nlink add br1 type bridge\nlink set br1 up\n" +
		"link add cable0 type veth peer name cable1\nlink set cable0 master br0 up\nlink set cable1 master br1 up\n"
	for k := range n {
		h := &host{addr: fmt.Sprintf("10.77.%d.%d", (k+1)/250, (k+1)%250+1), port: fmt.Sprintf("p%d", k)}
		if h.netns, err = newNamespace(); err != nil {
			return nil, err
		}
		hosts = append(hosts, h)
		half := 0
		if k >= n/2 {
			half = 1
		}
		h.bridge = fmt.Sprintf("br%d", half)
		card := fmt.Sprintf("02:00:00:00:%02x:%02x", k>>8, k&0xff)
		wires += fmt.Sprintf("link add p%d type veth peer name eth0 address %s netns /proc/%d/fd/%d\nlink set p%d master br%d up\n",
			k, card, os.Getpid(), h.netns.Fd(), k, half)
		neighbours += fmt.Sprintf("neigh add %s lladdr %s dev eth0 nud permanent\n", h.addr, card)
	}
	if err := ip(wires); err != nil {
		return nil, err
	}
	for _, h := range hosts {
		err := h.within(func() error {
			return ip("addr add " + h.addr + "/16 brd + dev eth0\nlink set lo up\nlink set eth0 up\n" + neighbours)
		})
		if err != nil {
			return nil, err
		}
	}
	return hosts, nil
}

// unplug takes the cable between the two halves away, or puts it back.
func unplug(away bool) error {
	if away {
		return ip("link set cable0 down\n")
	}
	return ip("link set cable0 up\n")
}

// mute takes the host off its bridge, which drops all its packets, or puts it back. The
// host keeps its carrier, and nothing tells the others: they see a machine that lost power.
func (h *host) mute(on bool) error {
	if h.onLoopback() {
		return h.muteAddress(on)
	}
	if on {
		return ip("link set " + h.port + " nomaster\n")
	}
	return ip("link set " + h.port + " master " + h.bridge + "\n")
}

// A failure makes a node fail.
type failure func(*instance) error

// killed kills a node's process. Its kernel closes its connections and refuses its packets.
func killed(i *instance) error { return i.process.Process.Kill() }

// silenced mutes a node's machine, and only then kills the process.
func silenced(i *instance) error { return errors.Join(i.host.mute(true), killed(i)) }

// removeHosts leaves the network as it was before newHosts.
func removeHosts(hosts []*host) error {
	if hosts[0].onLoopback() {
		return nft("delete table ip bench")
	}
	// The kernel would delete the ports with their namespaces, but too late for the next figure.
	ports := ""
	for _, h := range hosts {
		defer h.netns.Close()
		ports += "link set " + h.port + " group 1\n"
		if strings.HasPrefix(h.bridge, h.port) { // see host.delay
			ports += "link del " + h.bridge + "\n"
		}
	}
	return ip(ports + "link del group 1\nlink del cable0\nlink del br0\nlink del br1\n")
}

// newNamespace makes a network namespace with nothing in it.
func newNamespace() (ns *os.File, err error) {
	err = elsewhere(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return os.NewSyscallError("unshare", err)
		}
		ns, err = os.Open("/proc/thread-self/ns/net")
		return err
	})
	return ns, err
}

// within calls a function whose thread is on the host; a process that it starts stays
// there.
func (h *host) within(f func() error) error {
	if h.onLoopback() {
		return f()
	}
	return elsewhere(func() error {
		if err := unix.Setns(int(h.netns.Fd()), unix.CLONE_NEWNET); err != nil {
			return os.NewSyscallError("setns", err)
		}
		return f()
	})
}

// elsewhere calls a function that takes its thread to another network namespace, and
// brings the thread back: a process that was started by one that ends would end with it.
func elsewhere(f func() error) error {
	runtime.LockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	err = f()
	if back := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); back != nil {
		return errors.Join(err, os.NewSyscallError("setns", back)) // and nobody else gets the thread
	}
	runtime.UnlockOSThread()
	return err
}

// ip carries out commands of ip(8), a line each.
func ip(lines string) error {
	run := exec.Command("ip", "-batch", "-")
	run.Stdin = strings.NewReader(lines)
	if out, err := run.CombinedOutput(); err != nil {
		return fmt.Errorf("ip: %w: %s", err, out)
	}
	return nil
}
