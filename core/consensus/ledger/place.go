package ledger

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/text/shellwords"
	"hb/core/wire"
)

// This file is the one place that says which member may run a task, and why not.
// The log itself, the dispatcher and whoever takes a task from a client ask here.

// PreferIdle, as Spec.Prefer, asks for the least stressed member.
const PreferIdle = "idle"

// OnLeader, as Spec.On, is whoever leads.
const OnLeader = "@leader"

// Objection says what keeps a member that is up from being given a task; empty for
// nothing. It takes anybody for the leader: only the dispatcher knows who that is.
func Objection(spec *wire.Spec, m *wire.Agreed) string {
	named := isCalled(spec.GetOn(), m.Row)
	switch {
	case !Serves(spec, m.Row):
		return poolObjection(spec, m.Row)
	case !named && spec.GetOn() != "" && spec.GetOn() != OnLeader:
		return "is not " + spec.On
	case ignoresUser(spec, m.Row):
		return tooOld
	case !named && m.Drained && !ignoresDrain(spec):
		return "drained"
	case outdated(spec, m.Row, true) != "":
		return outdated(spec, m.Row, true)
	}
	if unmet := unmet(spec.GetWhere(), m.Row); unmet != "" {
		return "not " + unmet
	}
	return Unfit(spec, m.Offer)
}

// MeantFor reports whether --pool, --on and --where let a task run on a member, be it up or
// not.
func MeantFor(spec *wire.Spec, row *wire.Row) bool {
	return Serves(spec, row) && (spec.On == "" || spec.On == OnLeader || isCalled(spec.On, row)) && unmet(spec.Where, row) == ""
}

// isCalled reports whether --on names a member: by its name or its ID.
func isCalled(on string, row *wire.Row) bool {
	return on != "" && (on == row.Name || on == core.NodeID(row.Id).String())
}

// unmet is the first condition of --where that a member does not meet; empty: none.
func unmet(where []string, row *wire.Row) string {
	for _, w := range where {
		if tag, value, differs, _ := ParseWhere(w); (row.Tags[tag] == value) == differs {
			return w
		}
	}
	return ""
}

// ParseWhere reads one condition of Spec.Where: TAG=VALUE, or TAG!=VALUE
// (differs). A member without the tag has the empty value.
func ParseWhere(s string) (tag, value string, differs, ok bool) {
	tag, value, ok = strings.Cut(s, "=")
	tag, differs = strings.CutSuffix(tag, "!")
	return tag, value, differs, ok && tag != ""
}

// reachable says whether a member that may run a task is up, so that it could
// be granted without waiting for one to come back.
func reachable(d *directory.View, spec *wire.Spec) bool {
	if spec.On == OnLeader && len(spec.Where) == 0 {
		return true // it wrote this entry
	}
	for _, m := range serving(d, spec) {
		if m.State == directory.Up && Objection(spec, m) == "" {
			return true
		}
	}
	return false
}

// Unfit says what keeps a spec from running where that is offered; empty for
// nothing. Whatever is said here, the member itself decides when it begins. Records
// of tasks keep these words, so that members of all versions must use the same.
func Unfit(spec *wire.Spec, o *wire.Offer) string {
	why, _ := unfit(spec, o)
	return why
}

// NoCommands is Unfit's word for a member without allow_exec.
const NoCommands = "runs no free commands"

// plain says in an answer what Unfit says in records, whose words cannot change any more.
func plain(why string) string {
	if why == NoCommands {
		return "runs only the tasks that its hb.toml defines"
	}
	return why
}

// How near a member is to running a spec that it does not run.
const (
	foreign       = iota // it is not meant to
	excluded             // it runs the task, but not for this submitter
	narrow               // it runs the task, otherwise
	closedToFiles        // it runs the task, but not with this submitter's files
	userless             // it runs commands as their submitter, and cannot as this one
	incapable            // it is meant to, and cannot
	unrebooted           // it does, but is not to be rebooted by hb
	small                // it would, and does not have what that needs
)

