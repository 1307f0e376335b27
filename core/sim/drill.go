package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/lifecycle"
	"hb/core/node/status"
	"hb/core/node/values"
	"hb/core/wire"
)

// A drill is a fault that loses acknowledged entries, of which the clients of a run would rightly
// complain, or that needs an idle log. It strikes a second cluster, which only sets one value.

// drill plays the drill of a seed, and adds its hash and marks to r.
func drill(o Options, r *Report) error {
	luck := chance(o.Seed, "drill")
	recovers, voters := luck.IntN(2) == 0, 3
	if !recovers && luck.IntN(2) == 0 {
		voters = 1
	}
	w := New(Options{Seed: o.Seed, Nodes: voters + 1, Voters: voters, Sealed: o.Sealed, Trace: o.Trace, hashed: true})
	defer w.Close()
	w.marks = r.Marks
	w.Start(voters + 1)
	for i := range w.hosts {
		w.insist(i, status.Await{Conditions: []node.Condition{{Kind: "ready"}, {Kind: "voters", N: uint64(voters)}}})
	}
	w.setValues(0, "old", 1)
	if w.For(3*time.Second) == nil && w.Until(w.disksIdle, time.Minute) == nil {
		hosts := luck.Perm(len(w.hosts))
		member := slices.IndexFunc(hosts, func(i int) bool { return !w.votes(i) })
		hosts[member], hosts[voters] = hosts[voters], hosts[member]
		switch {
		case luck.IntN(8) == 0:
			w.promoteHung(hosts[0], hosts[voters])
		case recovers:
			w.loseMajority(luck, hosts)
		default:
			w.rollBackMajority(luck, hosts[:voters/2+1], hosts[voters/2+1:])
		}
	}
	r.Hash, r.Marks = r.Hash^w.Hash(), w.marks
	if w.broken != nil {
		w.broken.Replay = replayCommand(o.withDefaults())
	}
	return w.Err()
}

// insist repeats a request until it succeeds.
func (w *World) insist(host int, q node.Request) { (&operator{w: w}).require(host, q) }

// setValues sets the value of a drill n times.
func (w *World) setValues(host int, value string, n int) {
	for range n {
		w.insist(host, values.Set{Command: &wire.SetValue{Key: "x", Value: []byte(value)}})
	}
}

// readsNewValue reports whether a confirmed read succeeds at a host. It must give the value "new".
func (w *World) readsNewValue(host int) bool {
	c := w.Ask(host, values.Get{Keys: []string{"x"}, Agreed: true})
	if w.Until(func() bool { return c.Done }, adminLimit) != nil {
		return false
	}
	v, ok := c.Answer().(values.View)
	if ok && (len(v.Values) != 1 || string(v.Values[0].Value) != "new") {
		w.fail("a confirmed read is of the leader's history", "%s answers %v", w.hosts[host].name, v.Values)
	}
	return ok
}

// promoteHung promotes a member whose disk hangs. It must get its vote only when that is over.
func (w *World) promoteHung(voter, member int) {
	w.StallDisk(member, 40*time.Second)
	w.insist(voter, node.SetVote{Node: w.referee.who[member], Vote: directory.VoteWanted})
	raft := w.Node(member).Part().Raft
	votes := func() bool { return slices.Contains(w.Node(voter).Part().Voters, raft) }
	if early := w.advance(votes, 39*time.Second); early || !w.advance(votes, time.Minute) {
		w.fail("a promoted member votes once its disk works", "%s votes: %t", w.hosts[member].name, early)
	}
	w.setValues(member, "new", 1)
}

