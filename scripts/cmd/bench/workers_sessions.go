package main

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync/atomic"
	"time"

	"hb/core/daemon/identity"
	"hb/core/daemon/service"
	"hb/core/daemon/workerlink"
	"hb/core/enroll"
	"hb/core/node"
	"hb/core/node/worker"
	"hb/core/trust/pki"
	"hb/core/wire"
)

// workerSessions measures what n idle workers cost the leader, and how soon they find the next.
func (b *bench) workerSessions(ctx context.Context, n int) ([]row, error) {
	p, err := b.newPool(ctx, "sessions")
	defer p.end()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	fleet := &lightFleet{terms: make([]atomic.Uint64, n)}
	if err := fleet.start(ctx, p.token, p.members[0].addr); err != nil {
		return nil, err
	}
	lead, err := leader(ctx, p.members)
	if err = cmp.Or(err, sleep(ctx, idleWatch)); err != nil {
		return nil, err
	}
	cpu, span, err := clusterCPU([]*instance{lead}, func() error { return sleep(ctx, idleWatch) })
	_, memory := usage(lead.process.Process.Pid)
	term, killed := fleet.terms[0].Load(), time.Now()
	if err = cmp.Or(err, lead.kill(), fleet.awaitAfter(ctx, term)); err != nil {
		return nil, err
	}
	return []row{
		within(fmt.Sprintf("%d workers are back after the leader's kill", n), time.Since(killed), 10*time.Second),
		{"… idle, the leader's CPU", fmt.Sprintf("%.1f %% of a core", 100*cpu/span), "< 20 %", cpu/span < 0.2},
		{"… and its anonymous memory", fmt.Sprintf("%d MiB", memory>>20), "< 200 MiB", memory < 200<<20},
	}, nil
}

// A lightFleet is workers in this process. They have the real state machine and connections, but no
// disk and no runner process, so their tasks never end.
type lightFleet struct {
	balanced atomic.Int64             // connections that its balancer has accepted
	terms    []atomic.Uint64          // for each, that of the last leader which has said that it is up
	starts   atomic.Int64             // of attempts
	edit     func(*wire.WorkerStatus) // if not nil, it changes what members tell the workers
}

// start joins all workers, and waits until they are up.
func (l *lightFleet) start(ctx context.Context, token, seed string) error {
	for k := range l.terms {
		if err := l.startWorker(ctx, fmt.Sprint("w", k), token, seed, &l.terms[k]); err != nil {
			return err
		}
	}
	return l.awaitAfter(ctx, 0)
}

// awaitAfter waits until all workers are up at a leader of a later term.
func (l *lightFleet) awaitAfter(ctx context.Context, term uint64) error {
	return await(ctx, 20*time.Millisecond, "all workers to be up at the leader", func() bool {
		for k := range l.terms {
			if l.terms[k].Load() <= term {
				return false
			}
		}
		return true
	})
}

func (l *lightFleet) startWorker(ctx context.Context, name, tokenText, seed string, term *atomic.Uint64) error {
	token, bad := pki.ParseToken(tokenText)
	keys, err := pki.NewKeys(crand.Reader)
	if err = cmp.Or(bad, err); err != nil {
		return err
	}
	got, _, err := enroll.Ask(ctx, seed, enroll.Application{Token: token, Keys: keys, Node: keys.Public().NodeID(), Name: name, Now: time.Now})
	if err != nil {
		return err
	}
	events, id := make(chan node.Event, 16), got.Credentials.Identity
	env := service.Env{Context: ctx, Log: func(bool, string) {}, Go: func(f func()) { go f() }, Tell: func(ev node.Event) bool {
		select {
		case events <- ev:
		case <-ctx.Done():
		}
		return ctx.Err() == nil
	}}
	link := workerlink.NewUplink(env, identity.New(got.Credentials).Guard(), func(ev node.Event, _ func()) bool {
		frame := ev.(node.Frame)
		e, _ := wire.DecodeEnvelope(frame.Data)
		if st := e.GetWorkerStatus(); st != nil && l.edit != nil {
			l.edit(st)
			frame.Data = wire.EncodeEnvelope(e)
		}
		if e.GetWorkerStatus().GetRecorded() {
			term.Store(e.GetWorkerStatus().Term)
		}
		return env.Tell(frame)
	}, workerlink.UplinkOptions{})
	options := node.Options{Name: name, Version: "bench", Rand: rand.New(rand.NewPCG(uint64(id.Node), 0))}
	w := worker.New(worker.Options{Options: options, ID: id.Node, Cluster: id.Cluster}, node.Restored{Instance: 1})
	go func() {
		for ev := node.Event(node.Seeds{Addrs: []netip.AddrPort{netip.MustParseAddrPort(seed)}}); ctx.Err() == nil; {
			for _, f := range w.Step(service.Now(), ev) {
				switch f := f.(type) {
				case node.SendFrame:
					link.SendFrame(f)
				case node.SetContacts:
					link.SetContacts(f)
				case node.Journal:
					go env.Tell(node.Journaled{Seq: f.Seq})
				case node.StartAttempt:
					l.starts.Add(1)
					go env.Tell(node.RunnerAnswer{Body: &wire.FromRunner_Started{Started: &wire.Started{Fence: f.Grant.Fence, Pid: 1}}})
				case node.SaveIdentity:
					go env.Tell(node.IdentitySaved{})
				}
			}
			select {
			case ev = <-events:
			case <-time.After(w.Next().Sub(service.Now())):
				ev = node.Tick{}
			}
		}
	}()
	return nil
}
