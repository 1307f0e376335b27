package problems

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"hb/core/api"
	"hb/core/text/shellwords"
)

// vacantLocks reports the services that run nowhere.
func (j *judge) vacantLocks() {
	reserved := map[string]string{}
	for _, l := range j.Locks {
		if l.Holder() != nil {
			continue
		}
		reserved[l.Name] = VacantLock(&l)
		if !slices.ContainsFunc(j.Vacant, func(v api.LockVacancy) bool { return v.Name == l.Name }) {
			j.add("lock-vacant", l.Name, "%s", reserved[l.Name])
		}
	}
	for _, v := range j.Vacant {
		p := j.add("lock-vacant", v.Name, "%s", cmp.Or(reserved[v.Name], "the service of the lock "+v.Name+" runs nowhere"))
		p.because("%s", vacancyReasons(v)).fix("remove that cause on one of these machines; hb lock there prints the details")
		p.Since = &v.Since
		if v.Exits == 0 {
			continue
		}
		p.because("its last %d starts have failed; %s", v.Exits, vacancyReasons(v))
		dismiss := shellwords.Join("hb", "lock", v.Name, "--", "true")
		if reserved[v.Name] != "" {
			dismiss = shellwords.Join("hb", "lock", "--forget", v.Name)
		}
		p.fix("if you have stopped the service for good: %s", dismiss)
	}
}

// vacancyReasons lists each reason once, with the machines that give it.
func vacancyReasons(v api.LockVacancy) string {
	machines := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(v.Reasons)) {
		machines[v.Reasons[name]] = append(machines[v.Reasons[name]], name)
	}
	var parts []string
	for _, reason := range slices.Sorted(maps.Keys(machines)) {
		parts = append(parts, "on "+strings.Join(machines[reason], ", ")+": "+reason)
	}
	return strings.Join(parts, "; ")
}

// VacantLock describes a lock that nobody holds because only certain members may.
func VacantLock(l *api.LockRecord) string {
	next := append(slices.DeleteFunc(slices.Clone(l.Ready), func(n string) bool { return n == l.LastHolder }), l.LastHolder)
	return "nobody holds the lock " + l.Name + ": only " + strings.Join(next, " or ") + " may hold it next"
}
