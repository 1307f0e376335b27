// Package ticket numbers the requests that a node sends, so that an answer matches only the
// request for which it was made.
//
// An answer can outlive the process that asked: it may wait in a peer's queue or at a relay, and
// reach the node's next instance. So each number includes the instance, and all parts of a node
// draw from one [Source]. Peers only echo a number, and need not know its layout.
//
//	bit 63       clear; a caller may use it as a flag
//	bits 40-62   the instance
//	bits 0-39    a counter
package ticket

import "hb/core"

const (
	counterBits  = 40
	instanceMask = 1<<23 - 1
	// maxOffset leaves most of the counter for counting.
	maxOffset = 1 << (counterBits - 2)
)

// A Source returns rising numbers. The zero value counts from 1.
type Source struct{ last uint64 }

// NewSource returns the Source of an instance of a node.
func NewSource(instance core.Instance) *Source {
	return &Source{last: uint64(instance&instanceMask) << counterBits}
}

// Offset advances the counter by an amount derived from an arbitrary value. A node calls it once, at its
// start, because a node started from a copy of its data directory has the same instance.
func (s *Source) Offset(arbitrary uint64) { s.last += arbitrary % maxOffset }

// Next returns a number above all earlier ones. It is never 0.
func (s *Source) Next() uint64 {
	s.last++
	return s.last
}
