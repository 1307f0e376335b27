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
// # Jitter
//
// The round trip of a radio link varies without any queue, and yielding to that would starve the sender.
// A Window measures how far round trips fall although its bytes in flight do not, and adds that to its
// goal. It also shrinks for a moderate delay only once all writes of a second or two have met it. If the
// baseline then doubles, as after a change of route, the window returns to its former size.
//
// # Other traffic
//
// A sender that insists on a short queue would starve beside one that fills it. So the shortest round
// trip, the baseline, is measured anew every two seconds. It then includes the queues of other
// programs, and the goal above it gives the sender between a tenth and a third of the link. The baseline
// must not include the queues of other Windows, or they would drive each other up. Therefore all Windows
// halve their flight at the same moments of the wall clock, in a dip.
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
//
// Jitter that keeps the mean round trip above 400 ms cannot be told from the queue of many Windows. The
// sender yields to it, and may get less than a tenth of the link.
package window
