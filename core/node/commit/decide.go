package commit

import (
	"hb/core"
	"hb/core/wire"
)

// Decide puts a verdict of this leader into the log, such as that a lease has expired or that a
// member is down. A verdict is true only in the term in which it was found, because the next leader
// may renew the lease or hear the member. So it is offered to this node's log once, and is never
// forwarded or repeated.
//
// Decide calls done, which may be nil, when c was applied or refused, or has not reached the log in time. If this
// node does not lead, or is deposed first, the result is an error with core.CodeNoQuorum. A verdict
// that is already in the log may then still be committed, ahead of all entries of the next leader.
func (p *Pipeline) Decide(c *wire.Command, done func(Result)) {
	switch leads := p.view.Leading() && p.view.Log().Leading(); {
	case leads && done == nil:
		p.Enqueue(c)
	case leads:
		pr := p.register(0, c, done)
		pr.verdict = true
		pr.sent = p.view.Now()
		pr.term = p.view.Log().Term()
		pr.copies = 1
		p.host.Screen(c)
	case done != nil:
		done(Result{Verdict: wire.VerdictOf(errNotLeading())})
	}
}

// withdrawVerdicts fails the open verdicts of a leader that was deposed.
func (p *Pipeline) withdrawVerdicts() {
	p.Withdraw(func(c *wire.Command) bool { return p.proposals.open[c.Id].verdict }, errNotLeading())
}

func errNotLeading() *core.Fault { return core.Faultf(core.CodeNoQuorum, "this node does not lead") }

func errLeaderOnly() *core.Fault {
	return core.Faultf(core.CodeDenied, "only the leader itself proposes this")
}
