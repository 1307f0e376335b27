package ledger

import (
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file is members that come and go, as those of a group that grows with its load. A
// token may say that whoever joins by it is forgotten after being down for so long: a
// machine that was taken away for good would else stay in every list, and in the way of a
// new feature level. The token goes on to let others in.

// EphemeralForgetAfter is that time for a worker which has asked to be forgotten, if its token says none.
const EphemeralForgetAfter = 10 * time.Minute

// LapsesAt is the Unix time, in nanoseconds, from which on a member may be forgotten for
// being down: never while it is up, nor if somebody wishes that it votes. Whether it does
// vote the leader knows.
func (s *State) LapsesAt(m *wire.Agreed) (at int64, ever bool) {
	c, known := s.authority.Admitted(core.NodeID(m.Row.Id))
	if !known || c.ForgetAfterNanos == 0 || m.State != directory.Down || directory.Vote(m.Vote) == directory.VoteWanted {
		return 0, false
	}
	return m.SinceNanos + c.ForgetAfterNanos, true
}

// lapse forgets a member that was down for as long as its token says, and leaves the token
// as it is.
func (s *State) lapse(o *Outcome, c *wire.Forget) {
	m, known := s.directory.Member(core.NodeID(c.Node))
	if !known {
		m, known = unstartedRow(s, s.authority.Find(core.NodeID(c.Node)))
	}
	if !known {
		o.Verdict = refuse(core.CodeUnheard, "no member has the ID %v", core.NodeID(c.Node))
		return
	}
	if at, ever := s.LapsesAt(m); !ever || s.wall < at {
		o.Verdict = refuse(core.CodeNo, "%s is %s, and not to be forgotten for that", m.Row.Name, m.State)
		return
	}
	c = proto.CloneOf(c)
	c.Force = false
	s.forgetMember(o, c)
}

// Unstarted returns a row for each ephemeral machine that was let in and has never started. It
// counts as down since its admission.
func Unstarted(s *State) (rows []*wire.Agreed) {
	for _, c := range s.authority.AllAdmitted() {
		if m, ok := unstartedRow(s, c); ok {
			rows = append(rows, m)
		}
	}
	return rows
}

func unstartedRow(s *State, c *wire.Credential) (*wire.Agreed, bool) {
	if c.GetAdmittedNanos() == 0 || s.directory.Find(core.NodeID(c.Node)) != nil {
		return nil, false
	}
	return &wire.Agreed{Row: &wire.Row{Id: c.Node, Name: c.Name}, State: directory.Down, SinceNanos: c.AdmittedNanos}, true
}

// settingsOf returns a member's drain and vote setting. A drain by a rolling run does not count.
func settingsOf(m *wire.Agreed) *wire.MemberSettings {
	return &wire.MemberSettings{Drained: m.Drained && (len(m.Turn) == 0 || m.TurnState.GetKeepDrained()), Vote: m.Vote}
}

// inherit adds to a fresh credential what a machine that comes and goes needs. Old is the
// credential that it replaces, or nil.
func inherit(s *State, fresh, old *wire.Credential, c *wire.Admit) {
	if s.features < core.FeaturesRejoin {
		return
	}
	if c.Ephemeral && fresh.ForgetAfterNanos == 0 && s.features >= core.FeaturesEphemeral {
		fresh.ForgetAfterNanos = max(int64(EphemeralForgetAfter), fresh.Worker.GetDownAfterNanos())
	}
	if fresh.ForgetAfterNanos != 0 {
		fresh.AdmittedNanos = s.wall
	}
	fresh.Inherited = old.GetInherited()
	if t, _ := s.directory.Forgotten(core.NodeID(c.Previous)); t.GetName() == c.Name && t.Pool == fresh.Worker.GetPool() {
		fresh.Inherited = t.Settings
	}
}

// Replaced returns the settings and tags of the member that an Admit would remove, or nil.
func Replaced(s *State, c *wire.Admit) *wire.MemberSettings {
	holder, _ := s.holderOf(c.Name, core.NodeID(c.Node))
	m, known := s.directory.Member(holder)
	if !known || m.Row.Pool != s.authority.Token(c.Token).GetWorker().GetPool() {
		return nil
	}
	settings := settingsOf(m)
	settings.Tags = m.Row.Tags
	return settings
}

// ReplacesUnstarted reports whether an Admit would remove a machine whose node has never started.
func ReplacesUnstarted(s *State, c *wire.Admit) bool {
	holder, _ := s.holderOf(c.Name, core.NodeID(c.Node))
	return holder != 0 && s.directory.Find(holder) == nil
}
