package stream

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil/nettest"
)

const testAnswers = "test-answers/1"

// talker is a process that sends, listens, and hears answers on the streams that it dials.
type talker struct {
	*guarded
	guard   *Guard
	pool    *Pool
	reports <-chan lost
	answers chan Arrival
}

func (a *authority) talker(t *testing.T, id PeerID, answers string) *talker {
	k := &talker{guard: guardOf(a.member(t, id, nil)), answers: make(chan Arrival, 100)}
	k.guard.Answers = answers
	k.guarded = serveGuarded(t, Incoming{Guard: k.guard})
	k.pool, k.reports = guardedPool(t, k.guard)
	k.pool.ReadAnswers(Incoming{Guard: k.guard, Deliver: func(a Arrival) bool { k.answers <- a; return true }})
	return k
}

// key is by which others know it.
func (k *talker) key(t *testing.T) PeerKey {
	t.Helper()
	c, err := k.guard.credentials()
	if err != nil {
		t.Fatal(err)
	}
	return keyOf(c.Certificate.Leaf)
}

func TestAnAnswerComesOnTheStreamOfItsQuestion(t *testing.T) {
	a := newAuthority(t)
	asked, asks := a.talker(t, 1, testAnswers), a.talker(t, 2, testAnswers)
	nowhere := netip.MustParseAddrPort("127.0.0.1:1")
	for range 3 {
		asks.pool.Send(asked.at, []byte("question"))
		q := nettest.Await(t, asked.got, "the question")
		asked.pool.Answer(q.From, nowhere, PeerKey{}, []byte("answer")) // so it cannot be dialled for
		if got := nettest.Await(t, asks.answers, "the answer"); string(got.Frame) != "answer" || got.Peer != 1 || got.From != asked.at {
			t.Fatalf("%q of %d at %v", got.Frame, got.Peer, got.From)
		}
	}
}

// As in a cluster whose members have different versions.
func TestPeerWithoutReverseStreamsIsDialled(t *testing.T) {
	a := newAuthority(t)
	for name, answers := range map[string][2]string{"the one that asks": {testAnswers, ""}, "the one that is asked": {"", testAnswers}} {
		t.Run(name, func(t *testing.T) {
			asked, asks := a.talker(t, 1, answers[0]), a.talker(t, 2, answers[1])
			asks.pool.Send(asked.at, []byte("question"))
			q := nettest.Await(t, asked.got, "the question")
			asked.pool.Answer(q.From, asks.at, q.Key, []byte("answer"))
			if got := nettest.Await(t, asks.got, "the answer"); string(got.Frame) != "answer" || got.Peer != 1 {
				t.Errorf("%q of %d", got.Frame, got.Peer)
			}
		})
	}
}

// refusing is an address at which every dial is refused, as by a firewall; whoever is called from the
// pool of one talker because of it, another answers.
func refusing(calls, answers *talker) netip.AddrPort {
	calls.pool.OnUnreachable(func(netip.AddrPort) { answers.pool.Send(calls.at, []byte("here I am")) })
	return netip.MustParseAddrPort("127.0.0.1:1")
}

// insist sends a frame until one has arrived, and gives that.
func (k *talker) insist(t *testing.T, at netip.AddrPort, to *talker, key PeerKey, frame string) string {
	t.Helper()
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for late := time.After(nettest.Timeout); ; {
		k.pool.Queue(at, key, []byte(frame))
		k.pool.Flush()
		select {
		case got := <-to.answers:
			return string(got.Frame)
		case <-again.C:
		case <-late:
			t.Fatalf("waited in vain for %s", frame)
		}
	}
}

// As when a firewall lets the peer out, but nobody in.
func TestUnreachablePeerGetsFramesOnItsReverseStream(t *testing.T) {
	a := newAuthority(t)
	asked, asks := a.talker(t, 1, testAnswers), a.talker(t, 2, testAnswers)
	nowhere := refusing(asked, asks)
	asked.pool.Queue(nowhere, PeerKey{}, []byte("for whoever is there"))
	asked.pool.Queue(nowhere, PeerKey{1}, []byte("for another"))
	if got := asked.insist(t, nowhere, asks, asks.key(t), "for it"); got != "for it" {
		t.Fatalf("%q", got)
	}
	if r := nettest.Await(t, asked.reports, "a report"); r.to != nowhere || !r.refused {
		t.Errorf("%+v", r)
	}
}

// breaking is a connection that breaks after each write, of which all has left.
type breaking struct{ net.Conn }

func (b breaking) Write(data []byte) (int, error) {
	n, _ := b.Conn.Write(data)
	return n, unix.ECONNRESET
}

func TestFramesAreNotResentOnAReverseStream(t *testing.T) {
	a := newAuthority(t)
	asked, asks := a.talker(t, 1, testAnswers), a.talker(t, 2, testAnswers)
	asks.pool.Send(asked.at, []byte("hello"))
	q := nettest.Await(t, asked.got, "a frame")
	var s outbound
	if err := asked.pool.open(t.Context(), &s, asks.at, new(dialer)); err != nil {
		t.Fatal(err)
	}
	s.conn = breaking{s.conn}
	if asked.pool.deliver(&outgoing{to: asks.at}, &s, []queuedFrame{{key: q.Key, frame: []byte("once")}}) {
		t.Error("nobody noticed that the stream broke")
	}
	if got := nettest.Await(t, asks.got, "the frame"); string(got.Frame) != "once" {
		t.Errorf("%q", got.Frame)
	}
	if got := asked.insist(t, refusing(asked, asks), asks, q.Key, "next"); got != "next" {
		t.Errorf("%q comes twice", got)
	}
}