// unfit says why a spec does not run where that is offered, and how near it is.
func unfit(spec *wire.Spec, o *wire.Offer) (why string, near int) {
	if why, near := unlike(spec, o); why != "" {
		return why, near
	}
	return Lacks(spec, o), small
}

// unlike is unfit, but for what a task needs.
func unlike(spec *wire.Spec, o *wire.Offer) (why string, near int) {
	if spec.GetPlace() != nil {
		return "", 0 // which directories a member opens to it, only the member knows
	}
	if why, near := unfitForTurn(spec, o); why != "" || spec.GetTurns().GetBare() {
		return why, near
	}
	named := len(spec.GetArgv()) == 0
	if !named && (spec.GetUser() != "" || spec.GetExec()) && (free(o) || slices.ContainsFunc(o.GetUnable(), (*wire.Unable).GetFree)) {
		return "", 0 // the users that other commands run as do not matter
	}
	for _, u := range o.GetUnable() {
		if !named && u.Free || named && slices.Contains(u.Tasks, spec.GetName()) {
			return u.Why, incapable
		}
	}
	if !named {
		switch {
		case !free(o):
			return NoCommands, foreign
		case slices.Contains(o.GetUnknownUsers(), spec.GetBy()):
			return "cannot run commands as the user " + spec.By, userless
		}
		return "", 0
	}
	for _, d := range o.GetTasks() {
		files := GetsFiles(spec)
		switch {
		case d.Name != spec.GetName():
		case !MayStart(spec, d.Who):
			return fmt.Sprintf("does not let %s start %s", cmp.Or(spec.GetBy(), "this user"), d.Name), excluded
		case !d.Args && len(spec.GetArgs()) > 0:
			return fmt.Sprintf("takes no arguments for %s", d.Name), narrow
		case !d.Args && (len(spec.GetStdin()) > 0 || len(spec.GetInput().GetId()) > 0):
			return fmt.Sprintf("takes no input for %s", d.Name), narrow
		case files && !d.Args && !d.AcceptFiles:
			return fmt.Sprintf("takes no files for %s", d.Name), closedToFiles
		case files && d.AdminFiles && !ByAdmin(spec):
			return fmt.Sprintf("takes files for %s only from administrators", d.Name), closedToFiles
		default:
			return "", 0
		}
	}
	return "does not define " + spec.GetName(), foreign
}

// Hopeless says why no member, up or down, could ever begin a task; nil: one may.
// Whatever tags it asks for is looked at elsewhere, unless members that have them
// are there.
func (s *State) Hopeless(spec *wire.Spec) *wire.Verdict {
	if v := s.checkPool(spec); v != nil {
		return v
	}
	named := len(spec.GetArgv()) == 0
	switch {
	case !named, EmptyPool(s.Directory(), spec), workerOffers(s.Directory(), spec, func(o *wire.Offer) bool { return mentions(o, spec.Name) }):
	case s.features < core.FeaturesNamedTasks:
		v := refuse(core.CodeBusy, "not all members know tasks by name yet")
		v.Hint = "hb status names those that run an older hb"
		return v
	case !defines(s.Directory(), spec.Name):
		v := refuse(core.CodeUnheard, "no member defines a task named %q", spec.Name)
		v.Hint = fmt.Sprintf("hb task defined lists them; put the command after --: hb run -- %s", shellwords.Quote(spec.Name))
		return v
	}
	if v := s.judgeFailureHook(spec); v != nil {
		return v
	}
	objection, nearest, refused := "", -1, spec
	var tight []*wire.Agreed
	for _, m := range serving(s.Directory(), spec) {
		if m.State == directory.Left || !MeantFor(spec, m.Row) {
			continue
		}
		why, near := unfit(spec, m.Offer)
		if why == "" {
			return nil
		}
		if near == small {
			tight = append(tight, m)
		}
		if near > nearest {
			objection, nearest, refused = m.Row.Name+" "+plain(why), near, spec
			if why, near := unfitForTurn(spec, m.Offer); why != "" && near != unrebooted {
				refused = stepSpec(spec, check)
			}
		}
	}
	if objection == "" {
		return nil // nobody is there of whom it could be said
	}
	if len(tight) > 0 && mayOutwait(spec) {
		return nil
	}
	if len(tight) > 0 {
		return s.tooMuch(spec, tight)
	}
	v := refuse(core.CodeDenied, "no member may run it: %s", objection)
	if v.Hint = remedy(refused, nearest); strings.HasSuffix(objection, SecretsDenied) {
		v.Hint = "hb token create --worker POOL --secret KEY creates such a token; run hb join with it on the worker"
	}
	return v
}

