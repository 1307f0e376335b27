package ledger

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"hb/core"
	"hb/core/wire"
)

// This file holds the rules for commands with --user. Only administrators submit them, and no
// other user can cause one to run: not by a retry, not by a change to its schedule, and not by
// an event that the schedule waits for.

// Closed reports whether a task or schedule is for administrators alone: it has --user, comes from
// hb exec, or is the --on-failure of such a task.
func Closed(spec *wire.Spec) bool { return spec.GetUser() != "" || spec.GetExec() || spec.GetClosed() }

// NotAdmin returns the refusal of another user's request about a closed task or schedule.
func NotAdmin(what string) *core.Fault {
	return core.Faultf(core.CodeDenied, "%s is for administrators only", what).
		WithHint("hb protects all that runs with --user or hb exec in this way; ask an administrator, or use sudo")
}

// maxUserName is the most characters in the name of a user, without a final $.
const maxUserName = 128

// isUserName reports whether name is a user ID, or a name that useradd(8) or a directory server
// allows.
func isUserName(name string) bool {
	name = strings.TrimSuffix(name, "$")
	if name == "" || utf8.RuneCountInString(name) > maxUserName {
		return false
	}
	for i, r := range name {
		switch {
		case unicode.IsLetter(r), unicode.IsNumber(r), r == '_':
		case i > 0 && strings.ContainsRune(`.@\-`, r):
		default:
			return false
		}
	}
	return true
}

// CheckUser returns an error if the user of a spec makes no sense.
func CheckUser(spec *wire.Spec) error {
	switch {
	case spec.User == "":
		return nil
	case !isUserName(spec.User):
		return fmt.Errorf("--user %.80q is not the name of a user", spec.User)
	case spec.Place != nil:
		return fmt.Errorf("a copy of files has an owner, not a user")
	case len(spec.Argv) == 0:
		return fmt.Errorf("the task %s runs as the user that hb.toml gives it: --user is for commands", spec.Name)
	}
	return nil
}

// judgeUser is the part of judgeSpec about closed tasks.
func (s *State) judgeUser(spec *wire.Spec) *wire.Verdict {
	if !Closed(spec) {
		return nil
	}
	if s.features < core.FeaturesUser {
		return refuse(core.CodeBusy, "not every member's hb supports --user yet")
	}
	err := CheckUser(spec)
	if err != nil {
		return refuse(core.CodeBadInput, "%v", err)
	}
	if !ByAdmin(spec) {
		return wire.VerdictOf(NotAdmin("this task"))
	}
	return nil
}

// judgeClosed refuses a command of another user than an administrator, if it would start a closed
// task, or create, change or fire a closed schedule.
func (s *State) judgeClosed(c *wire.Command) *wire.Verdict {
	fire := c.GetFire()
	if c.GetAdmin() || fire != nil && len(fire.Task) == 0 { // the latter is the leader's
		return nil
	}
	if Closed(c.GetSubmit().GetSpec()) {
		return wire.VerdictOf(NotAdmin("this task"))
	}
	set := c.GetSetSchedule().GetSchedule()
	name := cmp.Or(set.GetName(), c.GetDropSchedule().GetName(), c.GetPauseSchedule().GetName(), fire.GetName())
	old, _ := s.Schedule(name)
	if Closed(set.GetSpec()) || Closed(old.GetSpec()) {
		return wire.VerdictOf(NotAdmin("schedule " + name))
	}
	return nil
}

// byNonAdmin returns the ByNonAdmin of a task with this spec, given whether another user than an
// administrator has caused it.
func (s *State) byNonAdmin(spec *wire.Spec, caused bool) bool {
	return caused && ByAdmin(spec) && s.features >= core.FeaturesUser
}

// userDeed is the part of deed about the start of a task with --user.
func userDeed(o *Outcome) (subject, text string) {
	t := o.Task
	started := o.Command.GetSubmit() != nil || o.Command.GetFire() != nil
	if started && t.GetSpec().GetExec() && t.Order == uint64(o.Fence) {
		return Name(t), fmt.Sprintf("%.100s submitted with hb exec as %s", oneLine(t.Spec.Name), cmp.Or(t.Spec.User, t.Spec.By))
	}
	if !started || t.GetSpec().GetUser() == "" || t.Order != uint64(o.Fence) {
		return "", ""
	}
	return Name(t), fmt.Sprintf("%.100s submitted with --user %s", oneLine(t.Spec.Name), t.Spec.User)
}

// tooOld is the Objection to a worker that would ignore the user of a task.
const tooOld = "runs an hb without --user"

// ignoresUser reports whether a machine would run a task as another user than its spec names.
// The feature level of the cluster covers only members.
func ignoresUser(spec *wire.Spec, row *wire.Row) bool {
	return spec.GetUser() != "" && row.Features < uint32(core.FeaturesUser)
}
