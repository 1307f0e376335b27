package ledger

import (
	"strings"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file decides which schedules hear an event of a job. Where users are kept apart, a schedule hears the jobs
// of its owner. An administrator's alarm also hears the schedules and named tasks of all other users.

// isJobAlarm reports whether a kind of event tells of a job's problem, or of its end.
func isJobAlarm(kind string) bool {
	return kind == EndFailed || kind == JobFailing || kind == JobOverdue || kind == JobRecovered
}

// HearsAllUsers reports whether a schedule with an event hears the jobs of all users, if an administrator owns it.
func HearsAllUsers(event string) bool {
	kind, _, _ := strings.Cut(event, ":")
	return isJobAlarm(kind)
}

// audience matches the events of jobs with the schedules that wait for them.
type audience struct{ state *State }

func (a audience) enabled() bool { return a.state.features >= core.FeaturesUsersApart }

// isPrivate reports whether owners_only applies to a task or a schedule. It applies to one that was stored
// without that setting as soon as all members have it.
func (a audience) isPrivate(spec *wire.Spec) bool {
	return spec.GetOwnersOnly() || a.enabled() && allHaveOwnersOnly(a.state.Directory())
}

// allHaveOwnersOnly reports whether all members that have published their settings have owners_only.
func allHaveOwnersOnly(d *directory.View) bool {
	found := false
	for _, id := range d.MemberIDs() {
		m := d.Find(id)
		if m.State == directory.Left || m.Offer == nil {
			continue
		}
		if !m.Offer.OwnersOnly {
			return false
		}
		found = true
	}
	return found
}

// apart reports whether two specs have different owners, whom owners_only keeps apart.
func (a audience) apart(x, y *wire.Spec) bool {
	if a.enabled() && SameParty(x, y) {
		return false
	}
	return !SameOwner(x, y) && (x.GetOwnersOnly() || a.isPrivate(y))
}

// mayHear reports whether a schedule may hear of any job of the owner of a spec.
func (a audience) mayHear(sc *wire.Schedule, job *wire.Spec) bool {
	oversees := a.enabled() && isAdminsWork(sc.Spec) && HearsAllUsers(sc.Event)
	return oversees || !a.apart(sc.Spec, job)
}

// waitsForJob reports whether a schedule makes a task of an event. AnyJob does not stand for
// the waiting schedule itself.
func (s *State) waitsForJob(sc *wire.Schedule, ev jobEvent) bool {
	a := audience{s}
	names, is := strings.CutPrefix(sc.Event, ev.Kind+":")
	if !is || !a.mayHear(sc, ev.spec) {
		return false
	}
	if listHas(names, AnyJob) && s.features >= core.FeaturesJobState && ev.schedule != sc.Name &&
		(ev.schedule != "" || a.isDefined(ev)) && !(alerts{s}).sameChannel(sc, ev.schedule) {
		return true
	}
	return listHas(names, ev.schedule) || listHas(names, ev.task) && a.knowsByTaskName(sc, ev)
}

// isDefined reports whether an event is of a task that a member's hb.toml defines.
func (a audience) isDefined(ev jobEvent) bool {
	return len(ev.spec.Argv) == 0 && defines(a.state.Directory(), ev.task)
}

// knowsByTaskName reports whether the name of the task of an event counts for a schedule that waits for that name.
func (a audience) knowsByTaskName(sc *wire.Schedule, ev jobEvent) bool {
	if !a.enabled() {
		return true
	}
	if a.apart(sc.Spec, ev.spec) { // a user can give a command any name
		return a.isDefined(ev)
	}
	namesake, exists := a.state.Schedule(ev.task)
	switch {
	case !exists || len(ev.spec.Argv) == 0:
		return true
	case !isAdminsWork(namesake.Spec) && a.apart(namesake.Spec, ev.spec):
		return true // or any user could silence the jobs of others by adding a schedule
	case !ev.nameGiven && hasDerivedName(ev.spec):
		return false
	}
	return SameParty(ev.spec, namesake.Spec) || SameParty(ev.spec, sc.Spec)
}

// ProgramName returns the name that a command gets if its submitter chooses none.
func ProgramName(program string) string { return program[strings.LastIndexByte(program, '/')+1:] }

// hasDerivedName reports whether a command has the name that hb would have given it.
func hasDerivedName(spec *wire.Spec) bool {
	switch {
	case spec.Name == ProgramName(spec.Argv[0]):
		return true
	case spec.Place != nil:
		return spec.Name == "copy"
	case spec.Turns.GetBare():
		return spec.Name == "reboot"
	case len(spec.Argv) <= 3 || spec.Argv[0] != "/bin/sh" || spec.Argv[1] != "-c":
		return false
	}
	// The shell that starts a --script, or the line of an --on-failure, gets that as its $0.
	program, _, _ := strings.Cut(spec.Argv[3], " ")
	return spec.Name == spec.Argv[3] || spec.Name == ProgramName(program)
}
