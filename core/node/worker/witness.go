package worker

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

const (
	// pollInterval is the mean time between two polls. Each costs the voters a connection.
	pollInterval = 5 * time.Minute
	// pollSoon is the mean time until a poll after the voters have changed.
	pollSoon = 10 * time.Second
)

// A poll asks the witnesses who leads. They are the voters that the last successful poll has
// confirmed, so a leader that was forgotten since cannot replace them.
type poll struct {
	due    core.Instant
	leader core.NodeID          // about which it asks; 0 once a majority has answered alike
	agrees map[core.NodeID]bool // by witness
	// unanswered reports that the poll before has found no majority either.
	unanswered bool
}

// votersOf returns what a worker stores of the voters among members.
func votersOf(members []*wire.Contact) (voters []*wire.Contact) {
	for _, c := range members {
		if c.Voter {
			voters = append(voters, &wire.Contact{Node: c.Node, Name: c.Name, Addr: c.Addr, SignKey: c.SignKey, Voter: true})
		}
	}
	return voters
}

func sameContacts(a, b []*wire.Contact) bool {
	return slices.EqualFunc(a, b, func(a, b *wire.Contact) bool { return proto.Equal(a, b) })
}

// schedulePoll makes the next poll begin within about d.
func (w *Worker) schedulePoll(d time.Duration) {
	w.poll.due = min(cmp.Or(w.poll.due, core.Never), w.now.Add(w.jitter(d)))
}

// advancePoll begins a poll if one is due.
func (w *Worker) advancePoll() {
	if !w.connected() {
		return
	}
	if w.poll.due == 0 {
		w.schedulePoll(pollInterval)
	}
	if w.now < w.poll.due {
		return
	}
	leader := w.link.leader.id
	w.poll = poll{leader: leader, agrees: map[core.NodeID]bool{}, unanswered: w.poll.leader != 0}
	w.schedulePoll(pollInterval)
	for _, c := range w.identity.Worker.Witnesses {
		if core.NodeID(c.Node) == leader {
			w.poll.agrees[leader] = true
		} else {
			w.sendHello(w.link.peerOf(c))
		}
	}
	w.countPoll()
}

// handleWitness counts a status for the open poll, if a witness has sent it and knows a leader.
func (w *Worker) handleWitness(from peer, st *wire.WorkerStatus) {
	named := core.NodeID(st.Leader.GetNode())
	if st.Term != 0 {
		named = from.id
	}
	if named == 0 || w.poll.leader != w.link.leader.id || w.poll.leader == 0 {
		return
	}
	if findContact(w.identity.Worker.Witnesses, from) != nil {
		w.poll.agrees[from.id] = named == w.poll.leader
		w.countPoll()
	}
}

// countPoll ends the poll if a majority of the witnesses agrees. If they name the worker's leader,
// its voters become the witnesses. If they name another, the worker forgets what its leader has said.
func (w *Worker) countPoll() {
	l, witnesses := &w.link, w.identity.Worker.Witnesses
	count := map[bool]int{}
	for _, c := range witnesses {
		if agrees, answered := w.poll.agrees[core.NodeID(c.Node)]; answered {
			count[agrees]++
		}
	}
	switch {
	case 2*count[true] > len(witnesses), len(witnesses) == 0:
		w.poll.leader = 0
		w.trustVoters()
	case 2*count[false] > len(witnesses):
		w.poll.leader = 0
		w.logChange(true, "most voters say that "+w.leaderName()+" does not lead, so this worker looks for the leader again")
		w.setMembers(slices.DeleteFunc(slices.Clone(witnesses), func(c *wire.Contact) bool { return core.NodeID(c.Node) == l.leader.id }))
		l.roster = nil
		l.hinted = false
		w.dropLeader()
		w.schedulePoll(pollSoon)
	}
}

// trustVoters makes witnesses of the voters that the leader has listed.
func (w *Worker) trustVoters() {
	voters := votersOf(w.link.roster.GetMembers())
	if !sameContacts(voters, w.identity.Worker.Witnesses) {
		w.save(func(id *wire.Identity) { id.Worker.Witnesses = voters })
	}
}
