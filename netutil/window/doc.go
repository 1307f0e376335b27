// Package window decides how much data may be on its way to one machine: enough to fill a long
// link, and little enough to keep the queue of a router short. TCP alone fills any queue, and the
// renewal of a lease then waits there for seconds.
//
// # The rule
//
// By Little's law, the bytes in flight are the rate times the round trip. So if n bytes in flight
// took the time t, then n·goal/t bytes take the time goal. A sender applies that to all its
// connections to a machine together ([Window]), with a goal slightly above the shortest round trip.
//
// # Other traffic
//
// A sender that insists on a short queue would starve beside one that fills it. So the shortest round
// trip, the baseline, is measured anew every two seconds. It then includes the queues of other
// programs, and the goal above it gives the sender about a third of the link. It must not include the
// queues of other Windows, or they would drive each other up. Therefore all Windows halve their
// flight at the same moments of the wall clock, in a dip.
//
// Beside a queue of more than half a second that would be too slow. The sender then competes: it
// leaves the rate to TCP. That ends at multiples of half a minute, again for all senders together.
//
// # Limits
//
// Each Window allows at least two segments, which take 20 ms at 1 Mbit/s, so very many senders fill
// a thin link's queue even so. Three or more senders on one link whose clocks differ by more than a
// tenth of a second may take each other for other programs. A link that is itself longer than about
// 400 ms looks like another program's queue. In all these cases, TCP alone decides the rate.
package window
