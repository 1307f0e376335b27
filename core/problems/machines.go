package problems

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// Warnings returns the problems in list that only this node can detect, for sending to the leader.
// The list must be the result of judging f.
func Warnings(f *Facts, list *api.Problems) (warnings []*wire.Warning) {
	for i, p := range list.All() {
		if p.Severity == api.Note || !isOwn(p, f.Status.Name) {
			continue
		}
		w := &wire.Warning{Code: p.Code, What: p.What, Cause: p.Cause, Remedy: p.Remedy, Value: f.figure(KindOf(p.Code).Figure)}
		w.Consequence = i >= len(list.Problems)
		if p.Since != nil {
			w.SinceNanos = p.Since.UnixNano()
		}
		warnings = append(warnings, w)
	}
	return warnings
}

// isOwn reports whether the node with this name may be the only one to know of a problem.
func isOwn(p api.Problem, name string) bool {
	if p.Machine != "" {
		return false
	}
	switch p.Code {
	case "not-kept", "round-trip", "state-machine":
		return true
	case "clock": // the others check only the clocks of voters
		return p.Subject == name
	case "pool-share":
		_, resource, _ := strings.Cut(p.Subject, "/")
		return slices.Contains([]string{ledger.ShareConnections, ledger.ShareFrames, ledger.ShareJoins, ledger.ShareJournal}, resource)
	}
	return KindOf(p.Code).Scope == Local
}

// figure returns the value of a figure of hb check on which one of this node's own warnings
// depends, or nil.
func (f *Facts) figure(name string) *float64 {
	s := f.Status
	switch {
	case name == "disk" && f.Machine.Free != nil:
		return new(float64(*f.Machine.Free >> 20))
	case name == "certificate" && s.Certified != nil:
		return new(math.Floor(s.Certified.Sub(f.Now).Hours() / 24))
	case name == "unable":
		return new(float64(UnableTasks(s)))
	case name == "rtt":
		return new(math.Floor(s.RoundTrip * 1000))
	}
	return nil
}

// UnableTasks returns how many named tasks a node defines, but cannot run. Free commands count as one.
func UnableTasks(s *api.Status) (n int) {
	for _, u := range s.Unable {
		n += len(u.Tasks)
		if u.Free {
			n++
		}
	}
	return n
}

// machines adds the problems that other machines have reported. They do not stop this node, so a
// member's problem becomes a warning, and a worker's problem a note.
func (j *judge) machines() {
	if len(j.Shared) == 0 {
		return
	}
	byID := map[string]*api.Member{}
	for i := range j.Members {
		byID[j.Members[i].ID] = &j.Members[i]
	}
	for _, shared := range j.Shared {
		// The leader keeps warnings for some seconds after a machine has gone, so the first one may be gone.
		var running []*api.Member
		more := int(shared.More) - len(shared.Others)
		for _, id := range append([]uint64{shared.Node}, shared.Others...) {
			if m := byID[core.NodeID(id).String()]; m != nil && !m.Self && m.Status != "dead" && m.Status != "left" {
				running = append(running, m)
			}
		}
		if len(running) > 0 {
			j.addShared(shared, running, more)
		}
	}
}

// addShared adds one problem for all machines in running. More counts further machines whose names are unknown.
func (j *judge) addShared(shared *wire.SharedWarning, running []*api.Member, more int) {
	w := shared.GetWarning()
	m := running[0]
	kind := KindOf(w.GetCode())
	isWorker := m.Role == api.RoleWorker
	if isWorker && !isOwn(api.Problem{Code: kind.Code, Subject: m.Name}, m.Name) || j.knows(w, m) {
		return // a worker may invent anything
	}
	where := m.Name
	if isWorker {
		where = "the worker " + m.Name
	}
	p := j.add(w.GetCode(), m.Name, "on %s: %s", where, w.GetWhat())
	p.Machine = m.Name
	p.Severity = api.Warning
	p.Cause = w.GetCause()
	p.Remedy = slices.Clone(w.GetRemedy())
	p.Value = w.Value
	p.Since = new(time.Unix(0, w.GetSinceNanos()).UTC())
	if m.ID != core.NodeID(shared.Node).String() { // the texts are of a machine that is not shown
		p.What = fmt.Sprintf("on %s: the problem %s", where, p.Code)
		p.Cause = ""
		p.Remedy = nil
		p.Value = nil
	}
	if len(p.Remedy) == 0 {
		p.fix("see the details, on %s: hb status", m.Name)
	}
	if isWorker {
		p.Severity = api.Note
		p.Value = nil
	}
	if others := running[1:]; len(others)+more > 0 {
		p.What += alsoOn(others, more)
	}
	isUnfit := strings.HasPrefix(p.Code, "disk-") && j.cannotWrite(m) // member-unfit has said so
	p.consequence = w.GetConsequence() || isUnfit
}

// knows reports whether this node has found by itself what a machine warns of.
func (j *judge) knows(w *wire.Warning, m *api.Member) bool {
	return slices.ContainsFunc(j.found, func(p *problem) bool {
		sameClock := p.Code == "clock" && p.Subject == m.Name
		sameProgram := p.Code == "state-machine" && p.What == w.GetWhat()
		return p.Code == w.GetCode() && (sameClock || sameProgram)
	})
}

// alsoOn returns a suffix such as " (also on w[2-4])". More counts further machines whose names are unknown.
func alsoOn(named []*api.Member, more int) string {
	var names []string
	for _, m := range named {
		names = append(names, m.Name)
	}
	switch {
	case more == 0:
		return " (also on " + hostlist.Few(names) + ")"
	case len(names) == 0:
		return fmt.Sprintf(" (also on %d more)", more)
	}
	return fmt.Sprintf(" (also on %d more, such as %s)", len(names)+more, hostlist.Few(names[:min(len(names), 3)]))
}

// Health returns the health to display. It is "degraded" instead of "healthy" if list has a critical
// problem, or a warning about a single member.
func Health(s *api.Status, list []api.Problem) string {
	isBad := func(p api.Problem) bool {
		return p.Severity == api.Critical || p.Severity == api.Warning && KindOf(p.Code).Scope == Local
	}
	if s.Health == "healthy" && slices.ContainsFunc(list, isBad) {
		return "degraded"
	}
	return s.Health
}
