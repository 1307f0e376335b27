// Package swim is the SWIM failure detector (Das, Gupta, Motivala: SWIM, DSN
// 2002) with the local health of Lifeguard (Dadgar, Phillips, Currey, DSN-W
// 2018).
//
// # The idea
//
// Every period T each member pings one other, so the load on each is constant
// however many they are. Whoever does not answer is asked through others
// before anybody says a word about it; whoever is then suspected is told so
// and has time to object before it is called dead.
//
// # The published algorithm
//
//   - round.go: the target of a period is the next in a random permutation of all members (§4.3).
//   - probe.go: ping it, and then ask K = 3 others to ping it (ping-req). Package relay answers both.
//   - suspicion.go: a member that fails a probe is suspected, and later called dead (§4.2).
//   - refute.go: a suspected member raises its incarnation, and says that it is alive (§4.2).
//
// Each further rule is here because a scenario is worse without it. For the rules that
// detect.Extras names, TestEachRuleHasAScenarioThatIsWorseWithoutIt in package membership plays the
// scenario both ways. scripts/soak mutants 'detector: ' takes the others out in turn, and those of
// package agree, too.
//
// # Rules against false verdicts
//
//   - A second ping follows as soon as the round trips suggest (AdaptedTimeout, rtt.go), and other
//     helpers are asked until the period ends (Persistence). Otherwise packet loss raises
//     suspicions several times as often.
//   - A node whose probes fail, whose helpers are silent, or that must refute, probes up to nine
//     times more slowly. Otherwise a half-deaf node accuses many (LocalHealth, health.go).
//   - A suspicion begins at Max, and each further accuser shortens it towards Min. Otherwise heavy
//     loss kills members before they can refute (Confirmation, suspicion.go).
//   - Every packet to a suspect carries the accusation, or a half-deaf one never hears it (Buddy).
//   - Stale news is answered with the current row, or heavy loss kills more members (Correction).
//   - A node accuses nobody after a probe during which it has heard nobody. After two such periods
//     its suspicions stand still, and its probes begin again when it is back. Otherwise it returns
//     from each outage with accusations (IsolationGate, gates.go). An only voter among ephemeral
//     members is exempt, or the last of them would never be forgotten.
//   - A node is also isolated if nobody has answered it for six periods. Otherwise one whose own
//     packets are dropped calls the healthy members dead (gates.go).
//   - A pause of this process postpones all deadlines, or it would judge before it has read the
//     acks that are waiting (PauseGate, gates.go).
//   - A suspect that this node has heard within 3.5 periods gets up to three periods more. Otherwise
//     one that is briefly deaf dies while all hear it (SilenceGate, suspicion.go).
//   - A death takes two accusers, or a node that few can hear kills those whose refutations it
//     misses (Corroboration, verify.go).
//   - Refusals of a host are ignored once its member has refuted them, until it acks a ping.
//     Otherwise a firewall that rejects packets causes endless suspicions (verify.go).
//   - A refusal counts only the second time, since the first may answer an old packet (verify.go).
//   - An overloaded node extends its running probes, asks helpers for only one of them, and accuses
//     at most three members. Otherwise it adds to the overload of all (probe.go).
//
// # Rules for speed
//
//   - Five in nine pings go to the next member on a ring, which probes its predecessor if that
//     ping is missing. Otherwise the last machine of a failed rack is found seconds later
//     (RingLane, lane.go).
//   - A voter is probed at once when Raft misses its heartbeats, which saves up to 1.5 periods.
//     A dead member is pinged then, too, since the quorum may need it if it is back. A node that
//     learns of its own death does the same, since it may have missed a return.
//   - Three observers probe a suspect at once, or confirmations would wait for the round
//     (Verification). The next three follow, since a rack may take the observers along. A probe
//     of an older incarnation gives way, because its failure would not count (verify.go).
//   - If only two members live, a suspicion lasts only Min, and local health is not used. Otherwise
//     the verdict waits 15 periods for a confirmation that nobody can give (pair.go). But the suspect
//     must have been silent for 5.3 periods, or a short cut would be a death.
//   - A node that calls all others dead pings one of them in every period. Otherwise a pair needs
//     seconds to find each other after a cut (heal.go in package membership).
//   - A lone accuser repeats itself, or two whose news was lost wait for each other (verify.go).
//   - Two members that a host has refused call its member dead at once, and so does one that hears
//     no other. A kill is then known in milliseconds (Refusal, verify.go).
//   - A TCP dial follows each ping to a member that may have been killed. Otherwise the kill is
//     known a second later if its host is rate-limiting ICMP errors (dial.go in package membership).
//   - Five prompt acks in a row restore local health. Otherwise a node that was cut off takes
//     twice as long over the next crash (checkup.go). However health is restored, the period
//     that it has stretched is cut short.
//   - A node that must refute pings the leader. Otherwise its stalled stream to the leader may
//     hold up writes for two more seconds (heal.go in package membership).
//   - A death that is learned from another's table is a suspicion of only Min, so that a member
//     that was away soon catches up (suspicion.go).
//   - A member that has missed the news of a kill asks the leader as soon as the log has the
//     victim down (recheck.go in package membership).
//   - News leaves in packets of its own, or a kill takes seconds to be known (Bulletins).
//   - Views are compared, or a member never learns what it has missed (AntiEntropy). The dead are
//     pinged, or a partition never heals (Healing). Both are in package membership.
//
// # Rules for lossy members
//
//   - A member that is accused again and again is unsteady, although it refutes each time.
//     Otherwise it keeps getting work (Damping, steady.go in package membership).
//   - An accuser probes again after a refutation, or such a member is recognised much later
//     (SecondLook, verify.go).
//
// # Figures
//
// Min is 2.5 T: the probe that failed has taken T already, so nobody is called
// dead before 3.5 T of silence, and a process stopped for 3 s at T = 1 s lives.
// A suspicion that begins with a refusal lasts T longer, as no probe has waited.
// Min is enough, since an accusation reaches its subject, and the refutation
// everybody, within a fifth of a second (core/membership/spread). Above a hundred members it
// grows with the round trip, as spreading does. Max is 6 Min as in Lifeguard's experiments. A
// direct timeout is at most T/3, which leaves the helpers two thirds.
//
// A crash is followed by a probe within 1.82 T, so the verdict takes at most
// 1.82 + 1 + 2.5 = 5.32 T. The rest of the 5.5 T that hb-guarantees(7) allows
// is for spreading it, which takes up to 0.11 s among 10,000 members.
//
// # In the laboratory
//
// Tuning (tuning.go) has the figures that an experiment may set, and
// detect.Extras names what it may leave out. Without all extras, with random
// targets and in step, this is the protocol that SWIM §3 computes: a crash is
// found after T/(1−e^(−1)) on average, and a living member is suspected with
// probability (1−q²)(1−q⁴)^K a period, if q is the chance of a message to
// arrive. core/sim/lab holds it against that.
//
// # What it does not do
//
// It does not see a member that some can reach and others cannot, as long as
// one of the helpers can. It finds a crash within three periods, not at once, and
// later if both neighbours on the ring crash, too. And a member that is slow for
// longer than it has to refute is called dead, as in every detector with a
// timeout.
package swim
