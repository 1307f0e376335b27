package ledger

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file is who asked for what. A command says which user of its proposer's machine
// asked for it, by the word of that machine's kernel; the log knows the machine itself. The
// ledger writes down both, as USER@MEMBER. It is a record and gives no right: a member
// can put any name of its own users here, and none of another's.

const (
	// KeepActs is how many things done to the cluster are remembered: the newest.
	KeepActs = 1000

	maxUserBytes = 256
	maxActBytes  = 256 // of its subject, and of its text
)

// Acts are the things done to the cluster that are remembered, oldest first; read only.
func (s *State) Acts() []*wire.Act { return s.acts }

// asker is who asked for a command; empty: nobody did.
func (s *State) asker(c *wire.Command) string {
	if c.GetUser() == "" {
		return ""
	}
	return c.User + "@" + s.directory.NameOf(core.NodeID(c.Proposer))
}

// judgeAsker refuses a command whose user cannot be printed in a line.
func judgeAsker(c *wire.Command) *wire.Verdict {
	if user := c.GetUser(); len(user) > maxUserBytes || strings.ContainsFunc(user, unicode.IsControl) {
		return refuse(core.CodeBadInput, "the user %.80q cannot be written down", user)
	}
	return nil
}

// AskedBy reports whether somebody, as USER@MEMBER, is whom a word means: that, or the
// user's name on any member.
func AskedBy(by, word string) bool {
	return word == by || word == UserOf(by)
}

// note keeps what a command has done to the cluster, and tells of it. A command may stand in
// the log twice, when its proposer had no answer: it counts once.
func (s *State) note(o *Outcome) {
	if o.By == "" || o.Verdict != nil {
		return
	}
	subject, text := s.deed(o)
	if text == "" {
		return
	}
	c := o.Command
	if slices.ContainsFunc(s.acts, func(a *wire.Act) bool { return c.Id != 0 && a.Id == c.Id && a.Proposer == c.Proposer }) {
		return
	}
	a := &wire.Act{Index: s.applied, Nanos: s.wall, By: o.By, Subject: subject, Text: text, Proposer: c.Proposer, Id: c.Id}
	kept := s.acts[max(0, len(s.acts)+1-KeepActs):]
	s.acts = append(slices.Clone(kept), a) // a reader keeps what it got
	if ev := EventOf(a); !slices.Contains(o.Events, ev) {
		o.Events = append(o.Events, ev)
	}
}

// Administered is the kind of events that tell what somebody has done to the cluster, where
// that has no kind of its own.
const Administered = "admin"

// The deeds of which a member's own events tell.
const (
	deedForgotten = "forgotten"
	deedTakenOut  = "taken out of the cluster"
)

// EventOf is the event that tells of something that was done to the cluster.
func EventOf(a *wire.Act) Event {
	switch a.Text {
	case Drained, Resumed:
		return Event{a.Text, a.Subject, "by " + a.By}
	case deedForgotten:
		return Event{"agreed-down", a.Subject, reasonForgotten}
	case deedTakenOut:
		return Event{"agreed-down", a.Subject, directory.Left}
	}
	return Event{Administered, a.Subject, a.Text + " by " + a.By}
}

// IsDeed reports whether an event of a kind, caused by somebody, is something done to the
// cluster.
func IsDeed(kind, by string) bool {
	return kind == Administered || by != "" && slices.Contains([]string{Drained, Resumed, "agreed-down"}, kind)
}

// WithAsker is the detail of an event for people: a deed names who did it.
func WithAsker(kind, detail, by string) string {
	if by == "" || !IsDeed(kind, by) || strings.HasSuffix(detail, "by "+by) {
		return detail
	}
	return detail + " by " + by
}

