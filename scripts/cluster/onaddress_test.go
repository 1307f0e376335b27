package cluster

import (
	"bufio"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil/nettest"
	"hb/scripts/nodes"
)

// addressFaults is how often the machine that has an address is lost: scripts/soak wants it
// more often.
var addressFaults = flag.Int("addresses", 0, "lose the machine that has an address `N` times; 0: once in each way")

// sharedAddress is the address that moves, and askARP names it for a process that asks the
// neighbours again and again who has it.
const (
	sharedAddress = "10.77.1.100"
	askARP        = "HB_TEST_ASK_ARP"
)

// addServiceNetwork connects all hosts to a second bridge, for the shared address.
func (l *lan) addServiceNetwork() {
	l.ip("-n", l.name, "link", "add", "br1", "up", "type", "bridge")
	for i := range l.count {
		l.addServiceInterface(i)
	}
}

// addServiceInterface gives a host an eth1 on that bridge, with the address 10.77.1.i+1.
func (l *lan) addServiceInterface(i int) {
	port := fmt.Sprintf("s%d", i)
	l.ip("-n", l.name, "link", "add", port, "type", "veth", "peer", "name", "eth1", "netns", l.host(i))
	l.ip("-n", l.name, "link", "set", port, "master", "br1", "up")
	l.ip("-n", l.host(i), "addr", "add", fmt.Sprintf("10.77.1.%d/24", i+1), "dev", "eth1")
	l.ip("-n", l.host(i), "link", "set", "eth1", "up")
}

// plugService gives a host's eth1 its carrier, or takes it away.
func (l *lan) plugService(i int, on bool) {
	l.ip("-n", l.name, "link", "set", fmt.Sprintf("s%d", i), map[bool]string{true: "up", false: "down"}[on])
}

// askNeighbours prints, for each question that is answered, when it was asked and by whom.
func askNeighbours(address string) int {
	eth, err := net.InterfaceByName("eth1")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	const protocol = unix.ETH_P_ARP<<8 | unix.ETH_P_ARP>>8 // in the network's order
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM, protocol&0xffff)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	short := unix.NsecToTimeval((2 * time.Millisecond).Nanoseconds())
	unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &short)
	question := append([]byte{0, 1, 8, 0, 6, 4, 0, 1}, eth.HardwareAddr...)
	question = append(question, 10, 77, 1, 0, 0, 0, 0, 0, 0, 0)
	question = append(question, netip.MustParseAddr(address).AsSlice()...)
	all := &unix.SockaddrLinklayer{Ifindex: eth.Index, Protocol: protocol & 0xffff, Halen: 6, Addr: [8]byte{255, 255, 255, 255, 255, 255}}
	for packet := make([]byte, 64); ; {
		if err := unix.Sendto(fd, question, 0, all); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		asked := time.Now()
		var who []string
		for time.Since(asked) < 10*time.Millisecond {
			n, _, err := unix.Recvfrom(fd, packet, 0)
			if err == nil && n >= 28 && packet[7] == 2 { // an answer; 8 to 13 is its sender
				who = append(who, net.HardwareAddr(packet[8:14]).String())
			}
		}
		if len(who) > 0 {
			fmt.Println(asked.UnixMilli(), strings.Join(who, " "))
		}
	}
}

// sightings is what the neighbours have answered.
type sightings struct {
	mutex    sync.Mutex
	answered []string // the last question
	last     string   // who has begun to answer last
	since    time.Time
	moves    int
	rounds   int // how many questions there have been
	twice    []string
}

func (s *sightings) take(line string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	who := slices.Compact(slices.Sorted(slices.Values(strings.Fields(line)[1:])))
	if len(who) > 1 {
		s.twice = append(s.twice, line)
	}
	for _, one := range who {
		if one != s.last && (!slices.Contains(s.answered, one) || !slices.Contains(who, s.last)) {
			s.last, s.since = one, time.Now()
			s.moves++
		}
	}
	s.answered = who
	s.rounds++
}

// awaitHolder waits until one machine alone answers a question that is asked from now on. An older
// answer may be from a machine that has given up the address since.
func (s *sightings) awaitHolder(t *testing.T) {
	s.mutex.Lock()
	underWay := s.rounds + 1
	s.mutex.Unlock()
	nettest.Eventually(t, "one machine has the address", func() bool {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		return s.rounds > underWay && len(s.answered) == 1
	})
}

func (s *sightings) now() (last string, since time.Time, moves int) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.last, s.since, s.moves
}

// doubled is how often two machines have answered one question.
func (s *sightings) doubled() int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return len(s.twice)
}

// watchNeighbours asks from a machine of its own.
func watchNeighbours(t *testing.T, l *lan) *sightings {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	asker := nodes.Command(l.more(l.count), self)
	l.addServiceInterface(l.count)
	asker.Env, asker.Stderr = append(os.Environ(), askARP+"="+sharedAddress), os.Stderr
	asker.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := asker.StdoutPipe()
	if err == nil {
		err = asker.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	s := &sightings{}
	read := make(chan struct{})
	go func() {
		defer close(read)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			s.take(lines.Text())
		}
	}()
	t.Cleanup(func() {
		asker.Process.Kill()
		<-read
		asker.Wait()
	})
	return s
}

// contender is a machine on which a program wants the address.
type contender interface {
	// begin starts all that wants it there.
	begin()
	// end kills that.
	end()
	// processes are all that keeps the address on the machine.
	processes() []*os.Process
	// resumed follows upon a pause of these.
	resumed()
	// settled waits until all is as before a fault.
	settled()
	// leads reports whether what decides about the address is lost with the machine, too.
	leads() bool
}

