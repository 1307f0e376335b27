// Command bench prints the figures that a cluster of real nodes on this machine
// reaches, beside what was aimed at and beside what the machine itself does (its
// fdatasync, a round trip on loopback): a figure without its machine says
// little. It builds hb, starts real nodes in a temporary directory, asks them
// over their sockets as any client would, and leaves nothing behind.
//
// A missed goal is printed, and is no failure (--strict makes it one), because
// this is run on machines of all kinds; a figure that cannot be taken is one.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"golang.org/x/sys/unix"
)

// bench is one run.
type bench struct {
	dir, hb  string // temporary directory; the program that is measured
	kills    int
	crashes  int
	failures int           // of each cluster, for recovery
	trials   int           // of each scene, for busy
	length   time.Duration // of each load
	peers    string        // the program of scripts/peers; empty: no peers
	older    []string      // other versions of hb, to measure by turns with it
	ended    int           // tasks, for retention and page
	size     int           // of the crowd
	sized    bool          // somebody has chosen that
	parts    *regexp.Regexp
	serf     string // the program, to measure beside the crowd; empty: none
	plot     string // the file for the chart of balance; empty: none
	machine  machine
}

// beside returns the first of the other versions of hb, or "" if there is none.
func (b *bench) beside() string {
	if len(b.older) == 0 {
		return ""
	}
	return b.older[0]
}

// row is one figure: what was measured, and whether that is within the goal.
type row struct {
	name, measured, goal string
	met                  bool
}

// verdict is "-" for a figure that has no goal.
func (r row) verdict() string {
	switch {
	case r.goal == "":
		return "-"
	case r.met:
		return "yes"
	}
	return "NO"
}

// figure takes one or several rows that need the same cluster.
type figure struct {
	name    string
	measure func(*bench, context.Context) ([]row, error)
	long    bool // only when it is asked for
}

// limit is how long a figure may take.
func (f figure) limit() time.Duration {
	if f.long {
		return 40 * time.Minute
	}
	return 5 * time.Minute
}

func figures() []figure {
	return []figure{
		{name: "leader", measure: (*bench).nextLeader},
		{name: "recovery", measure: (*bench).recovery, long: true},
		{name: "busy", measure: (*bench).busy, long: true},
		{name: "commits", measure: (*bench).commits},
		{name: "replicas", measure: (*bench).replicas},
		{name: "growth", measure: (*bench).growth, long: true},
		{name: "locks", measure: (*bench).locks, long: true},
		{name: "balance", measure: (*bench).balance, long: true},
		{name: "batch", measure: (*bench).batch, long: true},
		{name: "files", measure: (*bench).files},
		{name: "exec", measure: (*bench).execOnBusy, long: true},
		{name: "deploy", measure: (*bench).deploy, long: true},
		{name: "transfer", measure: (*bench).transfer, long: true},
		{name: "far", measure: (*bench).farLink, long: true},
		{name: "thin", measure: (*bench).thinLink, long: true},
		{name: "uneven", measure: (*bench).unevenLink, long: true},
		{name: "sizes", measure: (*bench).unequalFiles, long: true},
		{name: "lines", measure: (*bench).listToWorker, long: true},
		{name: "network", measure: (*bench).listsOnANetwork, long: true},
		{name: "spares", measure: (*bench).sharedFiles, long: true},
		{name: "pipeline", measure: (*bench).pipeline, long: true},
		{name: "retention", measure: (*bench).retention, long: true},
		{name: "page", measure: (*bench).page, long: true},
		{name: "crowd", measure: (*bench).crowded, long: true},
		{name: "workers", measure: (*bench).workers, long: true},
		{name: "prediction", measure: (*bench).predictions, long: true},
	}
}

// names lists the figures there are.
func names() string {
	var all []string
	for _, f := range figures() {
		all = append(all, f.name)
	}
	return strings.Join(all, ", ")
}

