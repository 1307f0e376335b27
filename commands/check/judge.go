// Package check judges the health of a node for hb check: Gather asks the node, and Judge
// compares the answers with ranges in the manner of monitoring plugins.
package check

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/commands/doctor/judge"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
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
	fault   error // it says nothing, because of this
	status  *api.Status
	members *api.Members
	led     bool // by a leader that a quorum confirms
	disk    float64
	now     time.Time
	// unplaced are tasks that no member may run.
	unplaced []string
	// late are the schedules with a run that waits for a slot.
	late      []string
	schedules []api.Schedule
	troubles  []judge.Finding
	clocks    []api.WrongClock
}

// Result is the shape hb.check/1.
type Result struct {
	Schema   string    `json:"schema"`
	Status   string    `json:"status"` // OK, WARNING, CRITICAL, UNKNOWN
	Code     int       `json:"code"`
	Summary  string    `json:"summary"`
	Problems []problem `json:"problems"`
	Figures  []figure  `json:"figures"`
}

type problem struct {
	Status string `json:"status"`
	What   string `json:"what"`
}

// figure is a number with the ranges in which it must lie.
type figure struct {
	Name     string  `json:"name"`
	Value    float64 `json:"value"`
	Warning  *string `json:"warning"`  // the range; null: none
	Critical *string `json:"critical"` // likewise
	help     string
	what     string // in words, for a problem
	first    string // the first member or schedule that it counts
	most     int    // that it can be; 0: no bound
	unit     string // behind the value in a plugin's line
	// base is the same in Prometheus' base units, which is factor times the value.
	base   string
	factor float64
}

// Judge compares the facts with limits.
func (v *Facts) Judge(limits Limits) *Result {
	s := &Result{Schema: "hb.check/1", Problems: []problem{}, Figures: []figure{}}
	worst := OK
	add := func(level State, what string) {
		if what != "" {
			worst = max(worst, level)
			s.Problems = append(s.Problems, problem{level.String(), what})
		}
	}
	if v.fault != nil {
		add(faultState(v.fault), v.fault.Error())
	} else {
		add(Critical, v.outage())
		add(Warning, v.status.Damage)
		for _, f := range append(v.warnings(), v.troubles...) {
			add(Warning, f.What)
		}
		s.Figures = v.figures()
		for i := range s.Figures {
			f := &s.Figures[i]
			l := limits[f.Name]
			f.Warning, f.Critical = l.warning.text(), l.critical.text()
			switch {
			case !l.critical.holds(f.Value):
				add(Critical, f.what)
			case !l.warning.holds(f.Value):
				add(Warning, f.what)
			}
		}
	}
	var parts []string
	for _, p := range s.Problems {
		parts = append(parts, p.What)
	}
	if v.status != nil {
		parts = append(parts, v.describe())
	}
	s.Status, s.Code, s.Summary = worst.String(), int(worst), strings.Join(parts, "; ")
	if v.led {
		for _, f := range stoppedRuns(v.members.Members) {
			s.add(Warning, f.What)
		}
	}
	return s
}

// AddEnd adds why a node that does not answer has ended by itself, unless that is "".
func (v *Facts) AddEnd(why string) {
	if why != "" && errors.Is(v.fault, core.CodeError(core.CodeNoNode)) {
		v.fault = fmt.Errorf("%w; %s", v.fault, why)
	}
}

// faultState returns Critical if err means that the node is down or hangs, and otherwise
// Unknown.
func faultState(err error) State {
	var f *core.Fault
	if errors.As(err, &f) && (f.Code == core.CodeNoNode || f.Code == core.CodeTimeout || f.Code == core.CodeBusy) {
		return Critical
	}
	return Unknown
}

// outage returns why the node is of no use whatever its figures are, or "".
func (v *Facts) outage() string {
	switch s := v.status; {
	case s.Cluster.ID == nil:
		return "the node is in no cluster yet"
	case s.Health == "isolated":
		return "the node hears none of the others"
	case s.Plight != nil:
		return "no leader: " + *s.Plight
	case !v.led:
		return "no leader that a quorum confirms"
	}
	return ""
}

func (v *Facts) describe() string {
	s := v.status
	text := fmt.Sprintf("%s: %d of %d members alive", render.Text(s.Cluster.Name), s.MembersAlive, s.Members)
	if s.Health == "isolated" { // an isolated node suspects no member, so its count is stale
		text = fmt.Sprintf("%s: the state of the other members is unknown", render.Text(s.Cluster.Name))
	}
	if v.led {
		text += ", leader " + render.Text(s.Leader.Name)
	}
	if who := v.drained(); len(who) > 0 {
		text += ", drained " + hostlist.Some(who)
	}
	return text
}

// figureNames returns the names of all figures, in the order of the output.
func figureNames() []string {
	return []string{"alive", "dead", "suspect", "unreachable", "spare", "stress", "lag", "queued", "unable", "certificate", "disk",
		"drained", "unplaced", "failed", "overdue", "overlapping", "unfit", "links", "impaired", "rtt", "late", "replicas"}
}

