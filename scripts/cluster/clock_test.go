package cluster

import (
	"path/filepath"
	"slices"
	"time"

	"hb/scripts/fakeclock"
)

// clockSet sets one member's clock a day ahead, then a day back, and has it right
// again; each time another is stopped for 3 s. Nobody may be called dead for either.
func clockSet(f *faulty) {
	n, stopped := f.member(), f.c.leader(f.c.nodes[0])
	file := filepath.Join(f.t.TempDir(), "clock-offset")
	program := fakeclock.Build(f.t, file)
	f.sick(n) // it is stopped first, which its host tells the others
	f.c.halt(n)
	n.Program = program
	f.c.start(n)
	f.c.must(n, "wait", "ready", "members=5", "--timeout", "60s")
	before := f.deaths(n)
	for _, by := range []time.Duration{24 * time.Hour, -24 * time.Hour, 0} {
		fakeclock.SetOffset(f.t, file, by)
		f.wait(8 * time.Second) // the node looks at the wall clock every few seconds
		f.stopped(3*time.Second, stopped)
		f.settled()
		f.figures = "" // once, at the end, is enough
		told := time.Now().Add(by)
		if !slices.ContainsFunc(f.c.story(n), func(r record) bool { return r.Time.Sub(told).Abs() < time.Hour }) {
			f.t.Errorf("set by %v, %s dates nothing by that: %v", by, n.Name, f.c.story(n))
		}
	}
	if now := f.deaths(n); now != before {
		f.t.Errorf("%s was called dead %d times", n.Name, now-before)
	}
}

// deaths counts how often the others called a member dead.
func (f *faulty) deaths(of *node) (times int) {
	for _, n := range f.c.nodes {
		if n == of {
			continue
		}
		for _, r := range f.c.story(n) {
			if r.Subject == of.Name && (r.Kind == "member-dead" || r.Kind == "agreed-down" && r.Detail == "crash") {
				times++
			}
		}
	}
	return times
}
