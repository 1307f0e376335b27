package recovery

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A Loss describes the entries that a plan gives up. They are read but not applied, so it also
// lists commands that the ledger would have refused.
type Loss struct {
	First, Last uint64 // indexes
	// Commands has all commands of these entries, in order.
	Commands []LostCommand
	// Unreadable counts the entries that cannot be decoded.
	Unreadable int
	// Removed are the members and workers that belong to the cluster again. Those that
	// were forgotten for being down too long are left out: that happens again by itself.
	Removed []Machine
	// Joined are the machines that the cluster no longer knows.
	Joined []Machine
	// KeyRotated reports whether the key of datagrams and secrets was replaced.
	KeyRotated bool
	// Authority reports whether a recovery has replaced the certificate authority since. The old
	// one must not come back, so the plan needs a new one.
	Authority bool
}

// A LostCommand is a command in a Loss.
type LostCommand struct {
	Index  uint64
	Kind   string // from ledger.KindOf
	Text   string // from ledger.State.Describe
	ByUser bool   // a user asked for it, and not a node by itself
}

// A Machine is a member or a worker.
type Machine struct {
	ID   core.NodeID
	Name string
}

// lossOf describes the entries from the index first on. The state s is the one before them. Unless
// later is nil, the entries span several epochs, and later is the state of the last.
func lossOf(s *ledger.State, entries []*raftpb.Entry, first uint64, later *ledger.State) *Loss {
	l := &Loss{First: first}
	access := accessChanges{state: s, admitted: map[core.NodeID]bool{}}
	for _, raw := range entries {
		if raw.GetIndex() < first {
			continue
		}
		l.Last = raw.GetIndex()
		e, err := decodeEntry(raw)
		if err != nil {
			l.Unreadable++
			continue
		}
		for _, c := range e.GetCommands() {
			l.Commands = append(l.Commands, LostCommand{Index: raw.GetIndex(), Kind: ledger.KindOf(c), Text: s.Describe(c), ByUser: c.GetUser() != ""})
			l.KeyRotated = l.KeyRotated || c.GetRotateKey() != nil
			access.add(c)
		}
	}
	if later != nil {
		access.compareWith(later)
	}
	l.Removed = access.removed
	l.Joined = access.joined
	return l
}

// words returns the paragraphs that list the commands.
func (l *Loss) words() []string {
	counts := map[string]int{}
	seen := map[string]bool{}
	var submits, others []string
	for _, c := range l.Commands {
		counts[c.Kind]++
		switch {
		case c.Kind == "submit":
			submits = append(submits, strings.TrimPrefix(c.Text, "submit "))
		case c.ByUser && !seen[c.Text]:
			seen[c.Text] = true
			others = append(others, c.Text)
		}
	}
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		kinds = append(kinds, fmt.Sprintf("%d %s", counts[kind], kind))
	}
	if l.Unreadable > 0 {
		kinds = append(kinds, fmt.Sprintf("those of %d entries that cannot be read", l.Unreadable))
	}
	if len(kinds) == 0 {
		kinds = []string{"none"}
	}
	words := []string{fmt.Sprintf("Given up: entries %d to %d, with these commands: %s. hb recover --before %[1]d --dry-run --json lists each.", l.First, l.Last, fullList(kinds))}
	if len(submits) > 0 {
		words = append(words, "Tasks that are given up, whether or not they have run: "+shortList(submits)+".")
	}
	if len(others) > 0 {
		words = append(words, "Other requests of users that are given up: "+strings.Join(others, "; ")+".")
	}
	return words
}

func fullList(names []string) string { return strings.Join(names, ", ") }

func machineNames(machines []Machine) string {
	var names []string
	for _, m := range machines {
		names = append(names, fmt.Sprintf("%s (%v)", m.Name, m.ID))
	}
	return fullList(names)
}

// accessChanges collects what commands would have changed about who may enter the cluster.
type accessChanges struct {
	state           *ledger.State // before the commands
	removed, joined []Machine
	admitted        map[core.NodeID]bool // the machines that have joined, even if they were removed again
}

func (a *accessChanges) add(c *wire.Command) {
	switch b := c.GetBody().(type) {
	case *wire.Command_Forget:
		if !b.Forget.GetLapsed() {
			a.remove(core.NodeID(b.Forget.GetNode()))
		}
	case *wire.Command_MemberDown:
		if b.MemberDown.GetReason() == directory.Left {
			for _, id := range b.MemberDown.GetIds() {
				a.remove(core.NodeID(id))
			}
		}
	case *wire.Command_Admit:
		a.admit(b.Admit)
	}
}

func (a *accessChanges) remove(id core.NodeID) {
	isIt := func(m Machine) bool { return m.ID == id }
	a.joined = slices.DeleteFunc(a.joined, isIt)
	name, known := a.nameOf(id)
	if known && !slices.ContainsFunc(a.removed, isIt) {
		a.removed = append(a.removed, Machine{id, name})
	}
}

func (a *accessChanges) admit(c *wire.Admit) {
	id := core.NodeID(c.GetNode())
	_, known := a.nameOf(id)
	if known || a.admitted[id] || !a.mayAdmit(c) {
		return
	}
	a.joined = append(a.joined, Machine{id, c.GetName()})
	a.admitted[id] = true
	if !c.GetReplace() {
		return
	}
	for _, old := range a.state.Authority().AllAdmitted() {
		if old.Name == c.GetName() {
			a.remove(core.NodeID(old.Node))
		}
	}
}

// mayAdmit reports false if the request certainly had a wrong token.
func (a *accessChanges) mayAdmit(c *wire.Admit) bool {
	for _, t := range a.state.Authority().Tokens() {
		if bytes.Equal(t.Id, c.GetToken()) {
			return bytes.Equal(t.Hash, c.GetHash()) && !t.Revoked
		}
	}
	return true // its token may have been created in the lost entries
}

// nameOf returns the name of a machine, and whether the machine belongs to the cluster.
func (a *accessChanges) nameOf(id core.NodeID) (string, bool) {
	if c, ok := a.state.Authority().Admitted(id); ok {
		return c.Name, true
	}
	m, ok := a.state.Directory().Member(id)
	return m.GetRow().GetName(), ok && m.State != directory.Left
}
