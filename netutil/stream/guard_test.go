package stream

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"hb/netutil/nettest"
)

const (
	testProtocol  = "test/1"
	testStrangers = "test-strangers/1"
	testName      = "cluster.test"
)

// authority is a cluster's, for tests.
type authority struct {
	cert *x509.Certificate
	key  ed25519.PrivateKey
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	_, key, _ := ed25519.GenerateKey(nil)
	a := &authority{key: key}
	a.cert = a.sign(t, &x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}, key)
	return a
}

func (a *authority) sign(t testing.TB, c *x509.Certificate, key ed25519.PrivateKey) *x509.Certificate {
	t.Helper()
	c.SerialNumber = big.NewInt(1)
	if c.NotAfter.IsZero() {
		c.NotAfter = time.Now().Add(time.Hour)
	}
	c.NotBefore = c.NotAfter.Add(-2 * time.Hour)
	parent := a.cert
	if parent == nil {
		parent = c
	}
	der, err := x509.CreateCertificate(nil, c, parent, key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

// member makes the credentials of a member with a number.
func (a *authority) member(t testing.TB, id PeerID, change func(*x509.Certificate)) Credentials {
	t.Helper()
	_, key, _ := ed25519.GenerateKey(nil)
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: strconv.Itoa(int(id))}, DNSNames: []string{testName},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if change != nil {
		change(c)
	}
	leaf := a.sign(t, c, key)
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	return Credentials{
		Certificate: tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key, Leaf: leaf},
		Authority:   pool, ServerName: testName,
		Recognise: func(c *x509.Certificate) (PeerID, error) {
			id, err := strconv.Atoi(c.Subject.CommonName)
			return PeerID(id), err
		},
	}
}

func (a *authority) guard(t testing.TB, id PeerID) *Guard {
	return guardOf(a.member(t, id, nil))
}

func guardOf(c Credentials) *Guard {
	return NewGuard(testProtocol, testStrangers, func() (Credentials, error) { return c, nil })
}

// guarded is a server behind a guard.
type guarded struct {
	at       netip.AddrPort
	got      chan Arrival
	rejected chan error
}

func serveGuarded(t testing.TB, in Incoming) *guarded {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := &guarded{l.Addr().(*net.TCPAddr).AddrPort(), make(chan Arrival, 10_000), make(chan error, 10_000)}
	ctx, stop := context.WithCancel(context.Background())
	if in.Deliver == nil {
		in.Deliver = func(a Arrival) bool {
			select {
			case g.got <- a:
				return true
			case <-ctx.Done(): // the test has ended with a full channel
				return false
			}
		}
	}
	in.Reject = func(_ netip.AddrPort, why error) { g.rejected <- why }
	ended := make(chan error, 1)
	go func() { ended <- Serve(ctx, l, in) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return g
}

func guardedPool(t testing.TB, g *Guard) (*Pool, <-chan lost) {
	reports := make(chan lost, 10_000)
	p := NewPool(g, func(to netip.AddrPort, refused bool) { reports <- lost{to, refused} })
	t.Cleanup(func() { p.Close(0) })
	return p, reports
}

// Whoever has the authority's key, or is a member, and sits at the address of another
// gets nothing that is for that one.
func TestKeyedFrameReachesOnlyItsPeer(t *testing.T) {
	a := newAuthority(t)
	meant := a.member(t, 1, nil)
	at := serveGuarded(t, Incoming{Guard: guardOf(meant)})
	thief := serveGuarded(t, Incoming{Guard: a.guard(t, 1)}) // the same ID, and another key
	p, reports := guardedPool(t, a.guard(t, 2))
	key := keyOf(meant.Certificate.Leaf)
	p.Queue(thief.at, key, []byte("secret"))
	p.Flush()
	if l := nettest.Await(t, reports, "a report"); l.to != thief.at || l.refused {
		t.Errorf("%+v", l)
	}
	p.Queue(thief.at, PeerKey{}, []byte("for whoever is there"))
	p.Queue(at.at, key, []byte("secret"))
	p.Flush()
	if got := nettest.Await(t, at.got, "the frame"); string(got.Frame) != "secret" {
		t.Errorf("%q arrives", got.Frame)
	}
	if got := nettest.Await(t, thief.got, "the other frame"); string(got.Frame) != "for whoever is there" {
		t.Errorf("%q arrives at the thief's", got.Frame)
	}
}

func TestTLSFramesArriveInOrderWithTheirPeer(t *testing.T) {
	a := newAuthority(t)
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1)})
	p, _ := guardedPool(t, a.guard(t, 2))
	const frames = 3000
	want := func(i int) []byte {
		return bytes.Repeat(fmt.Appendf(nil, "frame %d ", i), 1+i%977)
	}
	go func() {
		for i := range frames {
			p.Queue(s.at, PeerKey{}, want(i))
			if i%3 == 0 {
				p.Flush()
			}
		}
		p.Flush()
	}()
	for i := range frames {
		got := nettest.Await(t, s.got, "a frame")
		if !bytes.Equal(got.Frame, want(i)) || got.Peer != 2 {
			t.Fatalf("frame %d of %d is %.40q", i, got.Peer, got.Frame)
		}
		got.Done()
	}
}

