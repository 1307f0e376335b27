// Package monitor keeps a running node's list of problems. It judges on a slow timer, remembers
// when each problem began, and logs its beginning and its end. It also measures the machine.
package monitor

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hb/core/api"
	"hb/core/metric"
	"hb/core/problems"
	"hb/core/problems/gather"
	"hb/core/wire"
)

// The pause between two rounds grows with the members, schedules and tasks that a round reads.
const (
	minPause, maxPause = 5 * time.Second, 15 * time.Second
	pausePerItem       = 50 * time.Millisecond
)

// A Monitor is safe for concurrent use once its fields are set.
type Monitor struct {
	Sensors
	Log func(warn bool, text string)
	// Share gets the machine's own warnings after each round, for the other members to see.
	Share func([]*wire.Warning)

	last   atomic.Pointer[api.Problems] // of the last round
	logged []api.Problem                // whose end has not been logged yet
}

// Run judges the node until ctx ends.
func (m *Monitor) Run(ctx context.Context, n gather.Node) {
	for pause := minPause; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		m.sample(time.Now())
		if f, err := gather.Facts(ctx, n, gather.Routine); err == nil && ctx.Err() == nil {
			list := m.Judge(f)
			m.record(list, f.Partial || f.Status.Leader.ID == nil)
			m.Share(problems.Warnings(f, list))
			pause = min(minPause+pausePerItem*time.Duration(len(f.Members)+len(f.Schedules)+10*len(f.Waiting)), maxPause)
		}
	}
}

// Last returns the list of the last round. The caller must not modify it.
func (m *Monitor) Last() *api.Problems { return cmp.Or(m.last.Load(), &api.Problems{}) }

// Headline returns "; " and the worst problem of the last round, or "" if there were only notes.
func (m *Monitor) Headline() string {
	if list := m.Last().Problems; len(list) > 0 && list[0].Severity != api.Note {
		return "; " + strings.Join(strings.Fields(list[0].What), " ") // systemd reads lines
	}
	return ""
}

// Judge is like [problems.Judge], but adds the facts of the machine, and gives each problem its start.
func (m *Monitor) Judge(f *problems.Facts) *api.Problems {
	f.Machine = m.machine()
	list, known := problems.Judge(f), index(m.Last().All())
	for _, some := range [][]api.Problem{list.Problems, list.Consequences} {
		for i, p := range some {
			if p.Machine == "" {
				some[i].Since = cmp.Or(known[key(p)].Since, p.Since, new(f.Now.UTC()))
			}
		}
	}
	return list
}

// record logs what has begun and ended since the last round. A problem of the cluster must show in
// two rounds, which an election or a restart does not. One of a job does not end while jobs are unknown.
func (m *Monitor) record(list *api.Problems, jobsUnknown bool) {
	before, now, logged := index(m.Last().Problems), index(list.All()), index(m.logged)
	m.last.Store(list)
	// A member stays down for a while after the cause has gone. That is still the same incident.
	covered := map[[2]string]bool{}
	var begun, ended []api.Problem
	m.logged = slices.DeleteFunc(m.logged, func(p api.Problem) bool {
		scope := problems.KindOf(p.Code).Scope
		lasts := now[key(p)].Code != "" || scope == problems.Job && jobsUnknown || scope == problems.Cluster && before[key(p)].Code != ""
		lasts = lasts || scope == problems.Cluster && isHidden(p, now)
		if down := [2]string{"member-down", p.Subject}; now[down].Code != "" && slices.Contains([]string{"member-cut", "member-dead", "isolated", "node-starved"}, p.Code) {
			lasts, covered[down] = true, true
		}
		if !lasts {
			ended = append(ended, p)
		}
		return !lasts
	})
	for _, p := range list.Problems {
		scope, old := problems.KindOf(p.Code).Scope, logged[key(p)]
		settled := scope != problems.Cluster || before[key(p)].Code != ""
		if scope != problems.Advice && p.Code != "jobs-unchecked" && settled && !covered[key(p)] && (old.Code == "" || old.Severity == api.Note && p.Severity != api.Note) {
			begun = append(begun, p)
			m.logged = append(slices.DeleteFunc(m.logged, func(o api.Problem) bool { return key(o) == key(p) }), p)
		}
	}
	for _, p := range problems.Fold(ended) {
		m.Log(false, "resolved "+p.Code+`: the problem "`+p.What+`" has ended`)
	}
	for _, p := range problems.Fold(begun) {
		m.Log(p.Severity != api.Note, "problem "+p.Code+": "+problems.Sentences(p.Text())+". To do: "+p.Remedy[0])
	}
}

// isHidden reports whether a problem of the cluster may be missing from a list only because matters
// got worse: this node has lost the cluster, or the cluster has lost the problem's subject.
func isHidden(p api.Problem, list map[[2]string]api.Problem) bool {
	for _, worse := range list {
		switch worse.Code {
		case "isolated":
			return true
		case "no-quorum":
			if p.Code != "isolated" && p.Code != "not-in" {
				return true
			}
		case "member-dead", "member-unreachable":
			if slices.Contains(strings.Split(p.Subject, "/"), worse.Subject) {
				return true
			}
		}
	}
	return false
}

func key(p api.Problem) [2]string { return [2]string{p.Code, p.Subject} }

func index(list []api.Problem) map[[2]string]api.Problem {
	byKey := map[[2]string]api.Problem{}
	for _, p := range list {
		byKey[key(p)] = p
	}
	return byKey
}

// Metrics counts the problems of the last round.
func (m *Monitor) Metrics() []metric.Family {
	var codes []string
	for _, k := range problems.Kinds {
		codes = append(codes, k.Code)
	}
	count := map[string]int{}
	for _, p := range m.Last().Problems {
		count[p.Code]++
		count[string(p.Severity)]++
	}
	return []metric.Family{
		metric.By("hb_problems", "Problems that this node knows, by their codes in hb-problems(7).", "gauge", "code", codes, count),
		metric.By("hb_problems_by_severity", "Problems that this node knows.", "gauge", "severity", []string{"critical", "warning", "note"}, count),
	}
}
