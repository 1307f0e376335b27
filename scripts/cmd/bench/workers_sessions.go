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
	terms := make([]atomic.Uint64, n)
	for k := range terms {
		if err := startLightWorker(ctx, fmt.Sprint("w", k), p.token, p.members[0].addr, &terms[k]); err != nil {
			return nil, err
		}
	}
	allAfter := func(term uint64) error {
		return await(ctx, 20*time.Millisecond, "all workers to be up at the leader", func() bool {
			for k := range terms {
				if terms[k].Load() <= term {
					return false
				}
			}
			return true
		})
	}
	lead, err := leader(ctx, p.members)
	if err = cmp.Or(err, allAfter(0), sleep(ctx, idleWatch)); err != nil {
		return nil, err
	}
	cpu, span, err := clusterCPU([]*instance{lead}, func() error { return sleep(ctx, idleWatch) })
	_, memory := usage(lead.process.Process.Pid)
	term, killed := terms[0].Load(), time.Now()
	if err = cmp.Or(err, lead.kill(), allAfter(term)); err != nil {
		return nil, err
	}
	return []row{
		within(fmt.Sprintf("%d workers are back after the leader's kill", n), time.Since(killed), 10*time.Second),
		{"… idle, the leader's CPU", fmt.Sprintf("%.1f %% of a core", 100*cpu/span), "< 20 %", cpu/span < 0.2},
		{"… and its anonymous memory", fmt.Sprintf("%d MiB", memory>>20), "< 200 MiB", memory < 200<<20},
	}, nil
}

// startLightWorker joins a worker that has the real state machine and connections, but no disk and
// no runner process. It stores in term that of the last leader which has said that it is up.
func startLightWorker(ctx context.Context, name, tokenText, seed string, term *atomic.Uint64) error {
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
		if e, _ := wire.DecodeEnvelope(ev.(node.Frame).Data); e.GetWorkerStatus().GetRecorded() {
			term.Store(e.GetWorkerStatus().Term)
		}
		return env.Tell(ev)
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
