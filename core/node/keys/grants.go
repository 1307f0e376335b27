package keys

import (
	"slices"

	"hb/core"
	"hb/core/wire"
)

// HoldGrant holds back the grant of a task that uses secrets until this node has applied
// the log up to the grant, because a secret may have been set just before. It reports
// whether it holds g; if so, it calls Host.StartGrant later.
func (p *Part) HoldGrant(g *wire.Grant) bool {
	if p.ring == nil || grantIndex(g) <= p.view.Ledger().Applied() || !p.usesSecrets(g.GetSpec()) {
		return false
	}
	p.held = append(p.held, g)
	p.host.FetchLog(p.view.Leader().ID, grantIndex(g))
	return true
}

// releaseGrants starts the held grants that the ledger has caught up with.
func (p *Part) releaseGrants() {
	for len(p.held) > 0 && grantIndex(p.held[0]) <= p.view.Ledger().Applied() {
		g := p.held[0]
		p.held = p.held[1:]
		p.host.StartGrant(g)
	}
}

// grantIndex returns the index of the log entry that holds g.
func grantIndex(g *wire.Grant) uint64 { return core.Fence(g.GetFence()).Index() }

// usesSecrets reports whether spec names a task of this node's offer that asks for secrets.
func (p *Part) usesSecrets(spec *wire.Spec) bool {
	tasks := p.view.Self().Offer.GetTasks()
	i := slices.IndexFunc(tasks, func(d *wire.Definition) bool { return d.Name == spec.GetName() })
	return i >= 0 && len(spec.GetArgv()) == 0 && len(tasks[i].Secrets) > 0
}
