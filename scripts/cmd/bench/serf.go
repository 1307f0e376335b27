package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// serfFigure is what serf came to in a part of the crowd's table: in words, and how long
// that took, if it is a time.
type serfFigure struct {
	text string
	took time.Duration
}

// agents are serf's, one on each host; what they see is read from their logs.
type agents struct {
	program string
	nodes   []*instance
	views   []*serfView
}

// serfView is what one agent has logged of the others.
type serfView struct {
	log      string
	read     int64
	alive    map[string]bool
	failures map[string]int
}

var serfEvent = regexp.MustCompile(`EventMember(Join|Failed|Leave): (\S+)`)

// serfCrowd measures as many agents as there will be members. What cannot be had is
// written in the place of the figure.
func (b *bench) serfCrowd(ctx context.Context, hosts []*host) map[string]serfFigure {
	found := map[string]serfFigure{}
	dir := filepath.Join(b.dir, "serf")
	a := &agents{program: b.serf}
	defer os.RemoveAll(dir)
	defer func() {
		for _, i := range a.nodes {
			i.kill()
		}
	}()
	note := func(part string, f serfFigure, err error) bool {
		if err != nil {
			f = serfFigure{text: "none: " + strings.SplitN(err.Error(), "\n", 2)[0]}
		}
		fmt.Fprintf(os.Stderr, "bench: serf, %s: %s\n", part, f.text)
		found[part] = f
		return err == nil
	}
	took, err := a.start(ctx, dir, hosts)
	if !note("start", serfFigure{short(took), took}, err) {
		return found
	}
	var worked time.Duration
	for _, i := range a.nodes {
		cpu, _ := usage(i.process.Process.Pid)
		worked += cpu
	}
	note("joiner", serfFigure{text: short(worked / time.Duration(len(a.nodes)))}, nil)
	for _, p := range []struct {
		name    string
		measure func(context.Context, func(string, serfFigure, error) bool) bool
	}{{"idle", a.rest}, {"command", a.query}, {"killed", a.loseOne}, {"silent", a.silenceOne}, {"tenth", a.loseMany}, {"split", a.split}} {
		if !b.parts.MatchString(p.name) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, partLimit)
		whole := p.measure(limited, note)
		cancel()
		if !whole {
			break
		}
	}
	return found
}

// start starts the first agent, and once that listens all others at once, which have it as
// a seed; it gives how long these took to see all.
func (a *agents) start(ctx context.Context, dir string, hosts []*host) (time.Duration, error) {
	var from time.Time
	for k, h := range hosts {
		name := fmt.Sprintf("n%d", k+1)
		i := &instance{name: name, dir: filepath.Join(dir, name), host: h}
		i.client = i.newClient()
		i.instead = []string{a.program, "agent", "-node=" + name, "-bind=" + h.addr + ":7946", "-rpc-addr=127.0.0.1:7373",
			"-profile=lan", "-log-level=info", "-event-handler=query:uname=uname -r"}
		if k > 0 {
			i.instead = append(i.instead, "-retry-join="+hosts[0].addr+":7946", "-retry-interval=1s")
		}
		if err := os.MkdirAll(i.dir, 0o700); err != nil {
			return 0, err
		}
		v := &serfView{log: filepath.Join(i.dir, "log"), alive: map[string]bool{}, failures: map[string]int{}}
		a.nodes, a.views = append(a.nodes, i), append(a.views, v)
		if err := i.start(); err != nil {
			return 0, err
		}
		if k == 0 {
			if err := await(ctx, 5*time.Millisecond, "the first agent", func() bool { v.look(); return v.alive[name] }); err != nil {
				return 0, err
			}
			from = time.Now()
		}
	}
	err := a.whole(ctx)
	return time.Since(from), err
}

// look reads what the agent has logged since.
func (v *serfView) look() {
	f, err := os.Open(v.log)
	if err != nil {
		return
	}
	defer f.Close()
	f.Seek(v.read, io.SeekStart)
	text, _ := io.ReadAll(f)
	whole := strings.LastIndexByte(string(text), '\n') + 1
	v.read += int64(whole)
	for _, e := range serfEvent.FindAllStringSubmatch(string(text[:whole]), -1) {
		v.alive[e[2]] = e[1] == "Join"
		if e[1] == "Failed" {
			v.failures[e[2]]++
		}
	}
}

// await waits until something holds of the view of each agent that runs.
func (a *agents) await(ctx context.Context, what string, holds func(*serfView) bool) error {
	left := a.views
	return await(ctx, 20*time.Millisecond, "serf to "+what, func() bool {
		var still []*serfView
		for _, v := range left {
			if v.look(); !holds(v) {
				still = append(still, v)
			}
		}
		left = still
		return len(left) == 0
	})
}

