package judge

import (
	"slices"

	"hb/core/text/hostlist"
)

// Sharing is what matters where several users submit.
type Sharing struct {
	// Risks are the risky settings of hb.toml, each with its remedy.
	Risks [][2]string
	// OpenToFiles are the named tasks to which submitters may send files because hb.toml says
	// so, or lets them run any command as the shared user anyway. OpenByDefault are the others that take such files.
	OpenToFiles, OpenByDefault []string
	// OwnersOnly are the members with owners_only = true.
	OwnersOnly []string
	// Submitters are the users who submitted the newest tasks.
	Submitters []string
}

func (f *Facts) risks() (found []Finding) {
	for _, risk := range f.Sharing.Risks {
		found = append(found, warn("config-risk", "%s: %s", f.Config.Path, risk[0]).mend(risk[1]))
	}
	return found
}

// sentFiles names the tasks whose code a submitter's files could choose.
func (f *Facts) sentFiles() (found []Finding) {
	if names := f.Sharing.OpenByDefault; len(names) > 0 {
		found = append(found, warn("sent-files", "files that a submitter sends could choose the code of these tasks: %s", hostlist.Some(names)).
			because("a task with args = true runs in the directory of the files that --send brings, and may load scripts or modules from there").
			mend("under each [tasks.NAME] in hb.toml: accept_files = false, or accept_files = true if that is meant"))
	}
	if names := f.Sharing.OpenToFiles; len(names) > 0 {
		found = append(found, ok("sent-files", "submitters may send files, which could choose the code, to these tasks: %s", hostlist.Some(names)))
	}
	return found
}

// owners recommends owners_only where several users submit, or only some members have it.
func (f *Facts) owners() []Finding {
	if f.Node == nil || f.Node.Members == nil {
		return nil
	}
	var without []string
	for _, m := range f.Node.Members.Members {
		if m.Status != "left" && !slices.Contains(f.Sharing.OwnersOnly, m.Name) {
			without = append(without, m.Name)
		}
	}
	const remedy = "under [socket] in the hb.toml of every member: owners_only = true; then hb config reload; see hb-security(7)"
	switch {
	case len(without) == 0:
	case len(f.Sharing.OwnersOnly) > 0:
		return []Finding{warn("owners-only", "some members have owners_only = true, but not %s", hostlist.Some(without)).
			because("there, every submitter may change the tasks, schedules, values and secrets of all others").mend(remedy)}
	case len(f.Sharing.Submitters) > 1:
		return []Finding{warn("owners-only", "several users submit tasks, and owners_only is false: %s", hostlist.Some(f.Sharing.Submitters)).
			because("each of them may change the tasks, schedules, values and secrets of the others").mend(remedy)}
	}
	return nil
}
