package ledger

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// A run that stops at a failure also stops at a dead machine that --on names individually (Spec.Required). The
// dead machine is listed as missing, and counts as one failure for the machines after it in the list. The
// count never falls, so the elements of those machines are cancelled once they are sure to hit the limit.

// Requires reports whether a task must not skip node. If that machine is down when its turn comes, it
// counts towards the task's limit of failures.
func Requires(spec *wire.Spec, node core.NodeID) bool {
	return !spec.SkipDown && stopsAt(spec, node)
}

// stopsAt is like Requires, but for a machine that --skip-down does not excuse.
func stopsAt(spec *wire.Spec, node core.NodeID) bool {
	stopsAtFailure := spec.Parallel > 0 && FailureLimit(spec) > 0
	return stopsAtFailure && slices.Contains(spec.Required, uint64(node))
}

// WithoutRequired returns spec without Required. It returns a copy if that changes anything.
func WithoutRequired(spec *wire.Spec) *wire.Spec {
	if len(spec.GetRequired()) == 0 {
		return spec
	}
	spec = proto.CloneOf(spec)
	spec.Required = nil
	return spec
}

// DeadBefore returns the missing machines that count as failures of the task p when it is the turn of node.
func DeadBefore(p *wire.Task, node core.NodeID) (dead []*wire.Missing) {
	order := p.Spec.Among
	for _, m := range p.Missing {
		if m.Failure && slices.Index(order, m.Node) < slices.Index(order, uint64(node)) {
			dead = append(dead, m)
		}
	}
	return dead
}

// missesRequired reports whether a missing machine counts as a failure of the task p.
func missesRequired(p *wire.Task) bool {
	return slices.ContainsFunc(p.Missing, (*wire.Missing).GetFailure)
}

// stoppedBefore returns the reason if dead machines stop the task p before the turn of node, and otherwise "".
func stoppedBefore(p *wire.Task, node core.NodeID) string {
	dead := DeadBefore(p, node)
	if len(dead) == 0 || p.Failed+uint32(len(dead)) < FailureLimit(p.Spec) {
		return ""
	}
	return fmt.Sprintf("%s: %s comes before it, and was not reached", notStarted, dead[0].Name)
}

// stopAtDead cancels the queued elements that dead machines keep from their turns. It counts them in p,
// the next record of their task.
func stopAtDead(s *State, o *Outcome, parent *entry, p *wire.Task) {
	if !missesRequired(p) {
		return
	}
	for _, e := range s.unbegun(parent) {
		if why := stoppedBefore(p, core.NodeID(e.task.Target)); why != "" {
			s.cancelQueued(o, e, p, why)
		}
	}
}
