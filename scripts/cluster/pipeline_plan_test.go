package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A stageShape says how many commands a stage runs.
type stageShape string

const (
	shapeSingle stageShape = "single"
	shapeList   stageShape = "list"
	shapeArray  stageShape = "array"
)

// A stageResults says which files of a stage are its results.
type stageResults string

const (
	resultsFolder stageResults = "folder" // --fetch names a folder.
	resultsKeyed  stageResults = "keyed"  // --fetch names a file by a placeholder.
	resultsWhole  stageResults = "whole"  // There is no --fetch, so the whole directory counts.
)

// A pipelineStage is one hb submit of a pipeline.
type pipelineStage struct {
	name     string
	shape    stageShape
	results  stageResults
	to       string // the TO of --fetch, or ""
	from     []stageSource
	send     []string
	onWorker bool
	size     int // how many numbers each result has

	// failures says for each line how many of its runs fail after writing half of their result.
	failures map[int]int
}

// A stageSource is one --from of a stage.
type stageSource struct {
	stage int
	path  string // "" takes all results
}

// A pipelineOutage is the long failure of one machine.
type pipelineOutage string

const (
	outageNone   pipelineOutage = "none"
	outageCaller pipelineOutage = "caller" // The caller's machine is down from the last submission on.
	outageDown   pipelineOutage = "down"   // A machine is down while a stage needs its results.
	outageGone   pipelineOutage = "gone"   // Such a machine never returns, and is forgotten.
)

// A pipelineRestart is the short failure of one machine.
type pipelineRestart struct {
	host   int
	after  int  // how many lines have begun before it
	reboot bool // all processes die, and not only the node
}

// A pipelineRepair is the way in which the user resumes a pipeline.
type pipelineRepair string

const (
	repairLast   pipelineRepair = "last"   // hb task retry --failed gets the first ID of the last stage.
	repairNewest pipelineRepair = "newest" // It gets the newest ID of the last stage.
	repairTwice  pipelineRepair = "twice"  // Two nodes get the first of these commands at once.
	repairByHand pipelineRepair = "hand"   // Each stage is retried in its turn.
)

// A pipelinePlan holds the choices of one run, which all follow from its seed.
type pipelinePlan struct {
	seed     uint64
	width    int // the number of lines of each list and array
	stages   []pipelineStage
	caller   int
	leader   int
	restarts []pipelineRestart
	repairs  []pipelineRepair // for one round each, in a cycle

	outage pipelineOutage
	// held is the stage that cannot start before outageDown or outageGone has begun, or 0.
	held int
	// linger is how long the machine stays down after hb has said that a task waits for it.
	linger time.Duration
	// forgetAtOnce has the machine of outageGone forgotten before any task waits for it.
	forgetAtOnce bool
}

// drawPipelinePlan returns the plan for a seed. Any four consecutive seeds have each kind of outage.
func drawPipelinePlan(seed uint64) pipelinePlan {
	random := rand.New(rand.NewPCG(seed, 3))
	p := pipelinePlan{
		seed:         seed,
		width:        2 + random.IntN(5),
		caller:       random.IntN(batchWorker),
		leader:       random.IntN(batchWorker),
		outage:       []pipelineOutage{outageNone, outageCaller, outageDown, outageGone}[seed%4],
		forgetAtOnce: random.IntN(2) == 0,
	}
	count := 2 + random.IntN(3)
	lines := 0
	for i, sources := range drawSources(random, count) {
		p.stages = append(p.stages, p.drawStage(random, sources))
		lines += len(p.lines(i))
	}
	if p.outage == outageDown || p.outage == outageGone {
		// The last stage always has a source, so the search ends.
		p.held = 1 + random.IntN(count-1)
		for len(p.stages[p.held].from) == 0 {
			p.held++
		}
	}
	if seed%16 == 14 {
		p.linger = 45 * time.Second // It outlasts hb's waits of 30 s.
	}
	for range random.IntN(3) {
		p.restarts = append(p.restarts, pipelineRestart{host: random.IntN(batchWorker + 1), after: 1 + random.IntN(lines), reboot: random.IntN(3) == 0})
	}
	slices.SortFunc(p.restarts, func(a, b pipelineRestart) int { return a.after - b.after })
	for range 3 {
		p.repairs = append(p.repairs, oneOf(random, repairLast, repairNewest, repairTwice, repairByHand))
	}
	return p
}