// deed says in words what a command has done to the cluster, and to what of it; no text:
// nothing, or it is told elsewhere.
func (s *State) deed(o *Outcome) (subject, text string) {
	switch b := o.Command.Body.(type) {
	case *wire.Command_Drain:
		if len(o.Members) > 0 {
			return s.directory.NameOf(core.NodeID(b.Drain.Node)), drainText(b.Drain)
		}
	case *wire.Command_SetVoters:
		return s.name, fmt.Sprintf("voters set to %d", b.SetVoters.Target)
	case *wire.Command_SetVote:
		if len(o.Members) > 0 {
			return s.directory.NameOf(core.NodeID(b.SetVote.Node)), "vote set to " + directory.Vote(b.SetVote.Vote).String()
		}
	case *wire.Command_Forget:
		if len(o.Members) > 0 {
			return s.directory.NameOf(core.NodeID(b.Forget.Node)), deedForgotten
		}
	case *wire.Command_MemberDown:
		if b.MemberDown.Reason == directory.Left && len(o.Members) == 1 {
			return o.Members[0].Row.Name, deedTakenOut
		}
	case *wire.Command_CreateToken:
		return hex.EncodeToString(b.CreateToken.Id), "token made, for " + core.FormatDuration(time.Duration(b.CreateToken.TtlNanos))
	case *wire.Command_RevokeToken:
		return hex.EncodeToString(b.RevokeToken.Id), "token revoked"
	case *wire.Command_RotateKey:
		return s.name, fmt.Sprintf("key %d made", b.RotateKey.Generation)
	case *wire.Command_MoveLock:
		return b.MoveLock.Name, s.moveText(b.MoveLock)
	case *wire.Command_ChangeStateMachine:
		if b.ChangeStateMachine.GetDelete() && s.features >= core.FeaturesFSMVersions {
			return b.ChangeStateMachine.Name, deedMachineDeleted
		}
	case *wire.Command_Deed:
		return b.Deed.Subject, b.Deed.Text
	}
	subject, text = userDeed(o)
	if text != "" {
		return subject, text
	}
	return s.scheduleDeed(o)
}

func drainText(c *wire.Drain) string {
	switch {
	case c.Evict:
		return "emptied"
	case c.On:
		return Drained
	}
	return Resumed
}

func (s *State) scheduleDeed(o *Outcome) (subject, text string) {
	switch b := o.Command.Body.(type) {
	case *wire.Command_SetSchedule:
		name := b.SetSchedule.Schedule.Name
		if sc, _ := s.Schedule(name); sc.GetOrder() == uint64(o.Fence) {
			if sc.Spec.User != "" {
				return name, "schedule set with --user " + sc.Spec.User
			}
			return name, "schedule set"
		}
	case *wire.Command_DropSchedule:
		return b.DropSchedule.Name, "schedule removed"
	case *wire.Command_PauseSchedule:
		if b.PauseSchedule.On {
			return b.PauseSchedule.Name, "schedule paused"
		}
		return b.PauseSchedule.Name, "schedule resumed"
	}
	return "", ""
}

// judgeDeed refuses one that says nothing, or too much.
func judgeDeed(c *wire.Deed) *wire.Verdict {
	for _, word := range []string{c.GetSubject(), c.GetText()} {
		if word == "" || len(word) > maxActBytes || strings.ContainsFunc(word, unicode.IsControl) {
			return refuse(core.CodeBadInput, "a deed without a subject or a text of 1 to %d bytes in a line", maxActBytes)
		}
	}
	return nil
}

// checkActs is Check's part about all this.
func (s *State) checkActs() error {
	last := uint64(0)
	for _, a := range s.acts {
		if a.GetBy() == "" || a.Text == "" || a.Index < last || a.Index > s.applied {
			return fmt.Errorf("%q did %q in entry %d, behind %d", a.GetBy(), a.GetText(), a.GetIndex(), last)
		}
		last = a.Index
	}
	if len(s.acts) > KeepActs {
		return fmt.Errorf("%d things done to the cluster are kept", len(s.acts))
	}
	return nil
}

// moveText says what an administrator has done to a lock.
func (s *State) moveText(c *wire.MoveLock) string {
	switch {
	case c.Forget:
		return "lock forgotten"
	case c.Force:
		return "lock forced to " + s.directory.NameOf(core.NodeID(c.Node))
	}
	return "lock moved to " + s.directory.NameOf(core.NodeID(c.Node))
}