// candidate is hb lock --address on a machine.
type candidate struct {
	*node
	c    *cluster
	hold *exec.Cmd
}

func (m *candidate) ask() {
	m.hold = nodes.Command(m.Netns, binary(m.c.t), "--socket", m.Socket, "lock", "web", "--address", sharedAddress+"/24@eth1")
	m.hold.Stderr = os.Stderr
	if !testing.Verbose() {
		m.hold.Stderr = nil
	}
	m.hold.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := m.hold.Start(); err != nil {
		m.c.t.Fatal(err)
	}
}

func (m *candidate) begin() { m.c.start(m.node); m.ask() }

func (m *candidate) end() {
	for _, p := range append(children(m.hold.Process.Pid), m.hold.Process) {
		p.Kill()
	}
	m.hold.Wait()
	m.c.kill(m.node)
}

func (m *candidate) processes() []*os.Process {
	return append(children(m.hold.Process.Pid), m.hold.Process, m.Cmd.Process)
}

func (m *candidate) resumed() {
	m.hold.Wait() // the kernel has ended it in time
	m.ask()
}

func (m *candidate) leads() bool { return m.c.leader(m.node) == m.node }

func (m *candidate) settled() {
	for _, n := range m.c.nodes {
		m.c.must(n, "wait", "ready", "members=3", "leader", "--timeout", "90s")
	}
}

// An address is on one machine at a time, and moves when that machine is lost. With
// -addresses, the same happens to machines with keepalived, to compare with.
func TestAnAddressIsOnOneMachineAndMovesWhenThatIsLost(t *testing.T) {
	t.Parallel()
	t.Run("hb lock", func(t *testing.T) {
		t.Parallel()
		l, c := lanCluster(t, 3)
		l.addServiceNetwork()
		c.startAll()
		var all []contender
		for _, n := range c.nodes {
			c.must(n, "wait", "ready", "members=3", "voters=3", "leader", "--timeout", "90s")
			m := &candidate{node: n, c: c}
			m.ask()
			t.Cleanup(m.end)
			all = append(all, m)
		}
		if seen := loseMachines(t, l, all); len(seen.twice) > 0 {
			t.Errorf("two machines answered for the address at once: %q", seen.twice)
		}
	})
	if *addressFaults > 0 {
		t.Run("keepalived", testKeepalived)
	}
}

// loseMachines loses the machine that has the address, again and again, and tells how long
// it takes until another has it.
func loseMachines(t *testing.T, l *lan, all []contender) *sightings {
	var macs []string
	for i := range all {
		mac, err := exec.Command("ip", "netns", "exec", l.host(i), "cat", "/sys/class/net/eth1/address").Output()
		if err != nil {
			t.Fatal(err)
		}
		macs = append(macs, strings.TrimSpace(string(mac)))
	}
	seen := watchNeighbours(t, l)
	plug := func(at int, on bool) { l.plug(at, on); l.plugService(at, on) }
	losses := []struct {
		name string
		lose func(at int) (back func())
	}{
		{"without power", func(at int) func() {
			plug(at, false)
			all[at].end()
			return func() { plug(at, true); all[at].begin() }
		}},
		{"cut off", func(at int) func() {
			plug(at, false)
			return func() { plug(at, true) }
		}},
		{"without carrier for the address alone", func(at int) func() {
			l.plugService(at, false)
			return func() { l.plugService(at, true) }
		}},
		{"stopped", func(at int) func() {
			stopped := all[at].processes()
			for _, p := range stopped {
				p.Signal(syscall.SIGSTOP)
			}
			return func() {
				for _, p := range stopped {
					p.Signal(syscall.SIGCONT)
				}
				all[at].resumed()
			}
		}},
	}
	luck := rand.New(rand.NewPCG(1, 78))
	took, twice := map[string][]time.Duration{}, 0
	for i := range max(*addressFaults, len(losses)) {
		loss := losses[i%len(losses)]
		if i >= len(losses) {
			loss = losses[luck.IntN(len(losses))]
		}
		seen.awaitHolder(t)
		last, _, moves := seen.now()
		at := slices.Index(macs, last)
		if at < 0 {
			t.Fatalf("%s, which has the address, is none of the machines", last)
		}
		name := loss.name
		if all[at].leads() {
			name += ", and led"
		}
		began := time.Now()
		back := loss.lose(at)
		nettest.Eventually(t, "another machine has the address of one that is "+loss.name, func() bool { _, _, now := seen.now(); return now > moves })
		_, since, _ := seen.now()
		took[name] = append(took[name], since.Sub(began))
		t.Logf("machine %d was %s: another has the address after %v", at+1, name, since.Sub(began).Round(time.Millisecond))
		back()
		all[at].settled()
		if n := seen.doubled(); n > twice {
			t.Logf("two machines answered for it, %d times", n-twice)
			twice = n
		}
	}
	for _, name := range slices.Sorted(maps.Keys(took)) {
		times := took[name]
		slices.Sort(times)
		fmt.Printf("%s: %d machines %s: another had the address after %v (median) and %v at most\n", t.Name(),
			len(times), name, times[len(times)/2].Round(time.Millisecond), times[len(times)-1].Round(time.Millisecond))
	}
	fmt.Printf("%s: on two machines at once: %d answers\n", t.Name(), twice)
	return seen
}
