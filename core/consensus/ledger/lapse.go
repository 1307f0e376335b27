package ledger

import (
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// This file is members that come and go, as those of a group that grows with its load. A
// token may say that whoever joins by it is forgotten after being down for so long: a
// machine that was taken away for good would else stay in every list, and in the way of a
// new feature level. The token goes on to let others in.

// LeastForgetAfter is the shortest that a token may say: a machine that is started again
// should be back by then.
const LeastForgetAfter = 10 * time.Second

// judgeForgetAfter refuses a time after which no member can be forgotten.
func (s *State) judgeForgetAfter(c *wire.CreateToken) *wire.Verdict {
	after := time.Duration(c.ForgetAfterNanos)
	switch {
	case after == 0:
		return nil
	case s.features < core.FeaturesLapse:
		return refuse(core.CodeBusy, "not every member's hb can forget members automatically yet")
	case after < LeastForgetAfter || after > MaxTokenLife:
		return refuse(core.CodeBadInput, "a member cannot be forgotten after %v: the time must be from %v to %v", core.FormatDuration(after), core.FormatDuration(LeastForgetAfter), core.FormatDuration(MaxTokenLife))
	}
	return nil
}

// LapsesAt is the Unix time, in nanoseconds, from which on a member may be forgotten for
// being down: never while it is up, nor if somebody wishes that it votes. Whether it does
// vote the leader knows.
func (s *State) LapsesAt(m *wire.Agreed) (at int64, ever bool) {
	c, known := s.admission.credentials[core.NodeID(m.Row.Id)]
	if !known || c.ForgetAfterNanos == 0 || m.State != Down || Vote(m.Vote) == VoteWanted {
		return 0, false
	}
	return m.SinceNanos + c.ForgetAfterNanos, true
}

// lapse forgets a member that was down for as long as its token says, and leaves the token
// as it is.
func (s *State) lapse(o *Outcome, c *wire.Forget) {
	m, known := s.members[core.NodeID(c.Node)]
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