func TestALargeSealedFrameCrosses(t *testing.T) {
	a := newAuthority(t)
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1)})
	p, _ := guardedPool(t, a.guard(t, 2))
	want := bytes.Repeat([]byte("0123456789abcdef"), 500_000)
	p.Send(s.at, want)
	if got := nettest.Await(t, s.got, "the frame"); !bytes.Equal(got.Frame, want) {
		t.Fatalf("%d bytes came of %d", len(got.Frame), len(want))
	}
}

// Everybody whom the authority would not have let in stays out, on either side.
func TestOnlyCertifiedPeersAreAccepted(t *testing.T) {
	a, foreign := newAuthority(t), newAuthority(t)
	for name, c := range map[string]Credentials{
		"a foreign authority's": foreign.member(t, 3, nil),
		"a foreign authority's, who trusts ours": func() Credentials {
			c := foreign.member(t, 3, nil)
			c.Authority = a.member(t, 3, nil).Authority
			return c
		}(),
		"an expired one":        a.member(t, 3, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }),
		"one of tomorrow":       a.member(t, 3, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(12 * time.Hour) }),
		"one that names nobody": a.member(t, 0, nil),
		"one for something else": a.member(t, 3, func(c *x509.Certificate) {
			c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageEmailProtection}
		}),
		"none": func() Credentials {
			c := a.member(t, 3, nil)
			c.Certificate = tls.Certificate{}
			return c
		}(),
	} {
		t.Run(name, func(t *testing.T) {
			s := serveGuarded(t, Incoming{Guard: a.guard(t, 1)})
			p, reports := guardedPool(t, guardOf(c))
			p.Send(s.at, []byte("let me in"))
			nettest.Await(t, reports, "the report that the frame is lost")
			if why := nettest.Await(t, s.rejected, "the refusal"); why == nil {
				t.Error("no reason")
			}

			s = serveGuarded(t, Incoming{Guard: guardOf(c)})
			p, reports = guardedPool(t, a.guard(t, 1))
			p.Send(s.at, []byte("for a member's eyes"))
			if r := nettest.Await(t, reports, "the report that the frame is lost"); name != "none" && r.refused {
				t.Error("a bad certificate looks like a process that has died")
			}
			if len(s.got) > 0 {
				t.Errorf("it was given %q", (<-s.got).Frame)
			}
		})
	}
}

