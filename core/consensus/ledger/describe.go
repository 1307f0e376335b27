package ledger

import (
	"fmt"
	"strings"

	"hb/core"
	"hb/core/wire"
)

// This file describes commands that were not applied, for the administrator who must decide
// what to do about them. It trusts no field, and prints no values, arguments or keys.

// maxDescribed limits the items of a list in a description.
const maxDescribed = 5

// KindOf returns the name of a command's kind, as hb log prints it.
func KindOf(c *wire.Command) string {
	m := c.ProtoReflect()
	field := m.WhichOneof(m.Descriptor().Oneofs().ByName("body"))
	if field == nil {
		return "unknown"
	}
	return string(field.Name())
}

// Describe returns a command's kind, what it is about, and who asked for it, in one line.
func (s *State) Describe(c *wire.Command) string {
	text := KindOf(c)
	subjects := s.subjectsOf(c)
	if len(subjects) > 0 {
		text += " " + joinFirst(subjects, ", ")
	}
	switch {
	case c.GetDrain() != nil && !c.GetDrain().On, c.GetPauseSchedule() != nil && !c.GetPauseSchedule().On:
		text += " (resume)"
	case c.GetSetValue().GetUnset():
		text += " (unset)"
	}
	switch {
	case c.GetUser() != "":
		return text + " by " + s.asker(c)
	case c.GetProposer() != 0:
		return text + " from " + s.directory.NameOf(core.NodeID(c.Proposer))
	}
	return text
}

// PanicFault returns the error for a panic with the given value while an entry was applied. It
// reads only the names of members from s, which may be half changed. The code is one after which
// systemd does not start a node again.
func (s *State) PanicFault(index uint64, e *wire.Entry, value any) *core.Fault {
	var commands []string
	for _, c := range e.GetCommands() {
		commands = append(commands, s.Describe(c))
	}
	if len(commands) == 0 {
		commands = []string{"no commands"}
	}
	reason, _, _ := strings.Cut(fmt.Sprint(value), "\n")
	return core.Faultf(core.CodeBadInput, "a bug keeps this hb from applying log entry %d (%s): %.300s", index, joinFirst(commands, "; "), reason)
}

// subjectsOf returns the names of the tasks, members, schedules or other things that a command is about.
func (s *State) subjectsOf(c *wire.Command) []string {
	var names []string
	switch b := c.GetBody().(type) {
	case *wire.Command_MemberUp:
		for _, row := range b.MemberUp.GetRows() {
			names = append(names, row.GetName())
		}
	case *wire.Command_MemberDown:
		for _, id := range b.MemberDown.GetIds() {
			names = append(names, s.directory.NameOf(core.NodeID(id)))
		}
	case *wire.Command_ChangeSchedules:
		names = append(names, b.ChangeSchedules.GetDrop()...)
		for _, set := range b.ChangeSchedules.GetSet() {
			names = append(names, set.GetSchedule().GetName())
		}
	default:
		subject := s.subjectOf(c)
		if subject != "" {
			names = append(names, subject)
		}
	}
	for i, name := range names {
		names[i] = fmt.Sprintf("%.100s", oneLine(name))
	}
	return names
}

// subjectOf is like subjectsOf for the commands that are about one thing at most.
func (s *State) subjectOf(c *wire.Command) string {
	m := c.ProtoReflect()
	field := m.WhichOneof(m.Descriptor().Oneofs().ByName("body"))
	if field == nil {
		return ""
	}
	switch b := m.Get(field).Message().Interface().(type) {
	case *wire.Submit:
		return fmt.Sprintf("%s (%s)", taskText(b.GetTask()), b.GetSpec().GetName())
	case *wire.SetSchedule:
		return b.GetSchedule().GetName()
	case *wire.SetValue:
		return b.GetKey()
	case *wire.CreateToken:
		return fmt.Sprintf("%x", b.GetId())
	case *wire.RevokeToken:
		return fmt.Sprintf("%x", b.GetId())
	case interface{ GetName() string }:
		return b.GetName()
	case interface{ GetTask() []byte }:
		return taskText(b.GetTask())
	case interface{ GetNode() uint64 }:
		return s.directory.NameOf(core.NodeID(b.GetNode()))
	}
	return ""
}

// taskText formats the ID of a task, which may have the wrong length.
func taskText(id []byte) string {
	if len(id) != len(core.TaskID{}) {
		return fmt.Sprintf("%x", id)
	}
	return core.TaskID(id).String()
}

// joinFirst joins the first items of a list, and counts the others.
func joinFirst(items []string, separator string) string {
	if len(items) <= maxDescribed {
		return strings.Join(items, separator)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:maxDescribed], separator), len(items)-maxDescribed)
}
