package task

import (
	"cmp"
	"fmt"

	"hb/core"
	"hb/core/consensus/ledger"
)

// A Group is equal for tasks that may run on the same machines, and that pass the same gates.
type Group struct {
	// parent and target are set for elements that must not wait behind those of another task or machine.
	parent core.TaskID
	target core.NodeID

	traits           trait
	name             string // of a named task
	pool, on, prefer string
	user             string // of a task that only machines with that account get
	// These are lists, in a form that can be compared.
	where, groups, avoid string
}

// A trait is a set of properties that decide which machines get a task.
type trait uint16

const (
	isRetry trait = 1 << iota
	isCopy
	isNamed
	hasInput
	hasFiles
	byAdmin
	isHook
	hasSources
	hasSignal
	hasEnvironment
	replicates
	isClosed
	isLeased
	isUrgent
	isAlarm
)

func (g *Group) mark(t trait, has bool) {
	if has {
		g.traits |= t
	}
}

// GroupOf returns the group of a task, which may be an alarm.
func GroupOf(t *Info, alarm bool) Group {
	spec := t.Spec
	if t.Retried && spec.Array > 0 && ledger.RetriesKeepPlace(spec) { // its siblings wait for it
		return Group{parent: t.Parent, traits: isRetry}
	}
	takesTurns := spec.Parallel > 0 || t.Schedule != "" && spec.Leased()
	if !t.Parent.IsZero() && (t.Target != 0 || takesTurns) {
		return Group{parent: t.Parent, target: t.Target}
	}
	g := Group{pool: spec.Pool, on: spec.On, prefer: spec.Prefer, where: joined(spec.Where), avoid: joined(spec.Avoid)}
	switch {
	case spec.Place != nil:
		g.mark(isCopy, true)
	case len(spec.Argv) == 0: // each machine defines who may give the task what
		g.name = spec.Name
		g.groups = joined(spec.Groups)
		g.mark(isNamed, true)
		g.mark(hasInput, len(spec.Args) > 0 || len(spec.Stdin) > 0 || len(spec.GetInput().GetId()) > 0)
		g.mark(hasFiles, ledger.GetsFiles(spec))
		g.mark(byAdmin, spec.Admin)
	}
	if ledger.Closed(spec) {
		g.user = spec.User
		g.mark(isClosed, true)
	}
	g.mark(isHook, spec.Pool == "" && !alarm && ledger.IsHook(spec)) // workers do not get it
	g.mark(hasSources, len(spec.From) > 0)
	g.mark(hasSignal, spec.Signal != "")
	g.mark(hasEnvironment, spec.Environment != nil)
	g.mark(replicates, spec.Replicate)
	g.mark(isLeased, spec.Leased())
	g.mark(isUrgent, spec.Urgent)
	g.mark(isAlarm, alarm)
	return g
}

// joined returns a string that is equal for equal lists.
func joined[T any](list []T) string {
	if len(list) == 0 {
		return ""
	}
	return fmt.Sprintf("%#v", list)
}

func (g Group) compare(o Group) int {
	return cmp.Or(
		cmp.Compare(g.traits, o.traits),
		CompareIDs(g.parent, o.parent),
		cmp.Compare(g.target, o.target),
		cmp.Compare(g.name, o.name),
		cmp.Compare(g.pool, o.pool),
		cmp.Compare(g.on, o.on),
		cmp.Compare(g.prefer, o.prefer),
		cmp.Compare(g.user, o.user),
		cmp.Compare(g.where, o.where),
		cmp.Compare(g.groups, o.groups),
		cmp.Compare(g.avoid, o.avoid),
	)
}
