package cluster

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var (
	batchRuns     = flag.Int("batch", 0, "run the README's batch `N` times, each time with a fault")
	batchSeed     = flag.Uint64("batch-seed", 0, "the `seed` of the first batch, which the others count up from; 0 draws a new one")
	batchClusters = flag.Int("batch-clusters", 8, "run batches on `N` clusters side by side")
)

// batchCommand is the batch of the README with a second result. Each line also cuts its compressed
// file into a folder of parts, whose names differ from run to run, like those that Spark writes.
// The parts are fetched first, so that most interrupted lines have delivered some of them.
// Without the sleep, the caller's machine would run most lines before the others have any input.
var batchCommand = fmt.Sprintf(`ls *.log | hb run --each - --send {} --fetch {}.parts --fetch {}.gz -- sh -ec '
	sleep 0.5
	gzip "$1"
	mkdir "$1.parts"
	split -d -n %d --additional-suffix ".$HB_NODE-$(cut -c1-8 /proc/sys/kernel/random/uuid)" "$1.gz" "$1.parts/part-"' sh {}`, batchParts)

// batchLimit is how long a batch may take. It leaves room for several of hb's waits of 30 s.
const batchLimit = 4 * time.Minute

// A batchOutcome records what happened in one run.
type batchOutcome struct {
	result
	ended    bool          // hb has exited, or was killed at the limit
	timedOut bool          // hb was killed at the limit
	took     time.Duration // from the start of hb to its end
	moment   time.Duration // from the start of hb to the fault
	hit      bool          // results were still due when the fault was in place
	led      bool          // the victim was the leader just before the fault
	returned bool          // the victim returned while hb ran
	restart  bool          // the fault was a restart of the caller's node
	uncopied bool          // that node was killed while no other member had all inputs
	passed   bool
}

// repeated reports whether hb has said that it runs lines again.
func (o batchOutcome) repeated() bool {
	return strings.Contains(o.err, "again as task")
}

func (o batchOutcome) String() string {
	text := fmt.Sprintf("fault at %.1fs, exit %d at %.1fs", o.moment.Seconds(), o.code, o.took.Seconds())
	if !o.hit {
		text += ", the fault missed the batch"
	}
	if o.uncopied {
		text += ", the safety copy was unfinished"
	}
	if o.returned {
		text += ", the victim returned"
	}
	if o.repeated() {
		text += ", hb repeated lines"
	}
	return text
}

// run runs the batch in a folder, and lets the planned fault happen.
func (c *batchCluster) run(folder *batchFolder) batchOutcome {
	caller := c.nodes[c.plan.caller]
	var stdout, stderr bytes.Buffer
	cmd := c.shell(caller, batchCommand)
	cmd.Dir = folder.dir
	cmd.Env = append(os.Environ(), "HB_SOCKET="+caller.Socket) // The README sets no timeout.
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.WaitDelay = 10 * time.Second
	sentBefore := c.sentBytes()
	start := time.Now()
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		_ = cmd.Wait() // The exit code is judged instead.
		close(done)
	}()
	// endsWithin waits for hb to exit, but not beyond the limit of the batch.
	endsWithin := func(d time.Duration) bool {
		select {
		case <-done:
			return true
		case <-time.After(min(d, batchLimit-time.Since(start))):
			return false
		}
	}
	due := func() bool {
		arrived := 100 * resultBytes(folder.dir) / folder.resultSize
		if c.plan.midLine && arrived < 85 { // The victim may get no line that is large enough.
			return arrived >= c.plan.percent && folder.isMidLine(batchHostName(c.plan.victim))
		}
		if !c.plan.upload {
			return arrived >= c.plan.percent
		}
		// Results end the wait, too, because nothing obliges hb to send a certain amount.
		sent := 100 * (c.sentBytes() - sentBefore) / folder.gzipSize
		return sent >= c.plan.percent || arrived >= 50
	}

	var o batchOutcome
	for time.Since(start) < batchLimit && !endsWithin(20*time.Millisecond) {
		if !due() {
			continue
		}
		o.led = c.victimLeads()
		c.strike()
		o.moment = time.Since(start)
		o.restart = c.plan.fault == batchRestart
		o.uncopied = o.restart && c.onlyCallerHoldsInputs(folder.inputSize)
		o.hit = resultBytes(folder.dir) < folder.resultSize && !endsWithin(time.Millisecond)
		if c.plan.outage > 0 && !endsWithin(c.plan.outage) {
			c.restore()
			o.returned = true
		}
		break
	}
	if !endsWithin(batchLimit) {
		o.timedOut = true
		c.t.Logf("the tasks at the limit:\n%s", c.hb(caller, "tasks", "--timeout", "10s").out)
		c.lan.signalAll(c.plan.caller, syscall.SIGKILL)
		<-done
	}
	o.ended = true
	o.took = time.Since(start)
	o.result = result{out: stdout.String(), err: stderr.String(), code: cmd.ProcessState.ExitCode()}
	return o
}

