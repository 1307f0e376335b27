package problems

import (
	"fmt"

	"hb/core/api"
	"hb/core/consensus/ledger"
)

// uncopied reports a machine that has results which it could not hand over to the members.
func (j *judge) uncopied(m *api.Member) {
	u := m.Uncopied
	if u == nil || j.Now.Sub(u.Last) >= ledger.UncopiedFor {
		return
	}
	what := "the results of task " + u.LastTask
	if u.Tasks > 1 {
		what = fmt.Sprintf("the results of %d tasks", u.Tasks)
	}
	if m.Status == "left" {
		p := j.add("results-not-copied", m.Name, "%s were only on %s, which has left", what, m.Name)
		p.because("%s", u.Why).fix("submit those tasks again if you still need their results; the last was %s", u.LastTask)
		p.Severity, p.Since = api.Note, &u.Last
		return
	}
	p := j.add("results-not-copied", m.Name, "%s are only on %s", what, m.Name)
	p.because("%s", u.Why).fix("save them while %s is up; for the last: hb logs %s, and hb fetch %[2]s", m.Name, u.LastTask)
	p.Since = &u.Last
	if m.Version != nil && *m.Version != j.Status.Version {
		p.Severity = api.Note // an upgrade is under way, and workers before hb 0.7 hand nothing over
	}
}
