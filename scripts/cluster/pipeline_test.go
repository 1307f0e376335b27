package cluster

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hb/core/api"
	"hb/netutil/nettest"
)

var (
	pipelineRuns     = flag.Int("pipelines", 4, "run `N` pipelines with failing lines and machines")
	pipelineSeed     = flag.Uint64("pipeline-seed", 1, "the `seed` of the first pipeline, which the others count up from")
	pipelineClusters = flag.Int("pipeline-clusters", 4, "run pipelines on `N` clusters side by side")
)

const (
	// pipelineLimit is how long one wait for tasks may take.
	pipelineLimit = 3 * time.Minute
	// pipelineRounds is how many repairs a pipeline may need. Each stage fails at most twice by the plan,
	// and each lost line may take a round of its own.
	pipelineRounds = 40
)

// A pipelineRun is one plan on a cluster of its own. It acts only through the command line.
type pipelineRun struct {
	*batchCluster
	plan   pipelinePlan
	random *rand.Rand
	local  *localPipeline
	home   stageHome
	began  time.Time

	ids    []string          // the first task of each stage
	ended  map[string]string // the status with which each task has ended
	judged map[string]bool   // the ended tasks that findRemake has looked at
	epoch  map[string]int    // how many remakes had begun when each task was first seen

	restarts    []pipelineRestart // those that are still to come
	struck      bool              // the outage has begun
	down        *downMachine      // nil unless the outage lasts
	mayHaveLost bool              // a machine has lost its power

	story  []string       // what the test has done, for the report of a failure
	counts map[string]int // how often each thing of interest has happened
}

// record adds a sentence to the story, and counts it under kind unless that is empty.
func (r *pipelineRun) record(kind, format string, args ...any) {
	r.story = append(r.story, fmt.Sprintf("%5.1fs %s", time.Since(r.began).Seconds(), fmt.Sprintf(format, args...)))
	if kind != "" {
		r.counts[kind]++
	}
}

// submit submits all stages, and deletes the directory from which it has done so. The held
// stage also waits for the end of a task that never starts. submit returns that task, or "".
func (r *pipelineRun) submit() (gate string) {
	caller := r.nodes[r.plan.caller]
	dir := r.t.TempDir()
	r.plan.callerFiles().write(r.t, dir)
	broken := fileTree{}
	for _, s := range r.plan.stages {
		for line, count := range s.failures {
			for n := range count {
				broken[fmt.Sprintf("%s.%d.%d", s.name, line, n+1)] = ""
			}
		}
	}
	broken.write(r.t, r.home.path("broken"))
	for stage := range r.plan.stages {
		args := append([]string{"--socket", caller.Socket, "submit"}, r.plan.flags(stage, r.ids)...)
		if stage > 0 && stage == r.plan.held {
			gate = strings.TrimSpace(r.must(caller, "submit", "--name", "gate", "--in", "1h", "--", "true"))
			args = append(args, "--after-ended", gate)
		}
		cmd := exec.Command(binary(r.t), slices.Concat(args, []string{"--", r.home.path("stage")}, r.plan.command(stage))...)
		cmd.Dir = dir
		got := output(r.t, cmd)
		if got.code != 0 {
			r.t.Fatalf("%v: got %+v, want an ID", cmd, got)
		}
		r.ids = append(r.ids, strings.TrimSpace(got.out))
	}
	r.record("", "the stages are %v", r.ids)
	fileTree{"submitted": ""}.write(r.t, r.home.dir)
	if err := os.RemoveAll(dir); err != nil {
		r.t.Fatal(err)
	}
	return gate
}

// tasks returns all tasks, oldest first. It fails the test if the status of an ended task has changed.
func (r *pipelineRun) tasks() []api.TaskRow {
	// hb tasks reads the node's own copy. A confirmed read first brings that up to date.
	n := r.member()
	r.must(n, "task", "show", r.ids[0], "--timeout", "60s")
	var list api.Tasks
	r.json(n, &list, "tasks", "--timeout", "60s")
	for _, row := range list.Tasks {
		if status, ok := r.ended[row.ID]; ok && status != row.Status {
			r.t.Fatalf("%s of %s had ended as %s, and is now %s", row.ID, row.Name, status, row.Status)
		}
		if api.IsFinal(row.Status) {
			r.ended[row.ID] = row.Status
		}
		if _, ok := r.epoch[row.ID]; !ok {
			r.epoch[row.ID] = r.counts[remakes]
		}
	}
	return list.Tasks
}

