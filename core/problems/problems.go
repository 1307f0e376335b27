// Package problems judges a cluster. [Judge] turns what one node knows into the list that hb
// status, check, doctor, members, top and web, the API, the metrics and the journal present.
// It is pure. Package gather collects the facts, and package monitor keeps the list over time.
//
// One cause gives one problem. The rules run from the deepest cause to its symptoms, and a
// problem can explain what later rules find. Those are listed apart, as consequences: hb check
// still counts them, since a user may have switched off the warning for their cause.
//
// Some problems only one machine can find. It sends them to the leader ([Warnings]), from which the
// other members get them when they are asked for their list.
//
// To add a problem, add its row to [Kinds], from which hb-problems(7) is generated, and a rule.
package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// Facts is what one node knows. Only Now and Status are required.
type Facts struct {
	Now     time.Time
	Status  *api.Status
	Members []api.Member
	Machine Machine
	// Obstacles holds why other members, by their IDs, say that they cannot start tasks.
	Obstacles map[string]string

	Schedules []api.Schedule
	Locks     []api.LockRecord
	Vacant    []api.LockVacancy
	Waiting   []Waiting
	Failing   []api.TaskProblem
	// Shared holds the warnings that machines have reported to the leader; see [Warnings].
	Shared []*wire.SharedWarning
	// Partial reports that some of the facts about jobs and other machines did not come in time.
	Partial bool
}

// A Waiting task has been queued for LongWait.
type Waiting struct {
	*api.Task
	// Holder is the task that holds its exclusive key, if any.
	Holder *api.Task
}

// A judge collects the problems that its rules find.
type judge struct {
	*Facts
	found     []*problem
	explained map[string]bool // the keys given to problem.explains
}

// A problem is under construction.
type problem struct {
	api.Problem
	judge       *judge
	consequence bool
}

// Judge returns the problems that the facts show, the most severe first.
func Judge(f *Facts) *api.Problems {
	j := &judge{Facts: f, explained: map[string]bool{}}
	for _, rule := range []func(){j.processor, j.leader, j.disk, j.commits, j.members, j.links, j.cluster, j.tokens, j.config, j.failedCommands, j.waiting, j.schedules, j.services, j.machines} {
		rule()
	}
	order := []api.Severity{api.Critical, api.Warning, api.Note}
	slices.SortStableFunc(j.found, func(a, b *problem) int { return slices.Index(order, a.Severity) - slices.Index(order, b.Severity) })
	list := &api.Problems{Schema: "hb.problems/1", Problems: []api.Problem{}, Consequences: []api.Problem{}, Status: f.Status}
	for _, p := range j.found {
		if len(p.Remedy) == 0 {
			p.Remedy = []string{KindOf(p.Code).Remedy}
		}
		if p.consequence {
			list.Consequences = append(list.Consequences, p.Problem)
		} else {
			list.Problems = append(list.Problems, p.Problem)
		}
	}
	return list
}

func (j *judge) add(code, subject, format string, args ...any) *problem {
	p := &problem{judge: j, Problem: api.Problem{Code: code, Severity: KindOf(code).Severity, Subject: subject, What: fmt.Sprintf(format, args...)}}
	j.found = append(j.found, p)
	return p
}

func (p *problem) because(format string, args ...any) *problem {
	p.Cause = fmt.Sprintf(format, args...)
	return p
}

// fix adds a remedy. Without one, a problem has that of its kind.
func (p *problem) fix(format string, args ...any) *problem {
	p.Remedy = append(p.Remedy, fmt.Sprintf(format, args...))
	return p
}

// follows makes p a consequence if an earlier problem explains one of the keys.
func (p *problem) follows(keys ...string) *problem {
	p.consequence = p.consequence || slices.ContainsFunc(keys, func(key string) bool { return p.judge.explained[key] })
	return p
}

// explains makes p the cause for a key, such as a member's ID, or a consequence of an earlier cause.
func (p *problem) explains(key string) *problem {
	p.follows(key).judge.explained[key] = true
	return p
}

// Fold shortens a list for people: of more than three problems with the same code and severity,
// only the first remains, and names the subjects of the others. Those that other machines have
// reported are folded apart, because the worst of them comes first.
func Fold(list []api.Problem) (short []api.Problem) {
	key := func(p api.Problem) string { return fmt.Sprintln(p.Code, p.Severity, p.Machine != "") }
	subjects := map[string][]string{}
	for _, p := range list {
		subjects[key(p)] = append(subjects[key(p)], p.Subject)
	}
	for _, p := range list {
		all := subjects[key(p)]
		if len(all) > 3 {
			p.What += fmt.Sprintf(" (and %d more: %s)", len(all)-1, hostlist.Few(all[1:]))
			delete(subjects, key(p))
		}
		if all != nil {
			short = append(short, p)
		}
	}
	return short
}

// openers are words with which a clause of a problem may begin. Any other word may be a name or a
// command, which must keep its case.
var openers = []string{"called", "confirmed", "either", "if", "it", "its", "no", "nobody", "suspected", "the", "they", "this", "until", "without"}

// Sentences turns the clauses of a problem's text into sentences, for people to read. The JSON and
// the line of hb check keep their semicolons.
func Sentences(text string) string {
	clauses := core.Clauses(text)
	for i, clause := range clauses {
		first, _, _ := strings.Cut(clause, " ")
		if i > 0 && slices.Contains(openers, first) {
			clauses[i] = strings.ToUpper(clause[:1]) + clause[1:]
		}
	}
	return strings.Join(clauses, ". ")
}

func text(s *string) string { return *cmp.Or(s, new("")) }

func stamp(t time.Time) string { return core.Stamp(t.UnixNano()) }
