package cluster

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/consensus/ledger"
	"hb/core/consensus/recovery"
	"hb/core/sim/combine"
	"hb/core/wire"
)

var (
	inputRounds = flag.Int("inputs", 4, "how many rounds of requests TestNoInputStopsANode makes")
	inputSeed   = flag.Uint64("inputs-seed", 1, "from which it draws them")
)

// requestsPerRound is how many requests come between two events in the life of the cluster.
const requestsPerRound = 120

// inputs sends real nodes tasks and schedules that combine all options.
type inputs struct {
	*cluster
	g                 *combine.Generator
	config            string
	blobs             map[string]*wire.Blob // by content, until the next restore
	accepted, refused int
	compared          int
}

// After each round the log is compacted, nodes restart, a member comes and goes, or the cluster is
// restored from a backup. No node may die, and all members must have the same state.
func TestNoInputStopsANode(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	in := newInputs(t)
	in.compare()
	events := []func(){in.compact, in.restartSome, in.joinAndForget, in.restore}
	for round := range *inputRounds {
		for range requestsPerRound {
			in.request()
		}
		in.compare()
		events[round%len(events)]()
		in.compare()
	}
	in.endAll()
	in.compare()
	if in.accepted < in.refused {
		t.Errorf("only %d requests were accepted, and %d refused: the test draws too much that is invalid", in.accepted, in.refused)
	}
	t.Logf("%d requests were accepted and %d refused; no node died, and all had the same state %d times", in.accepted, in.refused, in.compared)
}

