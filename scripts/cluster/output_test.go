package cluster

import (
	"bytes"
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"hb/netutil/nettest"
)

var (
	outputRounds = flag.Int("output", 2, "how often TestStdoutIsThatOfOneRun stops a machine")
	outputSeed   = flag.Uint64("output-seed", 1, "the `seed` of its first round, which the others count up from")
)

// outputScript prints the numbers up to $2, and pauses after $3 until the file $1/go exists. The words in $4
// change that: with "fails", the first attempt exits 1 at the pause, and with "early" or "late", the
// attempt's number is printed at the start or just before the pause.
const outputScript = `
case $4 in *early*) echo "attempt $HB_ATTEMPT" ;; esac
seq "$3"
echo "half way" >&2
case $4 in *late*) echo "attempt $HB_ATTEMPT" ;; esac
case $4/$HB_ATTEMPT in *fails*/1) exit 1 ;; esac
touch "$1/paused-$5-$HB_NODE"
until [ -e "$1/go" ]; do sleep 0.1; done
seq "$(($3 + 1))" "$2"
`

const (
	// outputDisk is the size of each member's disk, of which one attempt may keep 64 MiB.
	outputDisk = "1g"
	// largeOutput is a number of lines that takes more than that.
	largeOutput = 12_000_000
	// outputLimit is how long one command may take.
	outputLimit = 3 * time.Minute
)

// An outputCase is one command, and the way in which its output is read.
type outputCase struct {
	name           string
	lines, pauseAt int
	varies         string // "", or where the attempts differ: early or late
	retries        bool
	fails          bool
	form           string // single, array or list
	reader         string // file, pipe or slow
}

func drawOutputCase(luck *rand.Rand, name string, large bool) outputCase {
	pick := func(words ...string) string { return words[luck.IntN(len(words))] }
	k := outputCase{name: name, lines: []int{3, 80, 5000, 300_000}[luck.IntN(4)]}
	k.varies = pick("", "", "early", "late")
	k.retries = luck.IntN(2) == 0
	k.fails = k.retries && luck.IntN(2) == 0
	k.form = pick("single", "single", "array", "list")
	k.reader = pick("file", "pipe", "slow")
	if large {
		k.lines = largeOutput
		k.form = pick("single", "single", "list")
		k.reader = "slow"
	}
	k.pauseAt = luck.IntN(k.lines + 1)
	return k
}

// command returns the words that run the script.
func (k outputCase) command(dir string) []string {
	habits := k.varies
	if k.fails {
		habits += ",fails"
	}
	return []string{"sh", "-c", outputScript, "sh", dir, strconv.Itoa(k.lines), strconv.Itoa(k.pauseAt), habits, k.name}
}

// runArgs returns the arguments of hb run.
func (k outputCase) runArgs(dir string) []string {
	args := []string{"run", "--name", k.name}
	if k.retries {
		args = append(args, "--retries", "2", "--retry-delay", "100ms")
	}
	switch k.form {
	case "array":
		args = append(args, "--array", "1-1")
	case "list":
		args = append(args, "--each", filepath.Join(dir, "list"))
	}
	return slices.Concat(args, []string{"--"}, k.command(dir))
}

