package node

import (
	"fmt"

	"hb/core"
	"hb/core/wire"
)

// raiseFeatures has the leader lift the cluster's feature level as far as every
// member can follow: with the last one of a rolling upgrade. A new cluster, whose first
// members are just coming, has theirs at once: nobody shall be told that some are too old.
func (n *Node) raiseFeatures(coming []*wire.Row) {
	level, holding := n.ledger.Attainable()
	if len(holding) == 0 && len(coming) > 0 {
		level = n.opts.Features
		for _, row := range coming {
			level = min(level, core.Features(row.Features))
		}
	}
	if level <= n.ledger.Features() || level > n.opts.Features {
		return
	}
	n.proposeAgreed(&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(level)}}})
}

// dependsOnLevel reports whether the outcome of q depends on the feature level in the local
// ledger, which may be stale. Requests that begin with a quorum read do not.
func (n *Node) dependsOnLevel(q Request) bool {
	switch q := q.(type) {
	case SubmitTask, ExplainTask, ChangeSchedule, SetValue, ChangeToken:
		return true
	case HoldLock:
		return n.self.joined && (q.Service != nil || q.Lease != 0)
	}
	return false
}

// levelPending reports whether the level in this node's ledger may be too low: it is about to
// found or join a cluster or has just done so, or the last older member has just been upgraded.
func (n *Node) levelPending() bool {
	if n.ledger.Features() >= n.opts.Features {
		return false
	}
	attainable, _ := n.ledger.Attainable()
	return !n.hasLog() || min(attainable, n.opts.Features) > n.ledger.Features()
}

// awaitingLevel is a request that waits for the level as long as a proposal waits for a leader.
type awaitingLevel struct {
	pending
	request Asked
	limit   core.Instant
}

func (w *awaitingLevel) serve(n *Node) core.Instant {
	_, lock := w.request.Body.(HoldLock) // it may wait for a cluster without limit
	switch pending := n.levelPending(); {
	case pending && n.now < w.limit:
		return w.limit
	case pending && !n.hasLog() && !lock:
		n.reply(w.id, n.nothingWritten(), true)
	default:
		n.clients.resumed = append(n.clients.resumed, w.request)
	}
	return core.Never
}

// tooOld stops a node that cannot carry out what the log may hold from here on.
func (n *Node) tooOld() bool {
	level := n.ledger.Features()
	if level <= n.opts.Features {
		return false
	}
	n.stop(core.Faultf(core.CodeConfig, "the cluster's log is at feature level %d, but this hb (%s) supports only %d", level, n.opts.Version, n.opts.Features).
		WithHint("install the version of hb that the other members run"))
	return true
}

// FeaturesView is the feature level of the cluster and of this program; Holding are
// the members with a lower one than this program's.
type FeaturesView struct {
	Cluster, Here core.Features
	Holding       []string
}

// featuresView says what the cluster can carry out, and who holds it back.
func (n *Node) featuresView() FeaturesView {
	v := FeaturesView{Cluster: n.ledger.Features(), Here: n.opts.Features}
	level, holding := n.ledger.Attainable()
	if level >= n.opts.Features {
		return v
	}
	for _, m := range holding {
		v.Holding = append(v.Holding, fmt.Sprintf("%s (hb %s)", m.Row.Name, m.Row.Version))
	}
	return v
}

// unknownYet refuses what members of an older hb could not carry out. It must not even come into
// the log: they stop at an entry that says more than they know, also if that is refused.
func unknownYet(what string) *core.Fault {
	return core.Faultf(core.CodeBusy, "not all members support this yet: %s", what).WithHint("hb status names the members that run an older hb")
}