// rollBackMajority restores a majority's disks from backups and has it commit entries that
// conflict with those of rest. Either side may end with the longer log or the higher term.
func (w *World) rollBackMajority(luck *rand.Rand, majority, rest []int) {
	history := func(value string) {
		for k := range luck.IntN(3) * (len(majority) - 1) {
			w.insist(majority[0], lifecycle.TransferLeader{To: w.referee.who[majority[k%2]]})
		}
		n := 1 + luck.IntN(40)
		if luck.IntN(32) == 0 {
			n += 1100 // more than a ledger keeps digests of
		}
		w.setValues(majority[0], value, n)
	}
	var backups []*Disk
	for _, i := range majority {
		backups = append(backups, w.Backup(i))
	}
	body, index := w.referee.ledger.Encode(), w.referee.log.end()
	if luck.IntN(2) == 0 { // then both histories have this start of the node
		w.Kill(majority[0])
		w.Restart(majority[0])
	}
	history("lost")
	for _, i := range rest {
		w.insist(i, values.Get{Agreed: true})
	}
	w.Partition(majority, rest)
	w.PowerCut(majority...)
	_ = w.For(2 * time.Second) // until no leader is left; the world keeps an error
	for _, i := range rest {
		w.Foresee(i, core.CodeBadInput)
		w.hosts[i].hangUp()
	}
	forgetAfter(w, body, index)
	w.referee.forked = true
	for k, i := range majority {
		w.RollBack(i, backups[k])
		w.Restart(i)
	}
	history("new")
	if i := rest[0]; w.broken == nil && w.votes(i) && w.Node(i).Part().Term > w.referee.log.term() {
		w.Kill(i) // it might win an election, and the referee can follow only one history
	}
	w.Heal()
	if w.broken == nil && w.Node(rest[len(rest)-1]).Part().Applied == w.referee.log.end() {
		w.setValues(majority[0], "new", 1) // histories of equal length and term show only by a read or the next entry
	}
	w.rejoinStopped(luck, rest)
}

// loseMajority recovers the first of hosts after all have lost their power, perhaps with the disk
// of the last, which does not vote. Then a voter of the old epoch comes back.
func (w *World) loseMajority(luck *rand.Rand, hosts []int) {
	own, old, member := hosts[0], hosts[1], hosts[3]
	if luck.IntN(2) == 0 {
		w.PowerCut(own)
	}
	w.setValues(member, "old", 1+luck.IntN(10))
	w.PowerCut(hosts...)
	survivors := []int{member}[:luck.IntN(2)]
	disk := w.hosts[own].storage.disk
	disk.CutAfter(1 + luck.IntN(100))
	_, err := w.Recover(own, survivors...)
	disk.Crash()
	if err != nil {
		_, err = w.Recover(own, survivors...)
	}
	w.referee.check("a survivor can be recovered", err)
	w.Restart(own)
	w.setValues(own, "new", 1)
	for _, i := range []int{old, member} {
		w.Foresee(i, core.CodeBadInput)
		w.Restart(i)
	}
	w.rejoinStopped(luck, []int{old, member})
}

// rejoinStopped checks that each of hosts stops or takes the cluster's history, whether or not
// a client reads there, and that it can then join again.
func (w *World) rejoinStopped(luck *rand.Rand, hosts []int) {
	reads := luck.IntN(2) == 0
	for _, i := range hosts {
		h := w.hosts[i]
		for end := w.now + time.Minute; w.broken == nil && h.up() && w.now < end && !(reads && w.readsNewValue(i)); {
			_ = w.For(200 * time.Millisecond) // the loop ends on an error
		}
		if h.up() && !w.readsNewValue(i) {
			w.fail("a member with another history stops", "%s has run for a minute", h.name)
		}
	}
	for _, i := range hosts {
		if w.broken == nil && !w.hosts[i].up() {
			w.referee.check("a member can join again", w.Rejoin(i))
			w.Restart(i)
			w.insist(i, status.Await{Conditions: []node.Condition{{Kind: "ready"}}})
			w.readsNewValue(i)
		}
	}
}

// forgetAfter strikes from the books what was committed after a snapshot of the ledger, for
// a test in which Raft loses it.
func forgetAfter(w *World, body []byte, index uint64) {
	w.referee.recovered(index, index, body)
	w.referee.promises, w.referee.fences = promiseBook{}, fenceBook{}
}

// votes says whether a host's node is a voter, as it knows itself.
func (w *World) votes(i int) bool {
	own := w.Node(i).Part()
	return slices.Contains(own.Voters, own.Raft)
}