// figures returns the figures that are known.
func (v *Facts) figures() []figure {
	s := v.status
	with := map[string][]string{} // members by status
	for _, m := range v.members.Members {
		with[m.Status] = append(with[m.Status], m.Name)
	}
	of := func(name string, value float64, what, help string) figure {
		return figure{Name: name, Value: value, what: what, help: help}
	}
	count := func(status, help string) figure {
		return of(status, float64(len(with[status])), status+": "+hostlist.Some(with[status]), help)
	}
	alive := count("alive", "Members that this node believes to be alive.")
	alive.what, alive.most = fmt.Sprintf("%d members alive", len(with["alive"])), len(v.members.Members)-len(with["left"])
	voters, fit, spare := len(s.Voters), s.VotersFit(v.members.Members), s.VotersToSpare(v.members.Members)
	list := []figure{
		alive,
		count("dead", "Members that this node believes to be dead."),
		count("suspect", "Members that this node suspects of having failed."),
		count("unreachable", "Members that others reach, but this node does not."),
		of("spare", float64(spare), fmt.Sprintf("%d of %d voters work", fit, voters), "Voters that may still fail; below 0: the majority is lost."),
		of("stress", float64(s.Stress), fmt.Sprintf("stress %d of 1000", s.Stress), "Stress of this machine, from 0 to 1000."),
	}
	list[len(list)-1].most = 1000
	if lag, known := applyLag(s); known {
		list = append(list, of("lag", lag, fmt.Sprintf("%.0f log entries behind", lag), "Committed entries of the log that this node has not applied yet."))
	}
	list = append(list, of("queued", float64(s.Tasks.Queued), fmt.Sprintf("%d tasks queued", s.Tasks.Queued), "Tasks that wait for a member."))
	list = append(list, unableFigure(s))
	if s.Certified != nil {
		left := s.Certified.Sub(v.now).Hours() / 24
		r := of("certificate", math.Floor(left), fmt.Sprintf("this node's certificate expires in %.1f days", left), "Days until the certificate of this node expires.")
		r.base, r.factor = "certificate_seconds", 24*60*60
		list = append(list, r)
	}
	if v.disk >= 0 {
		r := of("disk", math.Floor(v.disk), fmt.Sprintf("%.0f MiB left for the data directory", v.disk), "MiB that are left for the data directory.")
		r.unit, r.base, r.factor = "MB", "disk_bytes", 1<<20
		list = append(list, r)
	}
	return slices.Concat(list, v.workFigures(), networkFigures(s, v.members.Members), []figure{v.lateFigure()}, v.replicasFigure())
}

// workFigures returns the figures about tasks and schedules.
func (v *Facts) workFigures() []figure {
	named := func(name, what string, who []string, help string) figure {
		first, _, _ := strings.Cut(cmp.Or(who...), " ")
		return figure{Name: name, Value: float64(len(who)), what: what + ": " + hostlist.Some(who), first: first, help: help}
	}
	var failed, overdue, overlapping []string
	for _, s := range v.schedules {
		e, skipped := s.Ended, s.SkippedSince
		if v.status.Features.Cluster < int(core.FeaturesJobState) { // only the total is counted
			skipped = s.Skipped
		}
		if s.Overdue && s.Succeeded != nil {
			overdue = append(overdue, fmt.Sprintf("%s (last success %s ago)", s.Name, render.Duration(v.now.Sub(*s.Succeeded))))
		} else if s.Overdue {
			overdue = append(overdue, s.Name+" (no success yet)")
		}
		switch {
		case s.Paused:
		case skipped > 0 && lastTaskIsOpen(&s):
			overlapping = append(overlapping, fmt.Sprintf("%s (%s skipped, task %s has not ended)", s.Name, render.Plural(int(skipped), "run"), *s.Task))
		case e != nil && e.Status != api.Succeeded && e.Status != api.Cancelled:
			failed = append(failed, fmt.Sprintf("%s (task %s: %s)", s.Name, e.Task, e.Status))
		case s.Failing:
			failed = append(failed, s.Name+" (no success since a run failed or did not start)")
		}
	}
	var unfit []string
	for _, m := range v.members.Members {
		if judge.Unfit(&m) {
			unfit = append(unfit, m.Name)
		}
	}
	unplaced := "tasks that no member may run"
	if v.status.Tasks.Queued > unplacedAsked {
		unplaced += fmt.Sprintf(", among the %d oldest of %d queued", unplacedAsked, v.status.Tasks.Queued)
	}
	return []figure{
		named("drained", "drained", v.drained(), "Members that hb drain keeps free of new tasks."),
		named("unplaced", unplaced, v.unplaced, "Waiting tasks that no member may run."),
		named("failed", "schedules whose last task failed", failed, "Schedules whose last task failed."),
		named("overdue", "schedules that are overdue", overdue, "Schedules that have not succeeded within their --overdue-after."),
		named("overlapping", "schedules that are skipped", overlapping, "Schedules that are skipped because their last task still runs."),
		named("unfit", "members that cannot start tasks (hb doctor there says why)", unfit, "Members that cannot start tasks, for example because their disk is full."),
	}
}

// drained returns the names of the drained members.
func (v *Facts) drained() (names []string) {
	for _, m := range v.members.Members {
		if m.Drained && m.Status != "left" {
			names = append(names, m.Name)
		}
	}
	return names
}

// unableFigure counts the tasks that the node is configured to run, but cannot.
func unableFigure(s *api.Status) figure {
	n, texts := 0, []string{}
	for _, u := range s.Unable {
		n += len(u.Tasks)
		if u.Free {
			n++
		}
		texts = append(texts, u.Text())
	}
	return figure{Name: "unable", Value: float64(n), what: strings.Join(texts, "; "), help: "Tasks that this node is configured to run, but cannot."}
}

// applyLag returns how many committed entries the node has not applied.
func applyLag(s *api.Status) (float64, bool) {
	commit, err := strconv.ParseFloat(render.Index(s.Commit), 64)
	applied, err2 := strconv.ParseFloat(render.Index(s.Applied), 64)
	return max(0, commit-applied), err == nil && err2 == nil
}

// HasLeader reports whether a quorum has confirmed a leader.
func (v *Facts) HasLeader() bool { return v.led }

// lossWarned is how long a check warns after results of tasks were deleted early or lost.
const lossWarned = 24 * time.Hour
