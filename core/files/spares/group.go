package spares

import (
	"cmp"
	"context"
	"os"
	"slices"
	"sync"
	"time"

	"hb/core/bundle"
)

const (
	// aheadBytes is how much the shared files of the elements that wait for a slot may take. One
	// such element is always prepared, however large they are.
	aheadBytes = 4 << 20
	// patience is how long an element waits while no other one takes or returns copies. The others
	// may be waiting for this one to start.
	patience = 2 * time.Second
)

type groupKey struct{ user, bundle string }

// A group has the elements that may use each other's copies.
//
// The leader gives a member dozens of short elements ahead of time. If all of them were unpacked at
// once, each would need a copy.
type group struct {
	key groupKey
	// equalTo has, by the name of a shared file, the serial number of a kept copy with its contents.
	equalTo sync.Map

	// Pool.mu guards these.
	idle      []set   // the most recently used last
	waiting   []*Loan // sorted by fence, which is the order in which attempts start
	out       int     // the Loans that were admitted and not released
	returning int     // those of them that are ending
	changed   time.Time
	outline   []bundle.Entry // the longest that a Loan has read
}

// A set has the spares that one element has left.
type set struct {
	copies map[string]*fileCopy // by their names in the bundle
	since  time.Time
}

// limit returns how many elements of the attempt's group may have copies at a time.
func (a Attempt) limit() int { return a.Slots + int(max(1, aheadBytes/a.Shared)) }

// enqueue adds a Loan to its group. The caller holds the lock.
func (p *Pool) enqueue(l *Loan) {
	key := groupKey{l.attempt.User, l.attempt.Bundle}
	g := p.groups[key]
	if g == nil {
		g = &group{key: key}
		p.groups[key] = g
	}
	l.group = g
	if l.attempt.Slots == 0 {
		g.admit(l)
		return
	}
	i, _ := slices.BinarySearchFunc(g.waiting, l, func(a, b *Loan) int { return cmp.Compare(a.attempt.Fence, b.attempt.Fence) })
	g.waiting = slices.Insert(g.waiting, i, l)
	g.advance()
}

// advance admits the waiting Loans for which there are spares, and those that may make new copies.
func (g *group) advance() {
	for len(g.waiting) > 0 {
		next := g.waiting[0]
		mayCopy := g.out < next.attempt.limit() && len(g.waiting) > g.returning
		if len(g.idle) == 0 && !mayCopy {
			return
		}
		g.admit(next)
	}
}

// admit lets a Loan be unpacked, with the latest spares if there are any.
func (g *group) admit(l *Loan) {
	g.dequeue(l)
	if last := len(g.idle) - 1; last >= 0 {
		l.spares = g.idle[last].copies
		g.idle = slices.Delete(g.idle, last, last+1)
	}
	l.outline = slices.Clip(g.outline)
	l.isOut = true
	g.out++
	if l.isEnding {
		g.returning++
	}
	g.changed = time.Now()
	close(l.admitted)
}

func (g *group) dequeue(l *Loan) {
	g.waiting = slices.DeleteFunc(g.waiting, func(other *Loan) bool { return other == l })
}

// awaitTurn returns when a Loan has been admitted. If ctx ends first, the Loan stops waiting.
func (p *Pool) awaitTurn(ctx context.Context, l *Loan) error {
	g := l.group
	for {
		select {
		case <-l.admitted:
			return nil
		case <-ctx.Done():
			p.mu.Lock()
			g.dequeue(l)
			p.mu.Unlock()
			return ctx.Err()
		case <-time.After(patience):
		}
		p.mu.Lock()
		if !l.isOut && g.returning == 0 && time.Since(g.changed) >= patience {
			g.admit(l)
		}
		p.mu.Unlock()
	}
}

// leave takes a released Loan out of its group, and stores its spares. The caller holds the lock.
func (p *Pool) leave(l *Loan) {
	g := l.group
	if l.isOut {
		g.out--
		g.returning--
		g.changed = time.Now()
	}
	if len(l.outline) > len(g.outline) {
		g.outline = l.outline
	}
	if len(l.spares) > 0 {
		g.idle = append(g.idle, set{l.spares, g.changed})
		select {
		case p.stored <- struct{}{}:
		default:
		}
	}
	g.advance()
	p.dropIfEmpty(g)
}

func (p *Pool) dropIfEmpty(g *group) {
	if len(g.idle) == 0 && len(g.waiting) == 0 && g.out == 0 && p.groups[g.key] == g {
		delete(p.groups, g.key)
	}
}

// Stored returns a channel that signals when an element has left spares.
func (p *Pool) Stored() <-chan struct{} { return p.stored }

// Expire deletes the spares for which expired reports true, given their bundle and for how long
// they have been unused. It reports whether any remain.
func (p *Pool) Expire(expired func(bundle string, unused time.Duration) bool) (remain bool) {
	var old []set
	p.mu.Lock()
	for _, g := range p.groups { // in any order
		for len(g.idle) > 0 && expired(g.key.bundle, time.Since(g.idle[0].since)) {
			old = append(old, g.idle[0])
			g.idle = slices.Delete(g.idle, 0, 1)
		}
		remain = remain || len(g.idle) > 0
		p.dropIfEmpty(g)
	}
	p.mu.Unlock()
	for _, s := range old {
		for _, c := range s.copies { // in any order
			_ = os.Remove(c.path) // Clear may have been first
		}
	}
	return remain
}
