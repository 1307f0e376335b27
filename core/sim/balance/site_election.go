package balance

import (
	"math/rand/v2"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch"
	"hb/core/tasks/runner"
)

// This file changes the leader of a Site.

// An election is a period without a leader. The next leader knows only what the ledger has.
type election struct{ from, until time.Duration }

// drawElections draws a few elections, during about the given time.
func (s *Site) drawElections(r *rand.Rand, span time.Duration) {
	last := 2 * time.Second
	for range 1 + r.IntN(3) {
		e := election{from: last + scaled(span, r.Float64()/2)}
		e.until = e.from + scaled(time.Second, logUniform(r, 0.1, 3))
		s.elections = append(s.elections, e)
		last = e.until
	}
}

// lead has a new dispatcher take over.
func (r *siteRun) lead() {
	r.machine = dispatch.New(dispatch.Options{
		Self:      1,
		Ledger:    func() *ledger.State { return r.ledger },
		Rand:      r.rand,
		Finishing: func(f core.Fence) bool { return r.finishing[f] },
		Wall:      func() int64 { return int64(r.now) },
	})
	r.isLed = true
	r.tell(dispatch.Led{})
}

// depose begins an election. What the old leader has proposed is still committed.
func (r *siteRun) depose() {
	r.logLine("the leader is deposed")
	r.isLed = false
	r.tell(dispatch.Deposed{})
}

// elect ends an election. As on a real node, the new leader has the members' last loads, and
// the runners and clients repeat what has found no leader.
func (r *siteRun) elect() {
	r.logLine("a new leader leads")
	r.judge.elected()
	r.lead()
	for _, n := range r.nodes {
		r.tell(dispatch.Heard{Node: n.id, Load: n.reported, Known: true})
		n.stepAfter(hopTime, runner.NewLeader{})
	}
	for _, submit := range r.unsent {
		submit()
	}
	r.unsent = nil
}

// whenLed calls submit now, or when there is a leader again.
func (r *siteRun) whenLed(submit func()) {
	if r.isLed {
		submit()
		return
	}
	r.unsent = append(r.unsent, submit)
}

// elected begins all waits anew, because there is a new leader.
func (j *judge) elected() {
	j.led = j.elapsed()
	clear(j.waits)
	clear(j.emptyFor)
	clear(j.keptUntil)
	clear(j.largest)
	clear(j.movableFor)
	for _, t := range j.tasks {
		j.earlierMoves[t] = t.cancelled
	}
}