func main() {
	b := &bench{}
	flag.StringVar(&b.hb, "hb", "", "measure this program instead of building one")
	flag.IntVar(&b.kills, "kills", 10, "how often to kill the leader")
	flag.IntVar(&b.failures, "failures", 50, "for the figure recovery, how many machines fail in each cluster")
	flag.IntVar(&b.trials, "trials", 30, "for the figure busy, how often each scene is played")
	flag.IntVar(&b.crashes, "crashes", 60, "for a prediction, how many nodes to kill at least, and how many fall silent")
	flag.DurationVar(&b.length, "length", 3*time.Second, "how long to keep up each load, three times")
	flag.StringVar(&b.peers, "peers", os.Getenv("PEERS"), "put etcd and hashicorp/raft, as this `PROGRAM` (scripts/peers) has them, under the same load by turns (default: $PEERS)")
	flag.Func("beside", "also measure this `PROGRAM`, another version of hb; the figure commits takes several, the others the first", func(program string) error {
		b.older = append(b.older, program)
		return nil
	})
	only := flag.String("only", ".", "take only the figures ("+names()+") that match this `REGEXP`; long ones only if it names them")
	where := flag.String("dir", "", "keep the nodes' data under `DIR`, whose disk is measured (default: the temporary directory)")
	strict := flag.Bool("strict", false, "exit 1 when a goal is missed")
	flag.IntVar(&b.ended, "ended", 100_000, "for the figures retention and page, how many tasks have ended")
	flag.StringVar(&b.serf, "serf", os.Getenv("SERF"), "put as many agents of serf, this `PROGRAM`, beside the crowd (default: $SERF)")
	part := flag.String("part", ".", "take only the parts ("+partNames()+") of the crowd's table, the workloads of balance, or the scenes of busy, thin, uneven, sizes, network, spares and pipeline, that match this `REGEXP`")
	flag.StringVar(&b.plot, "plot", "", "draw the figure balance into this SVG `FILE`")
	flag.Usage = tellUsage
	flag.Parse()
	pattern, err := regexp.Compile(*only)
	if err == nil {
		b.parts, err = regexp.Compile(*part)
	}
	if b.size = 20; err == nil && flag.NArg() > 0 {
		b.size, err = strconv.Atoi(flag.Arg(0))
		b.sized = true
	}
	if err != nil || flag.NArg() > 1 || b.size < 3 || b.size < 5 && *only != "growth" || b.size > 500 {
		flag.Usage()
		os.Exit(64)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(syscall.SIGTERM), 0, 0, 0) // whoever ends scripts/bench ends this, too
	met, err := b.run(ctx, *where, pattern)
	stop()
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(70)
	case *strict && !met:
		os.Exit(1)
	}
}

func tellUsage() {
	fmt.Fprintln(flag.CommandLine.Output(), "Usage: bench [FLAGS] [N], where N, from 5 (for growth 3) to 500, is how many members the figures crowd (default 20), growth (3, 30, then 100) and prediction (5, then 20) have")
	flag.PrintDefaults()
}

// run takes the figures one after another, so that none disturbs another.
func (b *bench) run(ctx context.Context, where string, only *regexp.Regexp) (met bool, err error) {
	if b.dir, err = os.MkdirTemp(where, "hb-bench-"); err != nil {
		return false, err
	}
	defer os.RemoveAll(b.dir)
	if b.hb == "" {
		if b.hb, err = b.build(ctx, "hb", "hb"); err != nil {
			return false, err
		}
	}
	if b.machine, err = measureMachine(b.dir); err != nil {
		return false, err
	}
	fmt.Println(b.machine)
	out := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer out.Flush()
	fmt.Fprintln(out, "FIGURE\tMEASURED\tGOAL\tMET")
	met = true
	for _, f := range figures() {
		if !only.MatchString(f.name) || f.long && only.MatchString("") {
			continue
		}
		fmt.Fprintf(os.Stderr, "bench: %s …\n", f.name)
		limited, cancel := context.WithTimeout(ctx, f.limit())
		rows, err := f.measure(b, limited)
		cancel()
		for _, r := range rows {
			fmt.Fprintf(out, "%s\t%s\t%s\t%s\n", r.name, r.measured, r.goal, r.verdict())
			met = met && r.met
		}
		if err != nil {
			out.Flush()
			return false, fmt.Errorf("%s: %w", f.name, err)
		}
	}
	return met, nil
}

// build makes a program that is measured.
func (b *bench) build(ctx context.Context, name, pkg string) (string, error) {
	program := filepath.Join(b.dir, name)
	build := exec.CommandContext(ctx, "go", "build", "-o", program, pkg)
	build.Stderr = os.Stderr
	if err := build.Run(); err != nil {
		return "", fmt.Errorf("go build %s: %w", pkg, err)
	}
	return program, nil
}