// local returns the digest of what the command prints without hb, as the given attempt.
func (k outputCase) local(t *testing.T, dir string, attempt int) string {
	words := k.command(dir)
	if k.form == "array" {
		words = append([]string{"sh", "-c", `"$@" | sed 's/^/1: /'`, "sh"}, words...)
	}
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Env = append(os.Environ(), fmt.Sprint("HB_ATTEMPT=", attempt))
	sum := sha256.New()
	cmd.Stdout = sum
	if err := cmd.Run(); err != nil {
		t.Fatalf("the local run of %+v: %v", k, err)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// read runs a client, and returns the digest of its standard output in the place of that output.
func (k outputCase) read(t *testing.T, caller *node, args ...string) result {
	ctx, cancel := context.WithTimeout(t.Context(), outputLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary(t), append([]string{"--socket", caller.Socket}, args...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	sum := sha256.New()
	cmd.Stdout = sum
	file, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		return result{code: -1, err: err.Error()}
	}
	defer file.Close()
	switch k.reader {
	case "file":
		cmd.Stdout = file
	case "slow":
		cmd.Stdout = &lateWriter{w: sum}
	}
	_ = cmd.Run() // The exit code is judged instead.
	if _, err := io.Copy(sum, io.NewSectionReader(file, 0, 1<<40)); err != nil {
		return result{code: -1, err: err.Error()}
	}
	return result{out: fmt.Sprintf("%x", sum.Sum(nil)), err: stderr.String(), code: cmd.ProcessState.ExitCode()}
}

// A lateWriter stalls for some seconds before each 64 MiB, like a reader that is busy.
type lateWriter struct {
	w    io.Writer
	left int
}

func (l *lateWriter) Write(b []byte) (int, error) {
	if l.left <= 0 {
		<-time.After(3 * time.Second)
		l.left = 64 << 20
	}
	l.left -= len(b)
	return l.w.Write(b)
}

// lastAttemptOf returns how many attempts the command of a case has had.
func (c *cluster) lastAttemptOf(k outputCase) int {
	var task struct {
		ID       string `json:"id"`
		Attempts []struct{ N int }
	}
	c.json(c.nodes[0], &task, "task", "show", k.name)
	if k.form != "single" {
		c.json(c.nodes[0], &task, "task", "show", task.ID+".1")
	}
	return task.Attempts[len(task.Attempts)-1].N
}

// outputRound starts some commands, and stops a machine while all of them pause. It returns how
// many of them have had several attempts, and how often hb has not exited 0.
func outputRound(t *testing.T, c *cluster, seed uint64) (repeated, refused int) {
	luck := rand.New(rand.NewPCG(seed, 0))
	caller := c.nodes[0]
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "list"), []byte("x\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cases := make([]outputCase, 6)
	runs := make([]result, len(cases))
	follows := make([]result, len(cases))
	var clients sync.WaitGroup
	defer clients.Wait()
	for i := range cases {
		k := drawOutputCase(luck, fmt.Sprintf("case%d-%d", seed, i), i == 0)
		cases[i] = k
		clients.Go(func() { runs[i] = k.read(t, caller, k.runArgs(dir)...) })
	}
	for i, k := range cases {
		nettest.Eventually(t, k.name+" pauses", func() bool {
			marks, _ := filepath.Glob(filepath.Join(dir, "paused-"+k.name+"-*"))
			return len(marks) > 0
		})
		clients.Go(func() { follows[i] = k.read(t, caller, "logs", "-f", k.name) })
	}

	victim := c.nodes[1+luck.IntN(2)]
	signal := []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[luck.IntN(2)]
	if err := victim.Cmd.Process.Signal(signal); err != nil {
		t.Fatal(err)
	}
	<-victim.Ended()
	if err := os.WriteFile(filepath.Join(dir, "go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	clients.Wait()

	for i, k := range cases {
		last := c.lastAttemptOf(k)
		if last > 1 {
			repeated++
		}
		want := k.local(t, dir, last)
		judge := func(command string, r result, mustSucceed bool) {
			switch {
			case r.code == 0 && r.out != want:
				t.Errorf("seed %d, %+v: %s exits 0, but has not printed what attempt %d prints\n%s", seed, k, command, last, r.err)
			case r.code == 0:
			case mustSucceed || r.code != 125:
				t.Errorf("seed %d, %+v: %s exits %d, want 0\n%s", seed, k, command, r.code, r.err)
			case k.lines < largeOutput && !strings.Contains(r.err, "hb logs "):
				t.Errorf("seed %d, %+v: %s does not name hb logs\n%s", seed, k, command, r.err)
			default:
				refused++
			}
		}
		canBeRight := k.varies == "" || k.retries || k.form == "list" || last == 1
		isKept := k.lines < largeOutput // a reader that comes late may find a gap
		judge("hb run", runs[i], canBeRight)
		judge("hb logs -f", follows[i], canBeRight && isKept)
		judge("hb logs", k.read(t, caller, "logs", k.name), isKept)
		c.must(caller, "task", "delete", c.idOf(k.name))
	}
	c.start(victim)
	c.must(victim, "wait", "ready", "leader", "members=3", "--timeout", "60s")
	return repeated, refused
}

func (c *cluster) idOf(name string) string {
	var task struct {
		ID string `json:"id"`
	}
	c.json(c.nodes[0], &task, "task", "show", name)
	return task.ID
}

// TestStdoutIsThatOfOneRun compares what hb run and hb logs print with a local run of the same command.
func TestStdoutIsThatOfOneRun(t *testing.T) {
	skipIfShort(t)
	c := loopback(t, 3)
	for _, n := range c.nodes {
		n.Args = append(n.Args, "--slots", "6")
		if err := syscall.Mount("hb-output", n.Dir, "tmpfs", 0, "size="+outputDisk); err != nil {
			t.Skipf("SKIPPED: without root there is no small disk, so the output of attempts is NOT tested in this run: %v", err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(n.Dir, syscall.MNT_DETACH) })
	}
	c.startAll()
	c.must(c.nodes[0], "wait", "members=3", "voters=3", "--timeout", "60s")
	c.must(c.nodes[0], "drain", c.nodes[0].Name)
	var repeated, refused int
	for round := range *outputRounds {
		n, m := outputRound(t, c, *outputSeed+uint64(round))
		repeated += n
		refused += m
	}
	t.Logf("%d rounds: %d commands had several attempts, and hb rightly exited 125 in %d reads", *outputRounds, repeated, refused)
	if repeated == 0 {
		t.Error("no command had a second attempt")
	}
}
