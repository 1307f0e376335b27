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
	var first string
	for _, change := range changes {
		i := slices.IndexFunc(there, func(sc api.Schedule) bool { return sc.Name == change.Schedule.Name })
		if i < 0 || change.Change == ledger.ScheduleJoined {
			continue
		}
		why := f.otherOrigin(&there[i], wanted, node)
		if why == "" && change.Change == removed && isLeftBehind(&there[i], wanted) {
			why = placeOf(&there[i].Spec)
		}
		if why != "" {
			names = append(names, there[i].Name)
			first = cmp.Or(first, there[i].Name+" "+why)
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
	return core.Faultf(core.CodeBadInput, "nothing was changed, because %s would remove or replace schedules of another origin: %s (%s)", f.name, list, first).
		WithHint("to keep them, import each crontab with a --group of its own; if they are no longer needed, remove them first: hb schedule remove %s", names[0])
}

// otherOrigin returns why a stored schedule does not have the file's origin, or "".
func (f *File) otherOrigin(old *api.Schedule, wanted map[string]*api.NewSchedule, node string) string {
	switch {
	case old.Origin == f.origin:
		return ""
	case f.origin == "" && f.group == "": // it changes only the schedules that it names
		return ""
	case old.Origin != "":
		return "was imported on " + old.Origin
	case old.Spec.On == f.origin:
		return ""
	case !hasPlace(wanted, &old.Spec):
		return placeOf(&old.Spec)
	case isPinned(&old.Spec):
		return ""
	}
	// Neither side names a machine, so all that is known is where the schedule was applied.
	by := render.Text(old.By)
	member := by[strings.LastIndexByte(by, '@')+1:]
	if by == "" || member == f.origin || member == node {
		return ""
	}
	return "was applied on " + member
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

// placeOf says where a task runs.
func placeOf(spec *api.Spec) string {
	if spec.All {
		return "runs on all members"
	}
	return "runs on " + cmp.Or(spec.On, "any member")
}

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
