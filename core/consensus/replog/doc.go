// Package replog elects a leader and keeps the replicated log.
//
// One, three, five or seven members vote. They run go.etcd.io/raft/v3, the engine, with
// pre-votes, quorum checks and asynchronous storage writes. Every other member pulls committed
// entries from any peer (follow.go, page.go, serve.go), so an entry costs the leader the same
// in a cluster of any size. A member runs the engine while the applied log names it a voter or
// learner, and keeps its raft ID, term and vote when it stops.
//
// Time is counted in ticks of 130 ms, at a random phase. A suspend counts as one tick. The engine
// draws its election timeout, five to nine ticks, from crypto/rand.Reader; see also overdueTicks.
//
// # Rules for safety
//
//   - Vote requests, votes and acknowledgements wait for the disk (disk.go). The leader's
//     appends do not, and a committed entry is applied even if only other disks have it yet.
//   - Reads wait for the leader's first entry, also on an only voter (reads.go).
//   - A voter whose last write was torn, or that lacks what it has acknowledged, votes as if it
//     had those entries, until it gets them or all voters have said that they lack them (doubt.go).
//   - A vote never overstates how long its voter has heard no leader (predecessor.go).
//   - A member stops if a leader's entries contradict its committed ones (diverged.go).
//
// # Why leases do not end early after an election
//
// A holder counts its lease from the moment at which it asked, and the leader answers only after a
// majority has confirmed that it still leads. A new leader does not know which leases its
// predecessors have renewed. But each vote says for how long its voter has heard no leader. The new
// leader takes the latest of these moments, including its own, and counts all leases from then.
//
// That is safe because no holder can have asked later. Each renewal was confirmed by a majority,
// whose voters heard the old leader after the holder had asked. That majority shares a voter with
// the one that elects the new leader. This voter has confirmed before it voted, because afterwards
// it refuses older leaders. So the moment that it reports is not before the holder's question. The
// first lease of a lock comes with an entry of the log. Either a majority has stored that entry,
// and the same holds, or the new leader got the entry from a leader itself.
//
// The argument also holds in these cases:
//
//   - A voter has restarted. It has forgotten when it heard a leader, and reports the time of its
//     start, which is later.
//   - The voters change. They change in steps, and the majorities of two successive steps overlap.
//     If the election is two or more steps ahead of the renewal, its step was proposed after the
//     renewal. A majority of the step before has stored it, and thereby heard a leader. Every vote
//     counts, from an old voter or a new one.
//   - The leader hands over. Its successor is elected by votes like any other. A leader is part of
//     its own majorities, so it reports the moment at which it stepped down.
//   - Clocks drift. A vote carries a duration, and no time of day. The voter's clock measures the
//     first part of the wait, and the new leader's the rest. core.LeaseGrace allows for both.
//   - A vote is delayed. The new leader subtracts the duration from the time of arrival, so the
//     moment only gets later.
//   - The cluster was restored. Votes say nothing about the cluster before, so the leader waits for
//     a whole lease.
//
// # Rules for speed and liveness
//
// Each is here because a scenario is worse without it. scripts/soak mutants 'without '
// switches them off in turn, and runs that scenario.
//
//   - When the leader's host refuses a connection, voters campaign at once, in the order of their
//     IDs. They ignore its messages that were under way, and answer a pre-vote that came just
//     before. Failover then takes milliseconds, not an election timeout (election.go).
//   - A voter campaigns after six ticks of silence at the latest, and yields to a better rival that
//     campaigns at the same time. Otherwise an election can outlast a short lease (rival.go).
//   - After a split vote, the candidate with the best log campaigns again within a tick. Otherwise
//     the election takes a second timeout (election.go).
//   - Missing heartbeats are reported, so that the failure detector need not wait for its turn, and
//     votes do not go through a silent relay (silence.go).
//   - The election timer stands still while votes are being synced, and a granted pre-vote does
//     not wait for the disk. Otherwise slow disks never finish an election (election.go).
//   - A leadership transfer lasts for three syncs, for the same reason (transfer.go).
//   - A leader whose disk hangs hands over once the others have committed entries without it,
//     because it cannot compact its log (transfer.go).
//   - Ticks are longer on long links and under overload, against needless elections (clock.go).
//   - A voter pulls committed entries if it needs a snapshot, has lost entries, or hears no leader,
//     which is how it learns that it was removed. The leader repeats a lost snapshot message (catchup.go).
//   - The commit index is written and sent with the next entries, and a follower ticks with the
//     leader's heartbeat. That halves syncs, messages and wake-ups (disk.go, news.go, log.go).
//   - A voter also pulls if a client waits for entries that its leader has stopped sending. That happens
//     when the voter is removed while it lags (catchup.go).
//   - A page is repeated once if its stream breaks, and a pull as soon as its peer is back. A member
//     that returns would otherwise wait two seconds to read its own write (serve.go, follow.go).
//   - Members of a large cluster pull in rounds, which halves their syncs (package notice).
//   - An only voter campaigns at once (election.go).
//
// # Voters
//
// Package placement chooses them, and voters.go carries that out: members become learners, and
// then voters by joint consensus. These rules are switched off in turn, too:
//
//   - A configuration is proposed only after a majority of it has stored a new entry. Otherwise
//     voters that have just died could take the quorum with them.
//   - A voter that is down for ten seconds is replaced, and one that has lost its log at once,
//     so that the next failure finds a full set.
//   - The number of voters is odd: two lose their quorum with either.
//   - Votes move to a better set, or they would stay wherever a passing fault has left them.
//     A leader hands over first, since removing itself would cost an election timeout.
//   - A learner that does not catch up is passed over, or it would hold up every repair.
//   - The leader ends a joint configuration that a failed transfer has left in place.
//
// # Limits
//
// A member that lends a snapshot keeps the entries after it, up to the snapshot's size; a peer
// whose link is slower than the log grows never catches up. A follower believes an authenticated
// member that a page is committed. The engine panics if a voter breaks Raft's invariants.
//
// Sources: Ongaro, Consensus: Bridging Theory and Practice (2014), chapters 3, 4, 6, 9 and
// section 10.2.1; etcd-io/etcd#20426 on restarts behind a snapshot.
package replog