func oneOf[T any](random *rand.Rand, choices ...T) T {
	return choices[random.IntN(len(choices))]
}

// drawSources returns the sources of each of count stages. Every stage leads to the last one.
func drawSources(random *rand.Rand, count int) [][]int {
	switch count {
	case 2:
		return [][]int{{}, {0}}
	case 3:
		return oneOf(random, [][]int{{}, {0}, {1}}, [][]int{{}, {0}, {1, 0}}, [][]int{{}, {}, {0, 1}})
	}
	diamond := [][]int{{}, {0}, {0}, {1, 2}}
	return oneOf(random, diamond, diamond, [][]int{{}, {0}, {1}, {2}}, [][]int{{}, {0}, {1, 0}, {2, 0}})
}

// drawStage returns the stage that follows those which p has so far.
func (p pipelinePlan) drawStage(random *rand.Rand, sources []int) pipelineStage {
	s := pipelineStage{
		name:     string(rune('a' + len(p.stages))),
		shape:    oneOf(random, shapeSingle, shapeSingle, shapeList, shapeList, shapeList, shapeArray),
		results:  oneOf(random, resultsFolder, resultsFolder, resultsWhole),
		onWorker: random.IntN(4) == 0,
		size:     oneOf(random, 10, 10, 5_000, 150_000),
		failures: map[int]int{},
	}
	if s.shape == shapeList && random.IntN(2) == 0 {
		s.results = resultsKeyed
	}
	if s.results != resultsWhole && random.IntN(3) == 0 {
		s.to = "got/"
	}
	if len(sources) == 0 || random.IntN(3) == 0 {
		s.send = append(s.send, "model."+s.name)
	}
	if s.shape == shapeList && random.IntN(2) == 0 {
		s.send = append(s.send, "in/{}")
	}
	for _, source := range sources {
		paths := p.stages[source].paths(s.shape)
		// A whole directory includes the files of its own sources, which the other --from may bring, too.
		if len(sources) == 1 || p.stages[source].results != resultsWhole {
			paths = append(paths, "", "")
		}
		s.from = append(s.from, stageSource{stage: source, path: oneOf(random, paths...)})
	}
	if random.IntN(3) > 0 {
		for range 1 + random.IntN(2) {
			s.failures[oneOf(random, s.lines(p.width)...)] = oneOf(random, 1, 1, 2)
		}
	}
	return s
}

// paths returns the PATHs with which a stage of the given shape may take a part of the results of s.
func (s pipelineStage) paths(taker stageShape) []string {
	plain := []string{s.name, s.name + "/k1"}
	own := []string{s.name + "/{}", s.name + "/k{#}"}
	switch {
	case s.results == resultsKeyed:
		plain = nil
		own = []string{"{}." + s.name, "k{#}." + s.name}
	case s.shape != shapeSingle:
		plain = []string{s.name, s.name + "/out"}
		own = []string{"{#}/" + s.name, "{#}/" + s.name + "/out"}
	}
	if taker == shapeList {
		return slices.Concat(plain, own, own)
	}
	return plain
}

// lines returns the numbers of the stage's lines. A single task has only the line 0.
func (s pipelineStage) lines(width int) []int {
	if s.shape == shapeSingle {
		return []int{0}
	}
	var numbers []int
	for n := range width {
		numbers = append(numbers, n+1)
	}
	return numbers
}

func (p pipelinePlan) lines(stage int) []int { return p.stages[stage].lines(p.width) }

// fillLine replaces the placeholders in text for a line. The text of line 3 is k3.
func fillLine(text string, line int) string {
	return strings.NewReplacer("{}", fmt.Sprint("k", line), "{#}", strconv.Itoa(line)).Replace(text)
}