func (r *pipelineRun) show(id string) (task api.Task) {
	r.json(r.member(), &task, "task", "show", id, "--timeout", "60s")
	return task
}

// newest returns the last task that was submitted for a stage.
func (r *pipelineRun) newest(stage int) (task api.TaskRow) {
	for _, row := range r.tasks() {
		if row.Name == r.plan.stages[stage].name {
			task = row
		}
	}
	return task
}

func (r *pipelineRun) unended() (ids []string) {
	for _, row := range r.tasks() {
		if !api.IsFinal(row.Status) {
			ids = append(ids, row.ID)
		}
	}
	return ids
}

func (r *pipelineRun) describeUnended() string {
	var text strings.Builder
	for _, id := range r.unended() {
		text.WriteString(r.hb(r.member(), "task", "show", id).out)
	}
	return text.String()
}

// await waits until tasks have ended. Meanwhile, it lets the faults happen, and now and then fetches a list.
func (r *pipelineRun) await(ids ...string) {
	ended := nettest.Within(pipelineLimit, func() bool {
		r.restartIfDue()
		r.endOutageIfDue(r.tasks())
		if r.down == nil && r.random.IntN(4) == 0 {
			r.fetchList(r.random.IntN(len(r.ids)))
		}
		return !slices.ContainsFunc(ids, func(id string) bool { return r.ended[id] == "" })
	})
	if !ended {
		r.t.Fatalf("%v have not ended within %v:\n%s", ids, pipelineLimit, r.describeUnended())
	}
}

// fetch fetches a stage by its first ID into an empty directory. If hb exits 0, the files must be those of the local run.
func (r *pipelineRun) fetch(stage int) result {
	s := r.plan.stages[stage]
	dir := r.t.TempDir()
	cmd := exec.Command(binary(r.t), "--socket", r.member().Socket, "fetch", r.ids[stage], "--timeout", "60s")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "XDG_CACHE_HOME="+r.home.path("cache"))
	got := output(r.t, cmd)
	files := readFileTree(r.t, dir)
	if err := os.RemoveAll(dir); err != nil {
		r.t.Fatal(err)
	}
	if wrong := files.differences(r.local.results(stage, "").below(s.to)); got.code == 0 && len(wrong) > 0 {
		r.t.Fatalf("hb fetch %s of %s has exited 0, but %s\n%s", r.ids[stage], s.name, strings.Join(wrong, "; "), got.err)
	}
	if got.code != 0 {
		r.counts["fetches that did not exit 0"]++
	}
	if r.mayHaveLost {
		r.notePresent(stage, files)
	}
	return got
}

// notePresent logs the lines whose results are among the fetched files. It does so only while nothing
// runs, because a line that has begun again may have made these files.
func (r *pipelineRun) notePresent(stage int, files fileTree) {
	if len(r.unended()) > 0 {
		return
	}
	s := r.plan.stages[stage]
	for _, line := range r.plan.lines(stage) {
		if len(files.lacks(r.local.lineResults(stage, line, "").below(s.to))) == 0 {
			r.home.note("present", stageLine{s.name, line}, "-")
		}
	}
}

// fetchList is like fetch, but skips a single task, for which hb may exit 0 after a failure.
func (r *pipelineRun) fetchList(stage int) {
	if r.plan.stages[stage].shape != shapeSingle {
		r.fetch(stage)
	}
}

// play submits the pipeline, and repairs it until the results of its last stage have arrived.
func (r *pipelineRun) play() {
	gate := r.submit()
	if r.plan.outage == outageCaller {
		r.takeDown(r.plan.caller)
	}
	if gate != "" {
		for _, source := range r.plan.stages[r.plan.held].from {
			r.await(r.ids[source.stage])
		}
		r.strikeIfDue()
		r.must(r.member(), "task", "cancel", gate)
	}
	last := len(r.ids) - 1
	r.await(r.ids[last])
	for round := range pipelineRounds {
		if r.t.Failed() {
			return
		}
		if r.newest(last).Status == api.Succeeded {
			if r.finish() {
				return
			}
			continue
		}
		r.strikeIfDue()
		for stage := range r.ids {
			if r.down == nil {
				r.fetchList(stage)
			}
		}
		if command := r.findRemake(); command != "" {
			r.remake(command)
		}
		r.await(r.repair(r.plan.repairs[round%len(r.plan.repairs)])...)
	}
	r.t.Fatalf("the pipeline has not succeeded after %d repairs", pipelineRounds)
}