func TestOldTLSAndUnknownProtocolsAreRejected(t *testing.T) {
	a := newAuthority(t)
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1)})
	member := a.member(t, 2, nil)
	config := func(change func(*tls.Config)) *tls.Config {
		c := a.guard(t, 2).baseConfig(member)
		c.NextProtos = []string{testProtocol}
		change(c)
		return c
	}
	for name, c := range map[string]*tls.Config{
		"TLS 1.2":            config(func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS12, tls.VersionTLS12 }),
		"no protocol":        config(func(c *tls.Config) { c.NextProtos = nil }),
		"another protocol":   config(func(c *tls.Config) { c.NextProtos = []string{"h2"} }),
		"strangers' unasked": config(func(c *tls.Config) { c.NextProtos = []string{testStrangers} }),
	} {
		if conn, err := tls.Dial("tcp", s.at.String(), c); err == nil {
			_ = conn.Close()
			t.Errorf("%s: a handshake was made", name)
		}
		_ = nettest.Await(t, s.rejected, "the refusal of "+name)
	}
	conn, err := net.Dial("tcp", s.at.String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = conn.Write(AppendFrame(nil, []byte("in the clear")))
	_ = nettest.Await(t, s.rejected, "the refusal of plain text")
	_ = conn.SetReadDeadline(time.Now().Add(nettest.Timeout))
	if b, err := io.ReadAll(conn); errors.Is(err, context.DeadlineExceeded) || len(b) > 32 {
		t.Errorf("plain text was answered by %d bytes, %v", len(b), err)
	}
	if len(s.got) > 0 {
		t.Errorf("a frame was delivered: %q", (<-s.got).Frame)
	}
}

func TestABarredPeerIsCutOffAndStaysOut(t *testing.T) {
	a := newAuthority(t)
	here, there := a.guard(t, 1), a.guard(t, 2)
	sHere, sThere := serveGuarded(t, Incoming{Guard: here}), serveGuarded(t, Incoming{Guard: there})
	pHere, lostHere := guardedPool(t, here)
	pThere, lostThere := guardedPool(t, there)
	pHere.Send(sThere.at, []byte("x"))
	pThere.Send(sHere.at, []byte("x"))
	nettest.Await(t, sHere.got, "a frame")
	nettest.Await(t, sThere.got, "a frame")

	here.Bar(2)
	nettest.Await(t, lostHere, "the end of the stream to the barred one")
	nettest.Await(t, lostThere, "the end of the stream from the barred one")
	for _, again := range []func(){
		func() { pHere.Send(sThere.at, []byte("secret")); nettest.Await(t, lostHere, "the refusal to dial it") },
		func() {
			pThere.Send(sHere.at, []byte("command"))
			nettest.Await(t, lostThere, "the refusal of its dial")
		},
	} {
		again()
	}
	var barred *Barred
	for barred == nil {
		errors.As(nettest.Await(t, sHere.rejected, "the refusal"), &barred)
	}
	if barred.Peer != 2 {
		t.Errorf("the refusal names %v", barred.Peer)
	}
	if len(sHere.got)+len(sThere.got) > 0 {
		t.Error("a frame crossed")
	}
	// It is told all the same: by those who answer strangers.
	answers := NewAnswers(here, 1, func(netip.AddrPort, bool) {})
	defer answers.Close(0)
	answers.Send(sThere.at, []byte("you were forgotten"))
	if got := nettest.Await(t, sThere.got, "the news"); string(got.Frame) != "you were forgotten" {
		t.Errorf("got %q", got.Frame)
	}
}

// Whoever is barred between the handshake and the first frame is caught as well.
func TestABarredPeerIsCaughtBetweenTheChecks(t *testing.T) {
	a := newAuthority(t)
	g := a.guard(t, 1)
	here, there := net.Pipe()
	defer there.Close()
	g.Bar(2)
	var barred *Barred
	if err := g.addAccepted(2, here, false); !errors.As(err, &barred) {
		t.Errorf("it was let in: %v", err)
	}
	if err := g.addDialled(2, here); !errors.As(err, &barred) {
		t.Errorf("it was dialled: %v", err)
	}
	if len(g.in)+len(g.out) > 0 {
		t.Error("its stream is remembered")
	}
}

