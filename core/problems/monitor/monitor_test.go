package monitor

import (
	"os"
	"strings"
	"testing"
	"time"

	"hb/core/api"
	"hb/core/metric"
	"hb/core/problems"
	"hb/core/tasks/workdir"
)

func TestAProblemIsLoggedWhenItBeginsAndEnds(t *testing.T) {
	// In a round the problem is there (x), absent (.) or unknown (?). It is logged (p), or resolved (r).
	for _, x := range []struct{ code, rounds, want string }{
		{"member-dead", "x..xxx.x...", "    p    r "},
		{"schedule-failed", "xx??x.", "p    r"},
		{"stress", "xxx..", "     "},
	} {
		got := []byte(strings.Repeat(" ", len(x.rounds)))
		var m Monitor
		for i, round := range x.rounds {
			m.Log = func(_ bool, text string) { got[i] = text[0] }
			list := &api.Problems{}
			if round == 'x' {
				list.Problems = []api.Problem{{Code: x.code, Remedy: []string{""}}}
			}
			m.record(list, round == '?')
		}
		if string(got) != x.want {
			t.Errorf("%s in %q: logged %q, want %q", x.code, x.rounds, got, x.want)
		}
	}
}

func TestAProblemKeepsItsStart(t *testing.T) {
	var m Monitor
	f := &problems.Facts{Now: time.Unix(100, 0), Status: &api.Status{}}
	m.record(m.Judge(f), false)
	f.Now = f.Now.Add(time.Hour)
	if since := m.Judge(f).Problems[0].Since; since.Unix() != 100 {
		t.Errorf("since %v", since)
	}
}

func TestSensorsIgnoreASinglePeakAndRecover(t *testing.T) {
	now, paused := time.Unix(100, 0), time.Duration(0)
	s := Sensors{Syncs: metric.NewHistogram(time.Millisecond, slowSync), Delays: func() (_, _ time.Duration) { return paused, 0 }}
	for i, x := range []struct{ bad, starved, slow bool }{
		{}, {bad: true}, {bad: true, starved: true}, {true, true, true}, {starved: true}, {starved: true}, {},
	} {
		took := map[bool]time.Duration{true: 3 * time.Second}[x.bad]
		now, paused = now.Add(minPause), paused+took
		s.Syncs.Add(took)
		s.sample(now)
		if s.state.Paused > 0.5 != x.starved || s.state.Sync > 0 != x.slow {
			t.Errorf("round %d: got %+v, want %+v", i, s.state, x)
		}
	}
}

func TestAProblemIsNotResolvedByAWorseOne(t *testing.T) {
	for _, x := range [][2]api.Problem{
		{{Code: "member-unfit", Subject: "b"}, {Code: "member-dead", Subject: "b"}},
		{{Code: "link-broken", Subject: "a/b"}, {Code: "member-unreachable", Subject: "b"}},
		{{Code: "no-commit"}, {Code: "no-quorum"}},
		{{Code: "no-quorum"}, {Code: "isolated", Subject: "a"}},
	} {
		var got []byte
		m := Monitor{Log: func(_ bool, text string) { got = append(got, text[0]) }}
		for _, p := range x {
			p.Remedy = []string{""}
			for range 4 {
				m.record(&api.Problems{Problems: []api.Problem{p}}, false)
			}
		}
		got = append(got, ' ')
		for range 2 {
			m.record(&api.Problems{}, false)
		}
		if string(got) != "pp rr" {
			t.Errorf("%s, then %s: logged %q, want both resolved only at the end", x[0].Code, x[1].Code, got)
		}
	}
}

func TestAnUnusableDirectoryForTasksIsAProblem(t *testing.T) {
	for want, create := range map[string]func(dir string) error{
		"":                     func(dir string) error { return os.Mkdir(dir, 0o700) },
		"is a link to nothing": func(dir string) error { return os.Symlink(dir+".unmounted", dir) },
		"cannot be read":       func(dir string) error { return os.Symlink(dir, dir) },
		"is no directory":      func(dir string) error { return os.WriteFile(dir, nil, 0o600) },
	} {
		data := t.TempDir()
		if err := create(workdir.Dir(data)); err != nil {
			t.Fatal(err)
		}
		f := &problems.Facts{Status: &api.Status{Cluster: api.Cluster{ID: new("1")}}, Machine: problems.Machine{Disks: workDisk(data)}}
		got := problems.Judge(f).All()
		if len(got) != min(len(want), 1) || want != "" && !strings.Contains(got[0].What, want) {
			t.Errorf("got %v, want %q", got, want)
		}
	}
}