func newInputs(t *testing.T) *inputs {
	in := &inputs{cluster: loopback(t, 3), config: filepath.Join(t.TempDir(), "hb.toml"), blobs: map[string]*wire.Blob{}}
	config := "[node]\nhas = {gpu = 2}\n\n[tasks.named]\ncommand = [\"true\"]\nargs = true\n"
	if err := os.WriteFile(in.config, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	for i, n := range in.nodes {
		n.Args = append(n.Args, "--config", in.config, "--tag", "role="+[]string{"web", "web", "db"}[i])
	}
	in.startAll()
	in.settle()
	in.g = &combine.Generator{Rand: rand.New(rand.NewPCG(*inputSeed, 0)), Options: 15, Extremes: 8, Large: 5}
	in.g.Scene = combine.Scene{
		Commands: [][]string{{"true"}, {"echo", "{}"}, {"false"}, {"sh", "-c", "sleep 0.2"}, {"/no/such/program"}},
		Hooks:    []string{"true", "named", "cat >/dev/null"},
		Defined:  "named",
		Where:    []string{"role=db", "role!=db"},
		Need:     "gpu",
		Users:    []string{"root"},
		Files:    in.files,
		Input:    in.input,
		Items:    in.items,
		CopyTo:   t.TempDir(),

		Environment: in.environment,
	}
	return in
}

// running returns the nodes that were started, and fails the test if one of them has ended.
func (in *inputs) running() []*node {
	in.t.Helper()
	nodes := slices.DeleteFunc(slices.Clone(in.nodes), func(n *node) bool { return n.Cmd == nil })
	for _, n := range nodes {
		select {
		case <-n.Ended():
			in.t.Fatalf("%s has died:\n%s", n.Name, n.Log)
		default:
		}
	}
	return nodes
}

// settle waits until the three first nodes vote.
func (in *inputs) settle() {
	in.t.Helper()
	for _, n := range in.running() {
		in.must(n, "wait", "ready", "members=3", "voters=3", "leader", "--timeout", "120s")
	}
}

// call calls f with the client of a random node, and counts how that ended.
func (in *inputs) call(f func(context.Context, *client.Client) error) {
	in.t.Helper()
	c := client.New(combine.OneOf(in.g, in.running()...).Socket)
	defer c.Close()
	ctx, cancel := context.WithTimeout(in.t.Context(), time.Minute)
	defer cancel()
	err := f(ctx, c)
	var fault *core.Fault
	switch {
	case err == nil:
		in.accepted++
	case errors.As(err, &fault) && fault.Code != core.CodeInternal && ctx.Err() == nil:
		in.refused++
	default:
		in.running()
		in.t.Fatalf("a request was neither carried out nor refused: %v", err)
	}
}

// upload returns the blob that a job gets for its files, input or lines.
func (in *inputs) upload(what string, job client.Job, blob func(*api.Spec) *api.Blob) *wire.Blob {
	in.t.Helper()
	if in.blobs[what] != nil {
		return in.blobs[what]
	}
	c := client.New(in.running()[0].Socket)
	defer c.Close()
	job.Argv = []string{"true"}
	if err := c.Upload(in.t.Context(), &job); err != nil {
		in.t.Fatalf("uploading %s: %v", what, err)
	}
	id, err := hex.DecodeString(blob(&job.Spec).ID)
	if err != nil {
		in.t.Fatal(err)
	}
	in.blobs[what] = &wire.Blob{Id: id, Size: uint64(blob(&job.Spec).Size)}
	return in.blobs[what]
}

func (in *inputs) files() *wire.Blob {
	return in.upload("files", client.Job{Send: []client.File{{Path: in.config}}}, func(s *api.Spec) *api.Blob { return s.Files })
}

func (in *inputs) input() *wire.Blob {
	return in.upload("input", client.Job{Stdin: bytes.NewReader(make([]byte, 100<<10))}, func(s *api.Spec) *api.Blob { return s.Input })
}

func (in *inputs) environment() *wire.Blob {
	return in.upload("environment", client.Job{Environment: []string{"A=b", "C=\xff\n"}}, func(s *api.Spec) *api.Blob { return s.Environment })
}

// items returns a list whose last line is as long as a line may be.
func (in *inputs) items(count uint32) *wire.Blob {
	lines := slices.Repeat([][]byte{[]byte("line")}, int(count))
	lines[count-1] = bytes.Repeat([]byte("x"), 120_000)
	return in.upload(fmt.Sprint(count, " lines"), client.Job{Lines: lines}, func(s *api.Spec) *api.Blob { return s.Items })
}

// request makes one request.
func (in *inputs) request() {
	g := in.g
	g.Now = time.Now().UnixNano()
	task, schedule := g.RecentTask().String(), g.ScheduleName()
	in.call(func(ctx context.Context, c *client.Client) (err error) {
		switch n := g.Rand.IntN(100); {
		case n < 50:
			return in.submit(ctx, c)
		case n < 60:
			_, err = c.AddSchedule(ctx, apiSchedule(g.Schedule()))
		case n < 63:
			var batch api.ScheduleBatch
			for i := range 3 {
				batch.Set = append(batch.Set, apiSchedule(g.BulkySchedule(fmt.Sprintf("bulky%d%d", g.Rand.IntN(10), i), g.Chance(10))))
			}
			_, err = c.ApplySchedules(ctx, batch)
		case n < 70:
			_, err = c.RunSchedule(ctx, schedule)
		case n < 73:
			err = c.ChangeSchedule(ctx, schedule, combine.OneOf(g, "pause", "resume", "resume", "remove"))
		case n < 79:
			_, err = c.Cancel(ctx, task)
		case n < 83:
			_, err = c.Retry(ctx, task, g.Chance(50))
		case n < 85:
			_, err = c.DeleteTask(ctx, task)
		case n < 88:
			_, err = c.Output(ctx, task, false, func(*api.Output) error { return nil })
		case n < 90:
			_, err = c.Problems(ctx, false)
		case n < 93:
			err = c.Set(ctx, combine.ValueKey, []byte{byte(g.Rand.Uint32())})
		case n < 95:
			err = c.Drain(ctx, combine.OneOf(g, in.running()...).Name, false, -1)
		default:
			err = c.Resume(ctx, combine.OneOf(g, in.running()...).Name)
		}
		return err
	})
}

func (in *inputs) submit(ctx context.Context, c *client.Client) (err error) {
	drawn := in.g.Spec()
	spec, id := apiSpec(drawn), in.g.RandomID()
	if in.g.Chance(10) {
		id = in.g.CountedID()
	}
	text := id.String()
	spec.Task = &text
	if turns := drawn.Turns; turns != nil {
		_, err = c.SubmitTurns(ctx, api.Turns{Spec: spec, Check: turns.Check, Named: turns.Named})
	} else {
		_, err = c.SubmitSpec(ctx, spec)
	}
	if err == nil {
		in.g.Tasks = append(in.g.Tasks, id)
	}
	return err
}

// state returns the ledger of a node, as a backup of it reads.
func (in *inputs) state(n *node) *ledger.State {
	in.t.Helper()
	c := client.New(n.Socket)
	defer c.Close()
	data, err := c.Snapshot(in.t.Context(), true)
	if err != nil {
		in.running()
		in.t.Fatalf("%s saves no snapshot: %v", n.Name, err)
	}
	s, err := recovery.Read(n.Name, bytes.NewReader(data))
	if err != nil {
		in.t.Fatalf("the snapshot of %s cannot be read: %v", n.Name, err)
	}
	if err := ledger.Check(s.Ledger); err != nil {
		in.t.Fatalf("the snapshot of %s: %v", n.Name, err)
	}
	return s.Ledger
}

// compare checks that each node has the same state as the first, at an index that both were seen at.
func (in *inputs) compare() {
	in.t.Helper()
	nodes := in.running()
	for _, n := range nodes[1:] {
		in.eventually(n.Name+" is seen at the index of "+nodes[0].Name, 3*time.Minute, func() bool {
			first, other := in.state(nodes[0]), in.state(n)
			if first.Applied() != other.Applied() {
				return false
			}
			if !bytes.Equal(first.Encode(), other.Encode()) {
				in.t.Fatalf("%s and %s differ at index %d", nodes[0].Name, n.Name, first.Applied())
			}
			in.g.Members = nil
			for _, m := range first.Directory().Members() {
				in.g.Members = append(in.g.Members, m.Row)
			}
			return true
		})
	}
	in.compared++
}

// compact writes so much that each node replaces its log by a snapshot.
func (in *inputs) compact() {
	note, now := make([]byte, 60_000), in.state(in.nodes[0]).Applied()
	c := client.New(in.running()[0].Socket)
	defer c.Close()
	in.eventually("all logs are compacted", 3*time.Minute, func() bool {
		for range 100 {
			if _, err := c.Append(in.t.Context(), note); err != nil {
				in.t.Logf("a note was not appended: %v", err)
			}
		}
		return !slices.ContainsFunc(in.running(), func(n *node) bool { return !in.hasDropped(n, now) })
	})
}

// hasDropped reports whether the log of a node no longer has an entry.
func (in *inputs) hasDropped(n *node, index uint64) bool {
	c := client.New(n.Socket)
	defer c.Close()
	found := errors.New("the entry is there")
	err := c.Log(in.t.Context(), index, false, func(*api.Entry) error { return found })
	return err != nil && strings.Contains(err.Error(), "has deleted entries")
}

// restartSome kills one, two or all nodes, and starts them again.
func (in *inputs) restartSome() {
	nodes := in.running()
	in.g.Rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	nodes = nodes[:1+in.g.Rand.IntN(len(nodes))]
	for _, n := range nodes {
		in.kill(n)
	}
	for _, n := range nodes {
		in.start(n)
	}
	in.settle()
}

// joinAndForget has a fourth member get the state and some tasks, and then removes it by force.
func (in *inputs) joinAndForget() {
	first := in.nodes[0]
	host, _, _ := strings.Cut(first.Addr, ":")
	name := fmt.Sprint("n", len(in.nodes)+1)
	n := in.add(name, fmt.Sprintf("%s:%d", host, 7200+len(in.nodes)), "--seed", first.Addr, "--config", in.config, "--tag", "role=db")
	in.start(n)
	in.must(n, "wait", "ready", "members=4", "--timeout", "120s")
	for range requestsPerRound / 4 {
		in.request()
	}
	in.compare()
	in.kill(n)
	in.must(first, "forget", "--force", "--yes", name, "--timeout", "120s")
	in.settle()
}

// restore replaces the cluster by one from a backup, which the other nodes join.
func (in *inputs) restore() {
	first, backup := in.nodes[0], filepath.Join(in.t.TempDir(), "backup")
	in.must(first, "snapshot", "save", backup, "--timeout", "120s")
	nodes := in.running()
	for _, n := range nodes {
		in.kill(n)
	}
	for _, n := range nodes {
		args := []string{"recover", "--rejoin", "--yes", "--data", n.Data()}
		if n == first {
			args = []string{"snapshot", "restore", "--yes", "--data", n.Data(), backup}
		}
		if r := in.offline(args...); r.code != 0 {
			in.t.Fatalf("hb %s: exit %d\n%s%s", strings.Join(args, " "), r.code, r.out, r.err)
		}
		in.start(n)
	}
	clear(in.blobs)
	in.settle()
}

// endAll removes the schedules and cancels all tasks, which must then end.
func (in *inputs) endAll() {
	first := in.nodes[0]
	c := client.New(first.Socket)
	defer c.Close()
	in.eventually("no task is open", 3*time.Minute, func() bool {
		state := in.state(first)
		for _, sc := range state.Schedules() {
			in.must(first, "schedule", "remove", sc.Name)
		}
		for _, t := range state.OpenTasks() {
			_, err := c.Cancel(in.t.Context(), ledger.Name(t))
			if err != nil && !errors.Is(err, core.CodeError(core.CodeNo)) { // it may have ended meanwhile
				in.t.Logf("cancelling %s: %v", ledger.Name(t), err)
			}
		}
		return state.Open() == 0 && len(state.Schedules()) == 0
	})
}