// whole waits until each agent sees all.
func (a *agents) whole(ctx context.Context) error {
	return a.await(ctx, "see all", func(v *serfView) bool { return v.count() == len(a.nodes) })
}

func (v *serfView) count() (alive int) {
	for _, is := range v.alive {
		if is {
			alive++
		}
	}
	return alive
}

func (a *agents) rest(ctx context.Context, note func(string, serfFigure, error) bool) bool {
	r, err := resting(ctx, a.nodes)
	return note("idle", serfFigure{text: fmt.Sprintf("%.1f %%", r.share)}, err) &&
		note("memory", serfFigure{text: fmt.Sprintf("%.1f MiB", r.largest)}, nil) &&
		note("packets", serfFigure{text: fmt.Sprintf("%.1f/s", r.packets)}, nil)
}

// query has all agents run the command that members of hb run. The clock stops at the
// last answer: serf query itself always waits for its timeout.
func (a *agents) query(ctx context.Context, note func(string, serfFigure, error) bool) bool {
	from := time.Now()
	run := a.nodes[0].command(a.program, "query", "-rpc-addr=127.0.0.1:7373", "uname")
	out := serfAnswers{now: time.Now}
	run.Stdout = &out
	err := a.nodes[0].run(run.Start)
	if err == nil {
		over := context.AfterFunc(ctx, func() { run.Process.Kill() })
		defer over()
		err = run.Wait()
	}
	if err == nil && out.count == 0 {
		err = errors.New("no agent answered")
	}
	took := out.last.Sub(from)
	note("command", serfFigure{fmt.Sprintf("query %s, %d answered", short(took), out.count), took}, err)
	return true
}

// serfAnswers is a writer that counts the answers that serf query prints, and times the last.
type serfAnswers struct {
	now   func() time.Time
	text  strings.Builder
	count int
	last  time.Time
}

func (s *serfAnswers) Write(p []byte) (int, error) {
	s.text.Write(p)
	if n := strings.Count(s.text.String(), "Response from"); n > s.count {
		s.count, s.last = n, s.now()
	}
	return len(p), nil
}

func (a *agents) loseOne(ctx context.Context, note func(string, serfFigure, error) bool) bool {
	took, _, err := a.lose(ctx, pick(1, a.nodes[1:]), killed)
	return note("killed", serfFigure{short(took), took}, err)
}

func (a *agents) silenceOne(ctx context.Context, note func(string, serfFigure, error) bool) bool {
	took, _, err := a.lose(ctx, pick(1, a.nodes[1:]), silenced)
	return note("silent", serfFigure{short(took), took}, err)
}

func (a *agents) loseMany(ctx context.Context, note func(string, serfFigure, error) bool) bool {
	took, wrong, err := a.lose(ctx, pick(max(1, len(a.nodes)/10), a.nodes[1:]), killed)
	return note("tenth", serfFigure{fmt.Sprintf("%d, after %s", wrong, short(took)), took}, err)
}

// lose makes agents fail, waits until all others call them failed, and starts them again. It
// also counts those that were called so and live.
func (a *agents) lose(ctx context.Context, victims []*instance, fail failure) (took time.Duration, wrong int, err error) {
	gone := map[string]bool{}
	from := time.Now()
	for _, i := range victims {
		gone[i.name] = true
		if err := fail(i); err != nil {
			return 0, 0, err
		}
		i.kill()
	}
	survivors := map[*serfView]bool{}
	for k, i := range a.nodes {
		if v := a.views[k]; !gone[i.name] {
			survivors[v] = true
			clear(v.failures)
		}
	}
	err = a.await(ctx, "call them failed", func(v *serfView) bool {
		for name := range gone {
			if survivors[v] && v.failures[name] == 0 {
				return false
			}
		}
		return true
	})
	took = time.Since(from)
	mistaken := map[string]bool{}
	for v := range survivors {
		for name := range v.failures {
			if !gone[name] {
				mistaken[name] = true
			}
		}
	}
	for k, i := range a.nodes {
		if gone[i.name] {
			clear(a.views[k].alive)
			err = errors.Join(err, i.host.mute(false), i.start())
		}
	}
	return took, len(mistaken), errors.Join(err, a.whole(ctx))
}

// split is what crowd.split does to members of hb.
func (a *agents) split(ctx context.Context, note func(string, serfFigure, error) bool) bool {
	err := unplug(true)
	if err == nil {
		err = sleep(ctx, briefly(len(a.nodes), apart))
	}
	err = errors.Join(err, unplug(false))
	from := time.Now()
	if err == nil {
		err = a.whole(ctx)
	}
	took := time.Since(from)
	return note("split", serfFigure{short(took), took}, err)
}