// thenReload ends a hint that changes a member's hb.toml: the member goes by it only then.
const thenReload = "; then, on that machine: hb config reload"

// remedy is what a member's hb.toml must say for a spec to be run there.
func remedy(spec *wire.Spec, near int) string {
	if spec.GetTurns().GetReboot() && near == unrebooted {
		return `in each member's hb.toml, under [node]: reboot = ["systemctl", "reboot"]` + thenReload
	}
	if near == userless {
		account := "the account " + spec.By + " there"
		if _, err := strconv.Atoi(spec.By); err == nil {
			account = "an account for your user ID " + spec.By + " here, and one of the same name there,"
		}
		return "commands run as their submitter, so an administrator must create " + account + " in the group hb; " +
			`with run_as = "shared" under [node] in its hb.toml, a member runs all commands as the user hb instead`
	}
	if near == incapable {
		return "correct that; the member notices it within seconds, without a reload"
	}
	const anyCommand = "to allow any command on a member, set allow_exec = true under [node] in its hb.toml; to allow only this one, "
	if slices.ContainsFunc(spec.Argv, func(w string) bool { return strings.Contains(w, "\n") }) { // as of --script
		return anyCommand + `install it there as a file, and add [tasks.NAME] with command = ["FILE"]` + thenReload
	}
	if len(spec.Argv) > 0 {
		words := make([]string, len(spec.Argv))
		for i, w := range spec.Argv {
			words[i] = strconv.Quote(w)
		}
		return anyCommand + fmt.Sprintf("add [tasks.NAME] with command = [%s]", strings.Join(words, ", ")) + thenReload
	}
	if near == excluded {
		return fmt.Sprintf("in a member's hb.toml, who under [tasks.%s] lists the users and groups that may", spec.Name)
	}
	if near == closedToFiles {
		return fmt.Sprintf("sent files can choose the code that the task runs; to allow that, in a member's hb.toml: [tasks.%s] accept_files = true", spec.Name) + thenReload
	}
	if near == narrow {
		return fmt.Sprintf("in a member's hb.toml: [tasks.%s] args = true", spec.Name) + thenReload
	}
	return fmt.Sprintf("in that member's hb.toml: [tasks.%s] command = [...]", spec.Name) + thenReload
}

// RunsOnce says whether a member defines a task as one that must not be run a
// second time. Workers count only for a task that no member could get.
func (s *State) RunsOnce(spec *wire.Spec) bool {
	for _, id := range s.directory.MemberIDs() {
		for _, d := range s.directory.Find(id).Offer.GetTasks() {
			if len(spec.GetArgv()) == 0 && d.Name == spec.GetName() && d.Once {
				return true
			}
		}
	}
	once := func(o *wire.Offer) bool { return DefinitionOf(spec, o).GetOnce() }
	return len(spec.GetArgv()) == 0 && workerOffers(s.Directory(), spec, once) && (spec.GetPool() != "" || !defines(s.Directory(), spec.GetName()))
}

// defines says whether any member that may come back defines a task.
func defines(d *directory.View, name string) bool {
	for _, id := range d.MemberIDs() {
		m := d.Find(id)
		if m.State != directory.Left && mentions(m.Offer, name) {
			return true
		}
	}
	return false
}

// mentions reports whether an offer defines a task, even if it cannot run it.
func mentions(o *wire.Offer, name string) bool {
	return slices.ContainsFunc(o.GetTasks(), func(d *wire.Definition) bool { return d.Name == name }) ||
		slices.ContainsFunc(o.GetUnable(), func(u *wire.Unable) bool { return slices.Contains(u.Tasks, name) })
}
