// Command badworker joins a cluster of a test as a worker, and misbehaves. It prints "ready" when
// it begins, and at the end how often it has done so.
//
//	stall       takes a task, requests its files on many connections, and reads none
//	flood       sends frames as fast as the leader reads them
//	reconnect   opens and closes connections, one after the other
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/daemon/identity"
	"hb/core/enroll"
	"hb/core/files/blobs"
	"hb/core/trust/pki"
	"hb/core/wire"
	"hb/netutil/stream"
)

// stalled is how many connections the trick stall opens.
const stalled = 40

type worker struct {
	guard  *stream.Guard
	leader netip.AddrPort
	epoch  atomic.Uint64
	blob   chan blobs.ID // of its first grant
	done   atomic.Int64  // counts the requests, frames or connections
}

func main() {
	token := flag.String("token", "", "a join token for workers")
	leader := flag.String("leader", "", "the address of the leader")
	lasts := flag.Duration("for", time.Minute, "how long to misbehave")
	flag.Parse()
	if err := run(*token, *leader, flag.Arg(0), *lasts); err != nil {
		log.Fatal(err)
	}
}

func run(token, leader, trick string, lasts time.Duration) error {
	w, err := join(token, leader, trick)
	if err != nil {
		return err
	}
	do := map[string]func(context.Context) error{"stall": w.stall, "flood": w.flood, "reconnect": w.reconnect}[trick]
	if do == nil {
		return errors.New("name one of stall, flood and reconnect")
	}
	session, err := w.dial(context.Background(), 's')
	if err != nil {
		return err
	}
	go w.read(session)
	go w.beat(session)
	ctx, cancel := context.WithTimeout(context.Background(), lasts)
	defer cancel()
	err = do(ctx)
	if ctx.Err() == nil {
		return err
	}
	fmt.Println(w.done.Load())
	return nil
}

func join(tokenText, leader, name string) (*worker, error) {
	token, badToken := pki.ParseToken(tokenText)
	addr, badAddr := netip.ParseAddrPort(leader)
	keys, err := pki.NewKeys(rand.Reader)
	if err := cmp.Or(badToken, badAddr, err); err != nil {
		return nil, err
	}
	got, _, err := enroll.Ask(context.Background(), leader, enroll.Application{Token: token, Keys: keys, Node: keys.Public().NodeID(), Name: name, Now: time.Now})
	if err != nil {
		return nil, err
	}
	return &worker{guard: identity.New(got.Credentials).Guard(), leader: addr, blob: make(chan blobs.ID, 1)}, nil
}

// dial opens a connection of a kind (see package workerlink), which ends with ctx.
func (w *worker) dial(ctx context.Context, kind byte) (stream.Guest, error) {
	g, err := w.guard.DialAsGuest(ctx, w.leader)
	if err != nil {
		return g, err
	}
	context.AfterFunc(ctx, func() { _ = g.Close() })
	_, err = g.Write([]byte{kind, 8: 0})
	return g, err
}

func (w *worker) hello() []byte {
	h := &wire.WorkerHello{Revision: 1, Load: &wire.WorkerLoad{Slots: 1, Strength: 1}, Profile: &wire.WorkerProfile{Features: uint32(core.FeaturesNow), Offer: &wire.Offer{Free: true}}}
	e := &wire.Envelope{Instance: 1, Mark: 1, Epoch: w.epoch.Load(), Body: &wire.Envelope_WorkerHello{WorkerHello: h}}
	return stream.AppendFrame(nil, wire.EncodeEnvelope(e))
}

func (w *worker) beat(session stream.Guest) {
	for range time.Tick(200 * time.Millisecond) {
		if _, err := session.Write(w.hello()); err != nil {
			return
		}
	}
}

func (w *worker) read(session stream.Guest) {
	for r := stream.NewFrameReader(session); ; {
		frame, err := r.Next()
		if err != nil {
			return
		}
		e, _ := wire.DecodeEnvelope(frame)
		w.epoch.Store(e.GetEpoch())
		if id := e.GetGrant().GetSpec().GetFiles().GetId(); id != nil && len(w.blob) == 0 {
			w.blob <- blobs.ID(id)
		}
	}
}

func (w *worker) stall(ctx context.Context) error {
	var id blobs.ID
	select {
	case id = <-w.blob:
	case <-ctx.Done():
		return nil
	}
	fmt.Println("ready")
	var all sync.WaitGroup
	defer all.Wait()
	for range stalled {
		all.Go(func() {
			for ctx.Err() == nil { // the member's socket gives up after a while
				w.stallOnce(ctx, id)
			}
		})
	}
	return nil
}

// stallOnce requests more than the buffers of a connection hold, and keeps it for ten seconds.
func (w *worker) stallOnce(ctx context.Context, id blobs.ID) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if g, err := w.dial(ctx, 'b'); err == nil {
		for range 32 {
			_, _ = fmt.Fprintf(g, "GET /blobs/%v/0 HTTP/1.1\r\nHost: member\r\n\r\n", id) // the member may hang up
		}
		w.done.Add(1)
	}
	<-ctx.Done()
}

func (w *worker) flood(ctx context.Context) error {
	g, err := w.dial(ctx, 'o')
	fmt.Println("ready")
	invented := &wire.Running{Fences: make([]uint64, 8192)}
	for i := range invented.Fences {
		invented.Fences[i] = uint64(i + 1)
	}
	for err == nil {
		e := &wire.Envelope{Instance: 1, Mark: 1, Epoch: w.epoch.Load(), Body: &wire.Envelope_Running{Running: invented}}
		frames := stream.AppendFrame(nil, wire.EncodeEnvelope(e))
		for range 15 {
			frames = stream.AppendFrame(frames, []byte("nonsense"))
		}
		_, err = g.Write(frames)
		w.done.Add(16)
	}
	return err
}

func (w *worker) reconnect(ctx context.Context) error {
	fmt.Println("ready")
	for ctx.Err() == nil {
		once, cancel := context.WithCancel(ctx)
		if g, err := w.dial(once, 's'); err == nil {
			_, _ = g.Write(w.hello())
			w.done.Add(1)
		}
		cancel()
	}
	return nil
}
