// Package check presents a node's problems and figures as a monitoring plugin does.
package check

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/problems"
	"hb/core/text/hostlist"
)

// State is the state of a monitoring plugin, and its exit code.
type State int

// The states, in the order of their codes.
const (
	OK State = iota
	Warning
	Critical
	Unknown
)

// String returns the name that plugins print.
func (s State) String() string { return [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[s] }

// Facts holds what a node has reported.
type Facts struct {
	List    *api.Problems
	Members []api.Member
	Disk    float64 // MiB left for the data directory; negative if unknown
	Now     time.Time
}

// Result is the shape hb.check/1.
type Result struct {
	Schema   string    `json:"schema"`
	Status   string    `json:"status"` // OK, WARNING, CRITICAL, UNKNOWN
	Code     int       `json:"code"`
	Summary  string    `json:"summary"`
	Problems []problem `json:"problems"`
	Figures  []figure  `json:"figures"`
	// Notes are the problems that do not change the state.
	Notes []api.Problem `json:"notes,omitempty"`
}

// A problem changes the state. It has only a text if it comes from the user's own limits.
type problem struct {
	Status string `json:"status"`
	What   string `json:"what"`
	*api.Problem
}

// Failed returns the result for a node that could not be asked: Critical if it is down or hangs,
// and otherwise Unknown.
func Failed(err error) *Result {
	s, state := &Result{Schema: "hb.check/1", Figures: []figure{}}, Unknown
	if f, ok := errors.AsType[*core.Fault](err); ok && (f.Code == core.CodeNoNode || f.Code == core.CodeTimeout || f.Code == core.CodeBusy) {
		state = Critical
	}
	s.add(state, err.Error(), nil)
	return s
}

// add puts a problem before the others.
func (s *Result) add(state State, what string, p *api.Problem) {
	s.Code = max(s.Code, int(state))
	s.Status, s.Summary = State(s.Code).String(), strings.TrimSuffix(what+"; "+s.Summary, "; ")
	s.Problems = slices.Insert(s.Problems, 0, problem{state.String(), what, p})
}

// Apply gives each problem and figure the state that the limits call for.
func (v *Facts) Apply(limits Limits) *Result {
	s := &Result{Schema: "hb.check/1", Status: OK.String(), Summary: v.describe(), Problems: []problem{}, Figures: v.figures()}
	counts, states := v.counts(), map[string]State{}
	for i, f := range s.Figures {
		s.Figures[i].Warning, s.Figures[i].Critical = limits[f.Name].warning.text(), limits[f.Name].critical.text()
		states[f.Name] = limits[f.Name].state(f.Value)
	}
	stateOf := func(p api.Problem) State {
		if figure := problems.KindOf(p.Code).Figure; figure != "" {
			return states[figure]
		} else if l, set := limits[p.Code]; set && p.Code != "stress" { // that is also a figure
			return l.state(counts[p.Code])
		}
		return map[api.Severity]State{api.Warning: Warning, api.Critical: Critical}[p.Severity]
	}
	own := slices.DeleteFunc(slices.Clone(v.List.Problems), isOfOther)
	s.addOthers(v.List.Problems, limits)
	for _, p := range slices.Backward(problems.Fold(own)) {
		if state := stateOf(p); state != OK {
			s.add(state, p.What, &p)
			continue
		}
		s.addNote(p)
	}
	for _, p := range problems.Fold(slices.DeleteFunc(slices.Clone(v.List.Consequences), isOfOther)) {
		if state := stateOf(p); state > State(s.Code) {
			s.add(state, p.What, &p)
		}
	}
	for _, p := range v.List.Consequences {
		if isOfOther(p) && limits.warnsOfOther(p) && State(s.Code) == OK {
			s.add(Warning, p.What, &p)
		}
	}
	for _, f := range s.Figures {
		if states[f.Name] != OK && counts[f.Name] == 0 {
			s.add(states[f.Name], fmt.Sprintf(cmp.Or(f.format, f.Name+": %s"), cmp.Or(v.absent(f.Name), plainNumber(f.Value))), nil)
		}
	}
	return s
}

// addNote adds a problem that does not change the state.
func (s *Result) addNote(p api.Problem) {
	s.Notes = append(s.Notes, p)
	if p.Severity == api.Note && problems.KindOf(p.Code).Scope != problems.Advice {
		s.Summary += "; note: " + p.What
	}
}

// isOfOther reports whether another machine has found a problem on itself.
func isOfOther(p api.Problem) bool { return p.Machine != "" }

// warnsOfOther reports whether a problem that another machine has found on itself is a warning.
// A member's problem is, unless the limits accept that member's figure. A worker's problem never is.
func (l Limits) warnsOfOther(p api.Problem) bool {
	ranges, isSet := l[cmp.Or(problems.KindOf(p.Code).Figure, p.Code)]
	isAccepted := isSet && ranges.state(*cmp.Or(p.Value, new(1.0))) == OK
	return p.Severity != api.Note && !isAccepted
}

// addOthers adds the problems in a list that other machines have found on themselves.
func (s *Result) addOthers(list []api.Problem, limits Limits) {
	var warnings, notes []api.Problem
	for _, p := range list {
		if !isOfOther(p) {
			continue
		}
		if limits.warnsOfOther(p) {
			warnings = append(warnings, p)
		} else {
			notes = append(notes, p)
		}
	}
	for _, p := range slices.Backward(problems.Fold(warnings)) {
		s.add(Warning, p.What, &p)
	}
	for _, p := range problems.Fold(notes) {
		s.addNote(p)
	}
}

// absent names the members whose status is figure: dead, suspect or unreachable. The list of problems may omit
// them, because it was made a moment earlier, or by an older node.
func (v *Facts) absent(figure string) string {
	var names []string
	for _, m := range v.Members {
		if m.Status == figure && figure != "alive" && !m.ScaledIn() {
			names = append(names, m.Name)
		}
	}
	return hostlist.Some(names)
}

// Require adds a problem for each of the named locks that lacks a holder or a standby.
func (s *Result) Require(list *api.Locks, names []string) {
	for _, name := range names {
		l := list.Find(name)
		switch holder := l.Holder(); {
		case l == nil:
			s.add(Critical, "nobody holds the lock "+name, nil)
		case holder == nil: // lock-vacant
		case !slices.ContainsFunc(l.Sessions, func(x api.LockSession) bool {
			return !x.Held && x.Node != holder.Node && (x.Ready == nil || *x.Ready)
		}):
			s.add(Warning, fmt.Sprintf("the lock %s is held on %s, but no standby is ready", name, holder.Node), nil)
		}
	}
}

func (v *Facts) describe() string {
	s := v.List.Status
	text := fmt.Sprintf("%s: %d of %d members alive", render.Text(s.Cluster.Name), s.MembersAlive, s.Members)
	if s.Health == "isolated" { // an isolated node suspects no member, so its count is stale
		text = fmt.Sprintf("%s: the state of the other members is unknown", render.Text(s.Cluster.Name))
	}
	if s.Role == api.RoleWorker {
		text = render.Text(s.Cluster.Name) + ": " + render.Role(s.Role, s.Pool)
	} else if s.Workers > 0 {
		text += fmt.Sprintf(", %d of %d workers", s.WorkersAlive, s.Workers)
	}
	if s.Leader.Name != nil {
		text += ", leader " + *s.Leader.Name
	}
	if who := v.drained(); len(who) > 0 {
		text += ", drained " + hostlist.Some(who)
	}
	return text
}