// judgeBatch runs the batch of one plan on a new cluster, and fails the test unless it ends like a local run.
func judgeBatch(t *testing.T, sources []string, plan batchPlan) batchOutcome {
	defer func() {
		if t.Failed() {
			t.Logf("%v\nto repeat it alone: scripts/soak batch 1 -batch-seed %d%s", plan, plan.seed, binaryFlag())
		}
	}()
	folder := newBatchFolder(t, sources, plan.seed)
	c := newBatchCluster(t, plan)
	o := c.run(folder)
	wrong := c.crashes()
	switch {
	case o.timedOut:
		wrong = append(wrong, fmt.Sprintf("hb has not ended within %v", batchLimit))
	case o.code != 0:
		wrong = append(wrong, fmt.Sprintf("hb has exited with %d, want 0", o.code))
	}
	if o.out != "" {
		wrong = append(wrong, fmt.Sprintf("hb has printed %q, want no output", o.out))
	}
	wrong = append(wrong, folder.differences()...)
	o.passed = len(wrong) == 0
	if o.passed {
		t.Logf("ok %v; %v", plan, o)
	} else {
		t.Errorf("FAILED %v; %v\n%s\nhb's stderr:\n%s", plan, o, strings.Join(wrong, "; "), o.err)
	}
	return o
}

// binaryFlag returns the flag that selects the same binary again, if one was given.
func binaryFlag() string {
	if *givenBinary == "" {
		return ""
	}
	return " -hb " + *givenBinary
}

// summarizeBatches logs the counts of all runs. It fails the test if the runs have shown too little.
func summarizeBatches(t *testing.T, outcomes []batchOutcome) {
	count := func(is func(batchOutcome) bool) int {
		n := 0
		for _, o := range outcomes {
			if is(o) {
				n++
			}
		}
		return n
	}
	ended := count(func(o batchOutcome) bool { return o.ended })
	hit := count(func(o batchOutcome) bool { return o.hit })
	t.Logf("%d of %d runs passed; the fault hit a running batch in %d and the leader in %d; the victim returned in %d; hb repeated lines in %d",
		count(func(o batchOutcome) bool { return o.passed }),
		len(outcomes),
		hit,
		count(func(o batchOutcome) bool { return o.led }),
		count(func(o batchOutcome) bool { return o.returned }),
		count(batchOutcome.repeated))
	restarts := count(func(o batchOutcome) bool { return o.restart })
	uncopied := count(func(o batchOutcome) bool { return o.uncopied })
	t.Logf("the caller's node was killed in %d runs, and the safety copy was unfinished in %d of them", restarts, uncopied)
	if uncopied < restarts/2 {
		t.Errorf("the safety copy was unfinished at %d of %d restarts, want at least half", uncopied, restarts)
	}
	if ended < len(outcomes) {
		t.Errorf("%d runs were skipped or could not be carried out, want none", len(outcomes)-ended)
	}
	if missed := ended - hit; missed > ended/10 {
		t.Errorf("the fault missed the batch in %d of %d runs, want at most a tenth", missed, ended)
	}
}

// Each run has a cluster of its own, so that its seed repeats the files, the roles and the fault without the other runs.
func TestTheBatchSurvivesTheLossOfAMachine(t *testing.T) {
	if *batchRuns == 0 {
		t.Skip("SKIPPED: it takes minutes, so the README's batch is NOT tested under faults in this run; see scripts/soak batch")
	}
	if *batchRuns < 0 || *batchClusters < 1 {
		t.Fatalf("got %d runs on %d clusters, want at least one of each", *batchRuns, *batchClusters)
	}
	first := *batchSeed
	if first == 0 {
		first = 1 + rand.Uint64N(1_000_000)
	}
	t.Logf("%d runs from seed %d: %s", *batchRuns, first, batchCommand)
	sources := goSources(t)
	outcomes := make([]batchOutcome, *batchRuns)
	slots := make(chan struct{}, *batchClusters)
	var group sync.WaitGroup
	for i := range outcomes {
		plan := drawBatchPlan(first + uint64(i))
		slots <- struct{}{}
		group.Go(func() {
			t.Run(fmt.Sprint(plan.seed), func(t *testing.T) {
				outcomes[i] = judgeBatch(t, sources, plan)
			})
			<-slots
		})
	}
	group.Wait()
	summarizeBatches(t, outcomes)
}
