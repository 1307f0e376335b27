package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// profile watches for some seconds what the members do with the processors, so that a figure
// that misses its goal says what stands in the way. Longer would make the figure worse.
type profile struct {
	file string
	stop context.CancelFunc
	done chan error
}

// works are what a member may be at, by a function that is on its stack then. The first that
// is counts.
var works = []struct{ name, function string }{
	{"TLS handshakes", "crypto/tls.(*Conn).HandshakeContext"},
	{"garbage", "runtime.gcBgMarkWorker"},
	{"garbage", "runtime.gcAssistAlloc"},
	{"datagrams sent", "hb/netutil/datagram.(*UDP).Write"},
	{"datagrams read", "hb/netutil/datagram.(*UDP).Read"},
	{"streams", "hb/netutil/stream."},
	{"what the log means", "hb/core/consensus/ledger."},
	{"the log", "hb/core/consensus/replog."},
	{"who lives", "hb/core/membership."},
	{"other steps of the node", "hb/core/node."},
	{"disk", "hb/core/consensus/store."},
	{"the rest of the daemon", "hb/core/daemon"},
	{"waking up", "runtime.sysmon"},
	{"waking up", "runtime.schedule"},
	{"starting", "runtime.main"},
}

const (
	// samples is how many are taken a second and a processor.
	samples = 99
	// watchAfter and watchFor are when a part is watched: first its processes start.
	watchAfter, watchFor = 4 * time.Second, 4 * time.Second
)

// newProfile watches the whole machine soon.
func newProfile(ctx context.Context, dir string) *profile {
	p := &profile{file: filepath.Join(dir, "profile"), done: make(chan error, 1)}
	ctx, p.stop = context.WithCancel(ctx)
	go func() {
		err := sleep(ctx, watchAfter)
		if err == nil {
			err = exec.CommandContext(ctx, "perf", "record", "-a", "-g", "-F", fmt.Sprint(samples), "-o", p.file,
				"--", "sleep", fmt.Sprint(watchFor.Seconds())).Run()
		}
		p.done <- err
	}()
	return p
}

// end says in a line what took most.
func (p *profile) end(ctx context.Context) string {
	p.stop()
	if err := <-p.done; err != nil {
		return "not known: " + err.Error()
	}
	script := exec.CommandContext(ctx, "perf", "script", "-i", p.file, "--comm", "hb", "-F", "comm,ip,sym")
	out, err := script.StdoutPipe()
	if err == nil {
		err = script.Start()
	}
	if err != nil {
		return "not known: " + err.Error()
	}
	taken := takenBy(out)
	if err := script.Wait(); err != nil && len(taken) == 0 {
		return "not known: perf script: " + err.Error()
	}
	return taken.String()
}

// shares is how many samples were taken at each work.
type shares map[string]int

// takenBy counts the samples of perf script: one begins in the first column, its functions are
// indented, and an empty line ends it.
func takenBy(r io.Reader) shares {
	all := shares{}
	var stack []string
	lines := bufio.NewReader(r)
	for {
		line, err := lines.ReadString('\n')
		switch {
		case strings.TrimSpace(line) != "":
			stack = append(stack, line)
		case len(stack) > 0:
			all[workOf(stack)]++
			stack = stack[:0]
		}
		if err != nil {
			if !errors.Is(err, io.EOF) {
				return nil
			}
			return all
		}
	}
}

func workOf(stack []string) string {
	for _, w := range works {
		if slices.ContainsFunc(stack, func(line string) bool { return strings.Contains(line, w.function) }) {
			return w.name
		}
	}
	return "others"
}

// String lists what took at least five per cent, the greatest first.
func (s shares) String() string {
	total := 0
	var names []string
	for name, n := range s {
		names, total = append(names, name), total+n
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(s[b]-s[a], strings.Compare(a, b)) })
	var text []string
	for _, name := range names {
		if percent := 100 * s[name] / total; percent >= 5 {
			text = append(text, fmt.Sprintf("%s %d %%", name, percent))
		}
	}
	return strings.Join(text, ", ")
}
