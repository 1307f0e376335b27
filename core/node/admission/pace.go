package admission

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/machinekit/overload"
	"hb/core/node/requests"
	"hb/core/wire"
)

const (
	// joinBurst and joinInterval limit the requests of one source that are served without delay.
	joinBurst    = 100
	joinInterval = 50 * time.Millisecond
	// maxJoinDelay is the longest delay. With certifyTimeout it must stay below the ten seconds for
	// which a machine without a certificate may be connected.
	maxJoinDelay = 3 * time.Second
	// floodBurst and floodInterval limit the requests that are served at all. The burst is more
	// than the largest fleet needs, and hb join repeats a request that exceeds it.
	floodBurst    = 2 * ledger.MaxWorkers
	floodInterval = 100 * time.Millisecond
)

// A source is a token for workers or, for renewals, a pool.
type source struct{ pool, token string }

// A pace counts the requests of one source.
type pace struct{ prompt, served overload.Bucket }

// tokenSource returns the source of a request whose token is valid.
func (p *Part) tokenSource(a *wire.Admit) source {
	tokens := p.view.Ledger().Authority().Tokens()
	if i := slices.IndexFunc(tokens, func(t *wire.JoinToken) bool { return bytes.Equal(t.Id, a.Token) }); i >= 0 {
		return source{tokens[i].Worker.GetPool(), string(a.Token)}
	}
	c, _ := p.view.Ledger().Authority().Admitted(core.NodeID(a.Node)) // it repeats a request whose token has gone
	return source{pool: c.GetWorker().GetPool()}
}

// paced calls serve when it is the turn of a request, and tells it whether it was delayed.
// Members are never delayed.
func (p *Part) paced(id uint64, from source, serve func(delayed bool)) {
	if from.pool == "" {
		serve(false)
		return
	}
	now := p.view.Now()
	maps.DeleteFunc(p.paces, func(_ source, c *pace) bool { return c.prompt.Full(now) && c.served.Full(now) })
	c := p.paces[from]
	if c == nil {
		c = &pace{}
		p.paces[from] = c
	}
	prompt := overload.Rate{Burst: joinBurst, Interval: joinInterval}
	delay := c.prompt.Delay(now, prompt)
	if delay > 0 {
		p.host.ShareUsedUp(from.pool, ledger.ShareJoins)
	}
	if !c.served.Take(now, overload.Rate{Burst: floodBurst, Interval: floodInterval}) {
		p.clients.Reply(id, core.Faultf(core.CodeBusy, "the workers of the pool %s join too often", from.pool).WithHint("try again in a moment"))
		return
	}
	if delay < maxJoinDelay {
		c.prompt.Charge(now, prompt, 1)
	}
	if delay == 0 {
		serve(false)
		return
	}
	p.clients.Wait(&delayedRequest{requests.Pending{ID: id}, p, now.Add(min(delay, maxJoinDelay)), serve})
}

// A delayedRequest waits for its turn.
type delayedRequest struct {
	requests.Pending
	part  *Part
	due   core.Instant
	serve func(delayed bool)
}

// Serve implements requests.Waiter.
func (w *delayedRequest) Serve() core.Instant {
	if w.part.view.Now() < w.due {
		return w.due
	}
	w.part.clients.Resume(w.ID, func() { w.serve(true) })
	return core.Never
}
