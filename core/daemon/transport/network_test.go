package transport

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/daemon/identity"
	"hb/core/daemon/service/servicetest"
	"hb/core/node"
	"hb/core/trust/pki"
	"hb/core/wire"
	"hb/netutil/nettest"
	"hb/netutil/stream"
)

const queueLength = 1024

// input is an event in the queue of a fake loop.
type input struct {
	ev   node.Event
	done func()
}

func guardOf(own *pki.Credentials) *stream.Guard { return identity.New(own).Guard() }

// listeningWith opens a network with a guard, and returns its events.
func listeningWith(t *testing.T, g *stream.Guard, bind ...string) (*Network, <-chan input) {
	t.Helper()
	env, _ := servicetest.NewEnv(t, nil)
	queue, o := make(chan input, queueLength), Options{Guard: g}
	o.Config.Node.Data = t.TempDir()
	o.Deliver = func(ev node.Event, done func()) bool {
		select {
		case queue <- input{ev, done}:
			return true
		case <-env.Context.Done():
			return false
		}
	}
	o.Offer = func(ev node.Event) bool {
		select {
		case queue <- input{ev: ev}:
			return true
		default:
			return false
		}
	}
	env.Tell = func(ev node.Event) bool { return o.Deliver(ev, nil) }
	for _, b := range bind {
		o.Bind = append(o.Bind, netip.MustParseAddrPort(b))
	}
	o.Seeds = NewSeeds(env, t.TempDir(), nil)
	n, fault := Open(env, o)
	if fault != nil {
		t.Fatal(fault)
	}
	n.receive(env.Context, env.Go)
	t.Cleanup(func() { n.Close(0) })
	return n, queue
}

func TestMaxWeightIsFourFrames(t *testing.T) {
	if wire.MaxWeight != 4*stream.MaxFrame {
		t.Errorf("a message may take %d bytes, and the longest frame is of %d", wire.MaxWeight, stream.MaxFrame)
	}
}

// listening opens a network without TLS, and returns its events.
func listening(t *testing.T, bind ...string) (*Network, <-chan input) {
	t.Helper()
	return listeningWith(t, nil, bind...)
}

func TestDatagramsAndFramesCrossAndKnowTheirSender(t *testing.T) {
	a, _ := listening(t, "127.0.0.1:0")
	b, heard := listening(t, "127.0.0.1:0")
	at := b.udp[0].Addr()
	if tcp := b.tcp[0].Addr().(*net.TCPAddr).AddrPort(); tcp.Port() != at.Port() {
		t.Fatalf("UDP at %v, TCP at %v", at, tcp)
	}
	a.SendDatagram(at, []byte("ping"))
	if got := nettest.Await(t, heard, "a datagram").ev.(node.Datagram); string(got.Data) != "ping" || got.From != a.udp[0].Addr() || got.Beacon {
		t.Fatalf("got %+v", got)
	}
	a.pool.Send(at, []byte("frame"))
	if got := nettest.Await(t, heard, "a frame").ev.(node.Frame); string(got.Data) != "frame" || got.From.Addr() != at.Addr() {
		t.Fatalf("got %+v", got)
	}
}

func TestRefusedPacketsAreReported(t *testing.T) {
	a, heard := listening(t, "127.0.0.1:0")
	nobody := netip.MustParseAddrPort(nettest.ReserveAddress(t))
	a.SendDatagram(nobody, []byte("ping"))
	if got := nettest.Await(t, heard, "news").ev; got != (node.Unreachable{To: nobody}) {
		t.Fatalf("got %+v", got)
	}
	a.pool.Send(nobody, []byte("frame"))
	if got := nettest.Await(t, heard, "news").ev; got != (node.StreamLost{To: nobody, Refused: true}) {
		t.Fatalf("got %+v", got)
	}
}

// With the queue full, datagrams are lost and frames wait.
func TestAFullQueueLosesDatagramsAndHoldsStreams(t *testing.T) {
	a, _ := listening(t, "127.0.0.1:0")
	b, heard := listening(t, "127.0.0.1:0")
	at := b.udp[0].Addr()
	for range queueLength {
		b.env.Tell(node.Tick{})
	}
	const frames = 20
	for range frames {
		a.pool.Send(at, []byte("frame"))
		a.SendDatagram(at, []byte("ping"))
	}
	if b.options.Offer(node.Tick{}) {
		t.Fatal("the queue has no bound")
	}
	for got := 0; got < frames; {
		if f, is := nettest.Await(t, heard, "a frame").ev.(node.Frame); is && string(f.Data) == "frame" {
			got++
		}
	}
}

