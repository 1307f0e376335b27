package schedule

import (
	"cmp"
	"slices"
	"strings"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
)

// This file keeps the crontab of one machine from removing or replacing the jobs of another.

// checkOrigins returns an error if the changes remove or replace a schedule that another crontab has made.
// node is the name of the node through which the file is applied.
func (f *File) checkOrigins(changes []api.ScheduleChange, wanted map[string]*api.NewSchedule, there []api.Schedule, node string) error {
	var names []string
	var first conflict
	hasOneRemedy := true
	for _, change := range changes {
		i := slices.IndexFunc(there, func(sc api.Schedule) bool { return sc.Name == change.Schedule.Name })
		if i < 0 || change.Change == ledger.ScheduleJoined {
			continue
		}
		old := &there[i]
		found := f.otherOrigin(old, wanted, node)
		if found.why == "" && change.Change == removed && isLeftBehind(old, wanted) {
			found = otherPlace(&old.Spec)
		}
		if found.why != "" {
			names = append(names, old.Name)
			first = cmp.Or(first, found)
			hasOneRemedy = hasOneRemedy && found.remedy == first.remedy
		}
	}
	if len(names) == 0 {
		return nil
	}
	const most = 10
	list := strings.Join(names[:min(len(names), most)], ", ")
	if len(names) > most {
		list += " and more"
	}
	var hints []string
	if hasOneRemedy {
		hints = append(hints, "if they come from this same crontab, "+first.remedy)
	}
	hints = append(hints,
		"if they come from another crontab, import each with a --group of its own",
		"if they are no longer needed, or shall run elsewhere, remove each first: hb schedule remove "+names[0])
	return core.Faultf(core.CodeBadInput, "nothing was changed, because %s would remove or replace schedules of another origin: %s (%s %s)", f.name, list, names[0], first.why).
		WithHint("%s", strings.Join(hints, "; "))
}

// A conflict says why a stored schedule seems to belong to another crontab, and what to do if it does not.
type conflict struct{ why, remedy string }

// otherMachine returns the conflict with a schedule that comes from another machine. verb is
// "imported" or "applied".
func otherMachine(verb, machine string) conflict {
	return conflict{"was " + verb + " on " + machine, "set origin = " + quoted(machine) + " at the top of the file"}
}

// otherPlace returns the conflict with a schedule that runs elsewhere than those of the file.
func otherPlace(spec *api.Spec) conflict {
	switch {
	case spec.All:
		return conflict{"runs on all members", "import it with --all"}
	case spec.On == "":
		return conflict{"runs on any member", "import it with --anywhere"}
	}
	return conflict{"runs on " + spec.On, "import it with --on " + spec.On}
}

// originOf returns the "origin" key of the named schedule, or that of the file if the schedule has
// none.
func (f *File) originOf(name string) string {
	keys, _ := f.schedules[name].(map[string]any)
	if origin, is := keys["origin"].(string); is {
		return origin
	}
	return f.origin
}

// otherOrigin returns why a stored schedule does not have the origin that the file gives it, or the zero conflict.
func (f *File) otherOrigin(old *api.Schedule, wanted map[string]*api.NewSchedule, node string) conflict {
	origin := f.originOf(old.Name)
	switch {
	case old.Origin == origin:
		return conflict{}
	case origin == "" && f.group == "": // it changes only the schedules that it names
		return conflict{}
	case old.Origin != "":
		return otherMachine("imported", old.Origin)
	case old.Spec.On == origin:
		return conflict{}
	case !hasPlace(wanted, &old.Spec):
		return otherPlace(&old.Spec)
	case isPinned(&old.Spec):
		return conflict{}
	}
	// Neither side names a machine, so all that is known is where the schedule was applied.
	by := render.Text(old.By)
	member := by[strings.LastIndexByte(by, '@')+1:]
	if by == "" || member == origin || member == node {
		return conflict{}
	}
	return otherMachine("applied", member)
}

// isLeftBehind reports whether imported jobs would displace an imported job of a machine for which they have
// no job, as when one machine imports the crontabs of two others. A job that only moves is not left behind.
func isLeftBehind(old *api.Schedule, wanted map[string]*api.NewSchedule) bool {
	program := importedProgram(old.Name)
	if program == "" || !isPinned(&old.Spec) || hasPlace(wanted, &old.Spec) {
		return false
	}
	for name, sc := range wanted {
		isSameJob := importedProgram(name) == program && sc.Cron == render.Text(old.Cron)
		if isSameJob || importedProgram(name) == "" || !isPinned(&sc.Spec) {
			return false
		}
	}
	return len(wanted) > 0
}

// hasPlace reports whether one of the schedules has the same on and all as spec.
func hasPlace(wanted map[string]*api.NewSchedule, spec *api.Spec) bool {
	for _, sc := range wanted {
		if sc.Spec.On == spec.On && sc.Spec.All == spec.All {
			return true
		}
	}
	return false
}

// isPinned reports whether a task runs on one certain machine.
func isPinned(spec *api.Spec) bool { return spec.On != "" && spec.On != ledger.OnLeader }

// commonOrigin returns the origin that all schedules have, or "". In a group, those without one do not count.
func commonOrigin(schedules []api.Schedule, grouped bool) string {
	origin := ""
	for _, sc := range schedules {
		if sc.Origin == "" && grouped {
			continue
		}
		origin = cmp.Or(origin, sc.Origin)
		if sc.Origin == "" || sc.Origin != origin {
			return ""
		}
	}
	return origin
}
