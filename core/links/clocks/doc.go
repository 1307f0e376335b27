// Package clocks compares a node's wall clock with those of the voters, so that a
// leader whose clock is wrong does not act on it.
//
// # Readings
//
// A node asks a voter for its wall clock and notes when it asked. The answer was
// true at some moment of the round trip, so a Reading is an interval (Cristian,
// Probabilistic Clock Synchronization, 1989). It is kept relative to the node's
// monotonic clock. It therefore stays valid when the node's own wall clock is set,
// and it still counts for a while after the voter has failed.
//
// # The verdict
//
// Two clocks agree if their intervals are at most Tolerance apart.
//
//	Agrees     this clock agrees with a majority of the voters
//	Wrong      it does not, but another voter's does: use Judgement.Offset
//	Pending    neither is known yet, and answers are still expected
//	Disputed   no clock has a majority, and some voter's disagrees with this one
//	Unchecked  no clock has a majority, and none that is known disagrees
//
// Voters ask each other every minute, so a new leader usually has its verdict at
// once.
//
// # Deleting
//
// An only voter is its own majority, and acts on its clock. Since deleting cannot be
// undone, that waits for Judgement.Doubt: for the clocks of a few other members, the
// witnesses, and for a while after the clock has jumped ahead, across a restart too.
// The latter holds for every node whose clock no other voter has confirmed.
//
// # Limits
//
// A majority whose clocks are wrong by the same amount is believed. Nothing here
// sets a clock, and leases do not use the wall clock at all.
package clocks