// GHSA-6vch-6vgr-m6v6 was a gateway whose one listener waited for whoever did not
// finish a handshake; CVE-2020-7219 was a server that opened as many connections
// as it was asked for.
func TestHalfOpenHandshakesKeepNoMemberOut(t *testing.T) {
	a := newAuthority(t)
	const most = 16
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1), MaxStreams: most})
	first, reports := guardedPool(t, a.guard(t, 2))
	first.Send(s.at, []byte("first"))
	nettest.Await(t, s.got, "a frame")
	for range 10 * most {
		conn, err := net.Dial("tcp", s.at.String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_, _ = conn.Write([]byte{22, 3, 1}) // the beginning of a greeting
	}
	for range 10*most - most/anonymousDivisor {
		_ = nettest.Await(t, s.rejected, "an eviction")
	}
	first.Send(s.at, []byte("second"))
	nettest.Await(t, s.got, "a frame on the stream that was open")
	newcomer, _ := guardedPool(t, a.guard(t, 3))
	newcomer.Send(s.at, []byte("third"))
	if got := nettest.Await(t, s.got, "a newcomer's frame"); got.Peer != 3 {
		t.Errorf("got %+v", got)
	}
	if len(reports) > 0 {
		t.Error("a member's stream was ended")
	}
}

func TestAHandshakeThatNeverEndsIsEnded(t *testing.T) {
	a := newAuthority(t)
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1)})
	conn, err := net.Dial("tcp", s.at.String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	// A greeting that claims to be as long as TLS allows, in records of its own.
	record := append([]byte{22, 3, 1, 0x10, 0}, make([]byte, 0x1000)...)
	copy(record[5:], []byte{1, 0, 0xff, 0xff})
	for range handshakeBytes/len(record) + 1 {
		_, _ = conn.Write(record)
	}
	if why := nettest.Await(t, s.rejected, "the refusal"); !errors.Is(why, errTooLong) {
		t.Errorf("ended because %v", why)
	}
}

func TestFullQuotaStopsReading(t *testing.T) {
	a := newAuthority(t)
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1)})
	flood, _ := guardedPool(t, a.guard(t, 2))
	other, _ := guardedPool(t, a.guard(t, 3))
	frame := make([]byte, 1<<20)
	const sent = 3 * maxQueuedBytes / (1 << 20)
	for range sent {
		flood.Send(s.at, frame)
	}
	var waiting []Arrival
	for range maxQueuedBytes/len(frame) + 1 {
		waiting = append(waiting, nettest.Await(t, s.got, "a frame"))
	}
	other.Send(s.at, []byte("x"))
	got := nettest.Await(t, s.got, "another peer's frame")
	if got.Peer != 3 {
		t.Fatalf("%d frames of one peer wait", len(waiting)+1)
	}
	got.Done()
	for range sent - len(waiting) {
		waiting[0].Done()
		waiting = append(waiting[1:], nettest.Await(t, s.got, "the next frame"))
	}
}

func TestOnePeerHasNotMoreThanItsStreams(t *testing.T) {
	a := newAuthority(t)
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1)})
	g := a.guard(t, 2)
	var pools []*Pool
	var ends []<-chan lost
	for range maxPeerStreams + 1 {
		p, lost := guardedPool(t, g)
		p.Send(s.at, []byte("x"))
		nettest.Await(t, s.got, "a frame")
		pools, ends = append(pools, p), append(ends, lost)
	}
	nettest.Await(t, ends[0], "the end of the oldest stream")
	if why := nettest.Await(t, s.rejected, "why it ended"); !errors.Is(why, errEnded) {
		t.Errorf("it ended because %v", why)
	}
	pools[maxPeerStreams].Send(s.at, []byte("y"))
	nettest.Await(t, s.got, "a frame on the newest")
}

func TestAnonymousClientsAreServedSeparately(t *testing.T) {
	a := newAuthority(t)
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1), Anonymous: func(_ context.Context, _ netip.AddrPort, conn *tls.Conn) {
		b := make([]byte, 5)
		_, _ = io.ReadFull(conn, b)
		_, _ = conn.Write(bytes.ToUpper(b))
	}})
	c := a.guard(t, 0).baseConfig(a.member(t, 0, nil))
	c.Certificates, c.NextProtos = nil, []string{testStrangers}
	conn, err := tls.Dial("tcp", s.at.String(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = conn.Write([]byte("hello"))
	if b, err := io.ReadAll(conn); string(b) != "HELLO" {
		t.Errorf("answered %q, %v", b, err)
	}
	if len(s.got) > 0 {
		t.Error("its bytes were taken for a frame")
	}
}