// Both sides must agree on when the keys of a stream have sealed enough.
func TestAnswersAreCountedAlikeOnBothSides(t *testing.T) {
	a := newAuthority(t)
	asked, asks := a.talker(t, 1, testAnswers), a.talker(t, 2, testAnswers)
	var s outbound
	if err := asks.pool.open(t.Context(), &s, asked.at, new(dialer)); err != nil {
		t.Fatal(err)
	}
	defer s.close(asks.guard)
	if err := s.write([][]byte{[]byte("question")}, stallLimit); err != nil {
		t.Fatal(err)
	}
	q := nettest.Await(t, asked.got, "the question")
	asked.pool.Answer(q.From, asks.at, q.Key, []byte("answer"))
	nettest.Await(t, asks.answers, "the answer")
	b := asked.guard.reverseFrom(q.From, q.Key)
	b.mu.Lock()
	defer b.mu.Unlock()
	if heard := s.received.bytes.Load(); heard != b.sent || heard == 0 {
		t.Errorf("%d bytes were heard, and %d sent", heard, b.sent)
	}
}

// As when the peer is gone, and another has got its address and port.
func TestAnAnswerGoesToNobodyWithAnotherKey(t *testing.T) {
	a := newAuthority(t)
	asked, asks := a.talker(t, 1, testAnswers), a.talker(t, 2, testAnswers)
	asks.pool.Send(asked.at, []byte("question"))
	q := nettest.Await(t, asked.got, "the question")
	asked.pool.Answer(q.From, asks.at, PeerKey{1}, []byte("secret"))
	asked.pool.Answer(q.From, asks.at, q.Key, []byte("answer"))
	select {
	case got := <-asks.answers:
		if string(got.Frame) != "answer" {
			t.Errorf("%q", got.Frame)
		}
	case got := <-asks.got: // there was a stream by then
		if string(got.Frame) != "answer" {
			t.Errorf("%q", got.Frame)
		}
	}
}

func TestPeerIsDialledAfterItsStreamEnds(t *testing.T) {
	a := newAuthority(t)
	asked, asks := a.talker(t, 1, testAnswers), a.talker(t, 2, testAnswers)
	asks.pool.Send(asked.at, []byte("question"))
	q := nettest.Await(t, asked.got, "the question")
	asks.pool.Close(0)
	retry, timeout := time.Tick(10*time.Millisecond), time.After(nettest.Timeout)
	for { // an answer is lost if it is written before the end of the stream has come
		asked.pool.Answer(q.From, asks.at, q.Key, []byte("answer"))
		select {
		case <-asks.got:
			return
		case <-retry:
		case <-timeout:
			t.Fatal("no answer arrived")
		}
	}
}

// patient counts how often it gets more time to take what is written.
type patient struct {
	net.Conn
	extended, took int
}

func (p *patient) Write(data []byte) (int, error) {
	p.took += len(data)
	return len(data), nil
}

func (p *patient) SetWriteDeadline(at time.Time) error {
	if at.After(time.Now()) {
		p.extended++
	}
	return nil
}

func TestWriteTimeoutIsPerStep(t *testing.T) {
	conn := &patient{}
	b := &reverse{tcp: conn, conn: conn}
	frames := [][]byte{make([]byte, batchLimit/2), make([]byte, batchLimit/2), make([]byte, batchLimit), make([]byte, 2*batchLimit), {1}}
	if size := sizeOf(frames); !b.write(t.Context(), frames) || conn.took != int(size) || conn.extended < int(size/writeStep) {
		t.Errorf("%d bytes of %d were written with %d deadlines, want one for each 16 KiB", conn.took, size, conn.extended)
	}
}

func TestBypassTakesThePeersStreamOnlyWhileItsOwnIsStuck(t *testing.T) {
	a := newAuthority(t)
	leader := a.talker(t, 1, testAnswers)
	holder := a.talker(t, 2, testAnswers)
	holder.pool.Send(leader.at, []byte("question"))
	nettest.Await(t, leader.got, "the question")
	stalls := make(chan netip.AddrPort, 100)
	leader.pool.OnStall(func(at netip.AddrPort) { stalls <- at })
	leader.pool.Send(holder.at, []byte("answer"))
	nettest.Await(t, holder.got, "the answer")
	leader.pool.Bypass(holder.at, holder.key(t), []byte("needless"))

	deafen(t, socketOf(holder.guard.latestReverse(leader.key(t), time.Now().Add(-idleLimit)).tcp))
	leader.pool.Send(holder.at, []byte("lost"))
	nettest.Await(t, stalls, "a stall")
	leader.pool.Bypass(holder.at, holder.key(t), []byte("copy"))
	if got := nettest.Await(t, holder.answers, "the copy"); string(got.Frame) != "copy" {
		t.Errorf("got %q, want the copy", got.Frame)
	}
}