// finish fetches all stages after the last one has succeeded. If results of the last stage are lost,
// it runs the command that hb fetch names, and reports false.
func (r *pipelineRun) finish() bool {
	if r.down != nil {
		r.endOutage()
	}
	r.restarts = nil
	r.await(r.unended()...)
	r.findRemake()
	last := len(r.ids) - 1
	for stage, id := range r.ids {
		var got result
		// The others may need a moment to hear from a machine that has returned.
		nettest.Within(20*time.Second, func() bool {
			got = r.fetch(stage)
			return got.code == 0 || r.mayHaveLost && remakeCommand.MatchString(got.err)
		})
		if got.code == 0 {
			continue
		}
		match := remakeCommand.FindStringSubmatch(got.err)
		if !r.mayHaveLost || match == nil {
			r.t.Fatalf("hb fetch %s of %s: got %+v, want its results", id, r.plan.stages[stage].name, got)
		}
		if stage == last {
			r.remake(match[1])
			return false
		}
	}
	if got := r.hb(r.member(), "task", "retry", "--failed", r.ids[last]); got.code != 1 {
		r.t.Errorf("hb task retry --failed of the finished pipeline: got %+v, want exit 1", got)
	}
	return true
}

// judge holds the commands' log against the local run, and tells the whole story of a run that has failed.
func (r *pipelineRun) judge() {
	events := r.home.events()
	for _, wrong := range slices.Concat(r.crashes(), earlyStarts(r.plan, events), wrongInputs(r.home, r.local), needlessRepeats(events)) {
		r.t.Error(wrong)
	}
	for _, e := range events {
		switch {
		case e.what == "fail":
			r.counts["lines that failed"]++
		case e.what == "done" && e.machine == batchHostName(batchWorker):
			r.counts["lines on the worker"]++
		case e.what == "done":
			r.counts["lines on members"]++
		}
	}
	if !r.t.Failed() {
		r.t.Logf("ok seed %d: %d stages, outage %s, %.0f s", r.plan.seed, len(r.ids), r.plan.outage, time.Since(r.began).Seconds())
		return
	}
	r.t.Logf("FAILED %v\n%s\nthe commands have logged:\n%s%sto repeat it alone: scripts/soak pipelines 1 %d%s",
		r.plan, strings.Join(r.story, "\n"), r.home.log(), r.hb(r.member(), "tasks", "--timeout", "10s").out, r.plan.seed, binaryFlag())
}

// runPipeline carries out a plan on a new cluster, and counts in counts what has happened.
func runPipeline(t *testing.T, plan pipelinePlan, counts map[string]int) {
	r := &pipelineRun{
		batchCluster: newBatchCluster(t, batchPlan{caller: plan.caller, leader: plan.leader, rate: batchRate}),
		plan:         plan,
		random:       rand.New(rand.NewPCG(plan.seed, 4)),
		local:        runLocalPipeline(t, plan),
		home:         newStageHome(t),
		began:        time.Now(),
		ended:        map[string]string{},
		judged:       map[string]bool{},
		epoch:        map[string]int{},
		restarts:     plan.restarts,
		counts:       counts,
	}
	defer r.judge() // The log often has the cause of a run that has ended early.
	r.play()
}

// Each pipeline has a cluster of its own. Its seed repeats the stages, the failing lines and the kinds
// of faults, but not where hb runs each line.
func TestPipelinesResumeWhereTheyFailed(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	if *pipelineRuns < 1 || *pipelineClusters < 1 {
		t.Fatalf("got %d runs on %d clusters, want at least one of each", *pipelineRuns, *pipelineClusters)
	}
	t.Logf("%d runs from seed %d", *pipelineRuns, *pipelineSeed)
	counts := make([]map[string]int, *pipelineRuns)
	slots := make(chan struct{}, *pipelineClusters)
	var group sync.WaitGroup
	for i := range counts {
		plan := drawPipelinePlan(*pipelineSeed + uint64(i))
		counts[i] = map[string]int{}
		slots <- struct{}{}
		group.Go(func() {
			if !t.Run(fmt.Sprint(plan.seed), func(t *testing.T) { runPipeline(t, plan, counts[i]) }) {
				counts[i]["runs that FAILED"]++
			}
			<-slots
		})
	}
	group.Wait()
	total := map[string]int{}
	for _, run := range counts {
		for kind, n := range run {
			total[kind] += n
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(total)) {
		t.Logf("%6d %s", total[kind], kind)
	}
}