func TestEveryAddressGetsTheSamePortAndTheFittingSocket(t *testing.T) {
	n, _ := listening(t, "127.0.0.1:0", "127.0.0.2:0", "[::1]:0")
	for _, udp := range n.udp {
		if udp.Addr().Port() != n.udp[0].Addr().Port() {
			t.Fatalf("%v and %v", udp.Addr(), n.udp[0].Addr())
		}
	}
	for to, from := range map[string]string{"127.0.0.9": "127.0.0.1", "::1": "::1", "10.0.0.1": "127.0.0.1"} {
		if got := n.socketFor(netip.MustParseAddr(to)); got.Addr().Addr().String() != from {
			t.Errorf("to %s from %v, want %s", to, got.Addr(), from)
		}
	}
}

func TestListenFaultNamesTheAddress(t *testing.T) {
	a, _ := listening(t, "127.0.0.1:0")
	for _, c := range []struct {
		at   string
		code core.Code
	}{{a.udp[0].Addr().String(), core.CodeIO}, {"192.0.2.1:7117", core.CodeBusy}} {
		n := &Network{}
		fault := n.listen([]netip.AddrPort{netip.MustParseAddrPort(c.at)})
		if fault == nil || fault.Code != c.code || !strings.Contains(fault.Message, c.at) {
			t.Errorf("%s: %v", c.at, fault)
		}
	}
}

func TestSeedsAreResolvedAndTheUnknownNamed(t *testing.T) {
	addrs, failed := resolve(t.Context(), []string{"127.0.0.1:9000", "localhost:9000", "127.0.0.3", "[::1]:1", "127.0.0.1:none", "127.0.0.1:0"})
	for _, want := range []string{"127.0.0.1:9000", "127.0.0.3:7117", "[::1]:1"} {
		if n := count(addrs, netip.MustParseAddrPort(want)); n != 1 {
			t.Errorf("%s is there %d times: %v", want, n, addrs)
		}
	}
	if !slices.Equal(failed, []string{"127.0.0.1:none", "127.0.0.1:0"}) {
		t.Errorf("failed are %v", failed)
	}
}

func count(addrs []netip.AddrPort, a netip.AddrPort) (n int) {
	for _, b := range addrs {
		if a == b {
			n++
		}
	}
	return n
}

// Every kind of frame is sent with every kind of certificate: only a member's
// reach the loop, all of them, with its name on it.
func TestOnlyMembersFramesReachTheLoop(t *testing.T) {
	ours, theirs := core.ClusterID{1}, core.ClusterID{2}
	const server, member, revoked = 1, 2, 3
	a, foreign := servicetest.NewCA(t, ours), servicetest.NewCA(t, ours)
	here, heard := listeningWith(t, guardOf(a.Member(server, ours, time.Now())), "127.0.0.1:0")
	here.Bar(revoked)
	to := here.tcp[0].Addr().(*net.TCPAddr).AddrPort()
	for _, c := range []struct {
		name  string
		guard *stream.Guard
	}{
		{"no certificate, and no TLS", nil},
		{"a foreign authority's", guardOf(foreign.Member(member, ours, time.Now()))},
		{"one that has ended", guardOf(a.Member(member, ours, time.Now().Add(-pki.Lifetime-time.Hour)))},
		{"one that has not begun", guardOf(a.Member(member, ours, time.Now().Add(pki.BackDate+time.Hour)))},
		{"one of our authority's, for another cluster", guardOf(a.Member(member, theirs, time.Now()))},
		{"one that was revoked", guardOf(a.Member(revoked, ours, time.Now()))},
	} {
		lost := make(chan bool, 10_000)
		p := stream.NewPool(c.guard, func(_ netip.AddrPort, refused bool) { lost <- refused })
		for _, frame := range oneOfEach() {
			p.Send(to, frame)
		}
		nettest.Await(t, lost, "the end of a stream with "+c.name)
		p.Close(0)
	}
	there, _ := listeningWith(t, guardOf(a.Member(member, ours, time.Now())), "127.0.0.1:0")
	for _, frame := range oneOfEach() {
		there.pool.Send(to, frame)
	}
	for range oneOfEach() {
		for {
			i := nettest.Await(t, heard, "a member's frame")
			if knocked, is := i.ev.(node.Knocked); is && knocked.Peer == revoked {
				continue
			}
			f, is := i.ev.(node.Frame)
			if !is || f.Peer != member || i.done == nil {
				t.Fatalf("got %+v", i.ev)
			}
			i.done()
			break
		}
	}
	if len(heard) > 0 {
		t.Errorf("%+v came as well", (<-heard).ev)
	}
}

// oneOfEach is a frame of every kind.
func oneOfEach() (frames [][]byte) {
	fields := (&wire.Envelope{}).ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range fields.Len() {
		e := &wire.Envelope{}
		e.ProtoReflect().Set(fields.Get(i), e.ProtoReflect().NewField(fields.Get(i)))
		frames = append(frames, wire.EncodeEnvelope(e))
	}
	return frames
}