// command returns the arguments of stageScript for a stage.
func (p pipelinePlan) command(stage int) []string {
	s := p.stages[stage]
	args := []string{s.name, "-", strconv.Itoa(s.size)}
	if s.shape == shapeList {
		args[1] = "{}"
	}
	switch {
	case s.results == resultsKeyed:
		return append(args, "{}."+s.name)
	case s.shape != shapeSingle:
		return append(args, s.name+"/out", s.name+"/more")
	}
	for n := range p.width {
		args = append(args, fmt.Sprintf("%s/k%d", s.name, n+1))
	}
	return args
}

// flags returns the flags of hb submit for a stage, given the IDs of the earlier stages.
func (p pipelinePlan) flags(stage int, ids []string) []string {
	s := p.stages[stage]
	flags := []string{"--name", s.name}
	switch s.shape {
	case shapeList:
		flags = append(flags, "--each", "lines")
	case shapeArray:
		flags = append(flags, "--array", fmt.Sprint("1-", p.width))
	}
	if s.onWorker {
		flags = append(flags, "--pool", "spot")
	}
	for _, source := range s.from {
		flags = append(flags, "--from", strings.TrimSuffix(ids[source.stage]+":"+source.path, ":"))
	}
	for _, file := range s.send {
		flags = append(flags, "--send", file)
	}
	switch s.results {
	case resultsFolder:
		flags = append(flags, "--fetch", strings.TrimSuffix(s.name+":"+s.to, ":"))
	case resultsKeyed:
		flags = append(flags, "--fetch", strings.TrimSuffix("{}."+s.name+":"+s.to, ":"))
	}
	return flags
}

func (p pipelinePlan) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "seed %d: %d lines, caller %s, leader %s, outage %s, restarts %+v, repairs %v",
		p.seed, p.width, batchHostName(p.caller), batchHostName(p.leader), p.outage, p.restarts, p.repairs)
	for i, s := range p.stages {
		flags := p.flags(i, []string{"$a", "$b", "$c"})
		fmt.Fprintf(&text, "\n  hb submit %s  # failures by line: %v", strings.Join(flags, " "), s.failures)
	}
	return text.String()
}

func TestPipelinePlansDrawEveryKindOfStage(t *testing.T) {
	kinds := map[string]func(source, taker pipelineStage, path string) bool{
		"all results":            func(_, _ pipelineStage, path string) bool { return path == "" },
		"a plain PATH":           func(source, _ pipelineStage, path string) bool { return path == source.name },
		"a placeholder":          func(_, _ pipelineStage, path string) bool { return strings.Contains(path, "{") },
		"a whole directory":      func(source, _ pipelineStage, path string) bool { return source.results == resultsWhole && path == "" },
		"a source with a TO":     func(source, _ pipelineStage, _ string) bool { return source.to != "" },
		"a source on the worker": func(source, _ pipelineStage, _ string) bool { return source.onWorker },
		"a taker on the worker":  func(_, taker pipelineStage, _ string) bool { return taker.onWorker },
		"--from with --send":     func(_, taker pipelineStage, _ string) bool { return len(taker.send) > 0 },
		"two sources":            func(_, taker pipelineStage, _ string) bool { return len(taker.from) == 2 },
	}
	pairs := map[[2]stageShape]bool{}
	for seed := range uint64(100) {
		p := drawPipelinePlan(seed)
		for _, taker := range p.stages {
			for _, from := range taker.from {
				source := p.stages[from.stage]
				pairs[[2]stageShape{source.shape, taker.shape}] = true
				maps.DeleteFunc(kinds, func(_ string, is func(_, _ pipelineStage, _ string) bool) bool { return is(source, taker, from.path) })
			}
		}
	}
	if len(kinds) > 0 {
		t.Errorf("100 plans never have %q", slices.Sorted(maps.Keys(kinds)))
	}
	if len(pairs) != 9 {
		t.Errorf("100 plans connect the shapes %v, want all nine pairs", pairs)
	}
}
