package ledger

import (
	"cmp"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/authority"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A machine departs when it leaves, lapses, is forgotten or is replaced. All of these end in depart.
// They differ only in what their callers add: a tombstone, and for hb forget the token's revocation.

// depart takes a machine out of the cluster, and ends the work that waited for it alone. The leader
// takes back the attempts that it has, after their leases.
func (s *State) depart(o *Outcome, row *wire.Row, reason string) {
	id := core.NodeID(row.Id)
	m := &wire.Agreed{Row: row, State: directory.Left, Reason: reason, SinceNanos: s.wall, Index: s.applied, Token: s.tokenToRemember(id)}
	s.authority.Remove(id)
	s.setMember(m)
	o.Members = append(o.Members, m)
	o.Events = append(o.Events, Event{"agreed-down", row.Name, reason})
	if reason == directory.Left || s.features >= core.FeaturesNoStranding {
		s.targetGone(o, id, directory.Left)
	}
	o.addLockChanges(s.locks.DropWaiters(s.context(o), id))
}

// tokenToRemember returns the ID of the token with which a machine has joined, for the records that
// outlast its credential.
func (s *State) tokenToRemember(id core.NodeID) []byte {
	if s.features < core.FeaturesDeparture {
		return nil
	}
	if c, admitted := s.authority.Admitted(id); admitted {
		return c.Token
	}
	return s.directory.Find(id).GetToken()
}

// TokensOfDeparted returns the tokens with which a machine that has departed could join again at a
// Unix time, in nanoseconds. If the ledger does not remember its token, these are all of its kind.
func (s *State) TokensOfDeparted(id core.NodeID, wall int64) (tokens []*wire.JoinToken) {
	var token []byte
	var pool string
	if t, forgotten := s.directory.Forgotten(id); forgotten {
		token, pool = t.Token, t.Pool
	} else if m := s.directory.Find(id); m.GetState() == directory.Left {
		token, pool = m.Token, m.Row.Pool
	} else {
		return nil
	}
	for _, t := range s.authority.Tokens() {
		mayBeIts := string(t.Id) == string(token) || len(token) == 0 && t.Worker.GetPool() == pool
		if mayBeIts && authority.CheckUsable(t, wall) == nil {
			tokens = append(tokens, t)
		}
	}
	return tokens
}

// hasDeparted reports whether the machine that --on names has departed, and no other has its name.
func (s *State) hasDeparted(on string) bool {
	if _, up := s.directory.UpByName(on); up || on == "" || on == OnLeader || s.features < core.FeaturesDeparture {
		return false
	}
	departed := slices.ContainsFunc(s.directory.Tombstones(), func(t *wire.Tombstone) bool { return isCalled(on, &wire.Row{Id: t.Node, Name: t.Name}) })
	for _, m := range s.directory.All() {
		if isCalled(on, m.Row) && m.State != directory.Left {
			return false
		}
		departed = departed || isCalled(on, m.Row)
	}
	holder, _ := s.holderOf(on, 0) // it may have been admitted, and not have started yet
	return departed && holder == 0
}

// orphanTest returns a function that reports whether a task is an orphan: it is queued, and its --on
// names a machine that has departed. The function is valid until the members change.
func (s *State) orphanTest() func(*wire.Task) bool {
	departed := map[string]bool{}
	return func(t *wire.Task) bool {
		if t.GetStatus() != Queued || t.Held || t.Spec.On == "" {
			return false
		}
		if _, known := departed[t.Spec.On]; !known {
			departed[t.Spec.On] = s.hasDeparted(t.Spec.On)
		}
		return departed[t.Spec.On]
	}
}

// mayLeaveOrphans reports whether there may be orphans after a command.
func (s *State) mayLeaveOrphans(o *Outcome) bool {
	switch {
	case s.features < core.FeaturesDeparture:
		return false
	case o.Command.GetSubmit() != nil: // its node has found a machine of that name, which the log may not have yet
		return false
	case o.Command.GetRaiseFeatures() != nil:
		return true
	}
	hasLeft := func(m *wire.Agreed) bool { return m.State == directory.Left }
	isOrphan := s.orphanTest()
	return slices.ContainsFunc(o.Members, hasLeft) || isOrphan(o.Task) || slices.ContainsFunc(o.Also, isOrphan)
}

// endOrphans ends all orphans, and reports whether there were any.
func (s *State) endOrphans(o *Outcome) bool {
	isOrphan := s.orphanTest()
	ended := false
	for _, e := range slices.Clone(s.tasks.queued.entries()) {
		if isOrphan(e.task) {
			s.endOpen(o, e, Failed, "not reached: "+e.task.Spec.On+" has left the cluster")
			ended = true
		}
	}
	return ended
}

// departedAmong returns the machines that a task's --on lists, and that have departed since its submit.
func (s *State) departedAmong(spec *wire.Spec) (missing []*wire.Missing) {
	if s.features < core.FeaturesDeparture {
		return nil
	}
	for _, node := range spec.Among {
		id := core.NodeID(node)
		m := s.directory.Find(id)
		if m != nil && m.State != directory.Left {
			continue
		}
		tombstone, _ := s.directory.Forgotten(id)
		name := cmp.Or(m.GetRow().GetName(), tombstone.GetName(), id.String())
		missing = append(missing, &wire.Missing{Node: node, Name: name, Why: directory.Left, SinceNanos: m.GetSinceNanos(), Failure: Requires(spec, id)})
	}
	return missing
}
