package simrun

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// These are the values of Verdict.Word.
const (
	Passed  = "PASSED"
	Failed  = "FAILED"
	Skipped = "SKIPPED"
)

// A Verdict is how a test or subtest has ended.
type Verdict struct {
	Name   string // the directory of its package, a dot, and its own name
	Word   string
	Reason string // why it was skipped
}

var (
	verdictLine = regexp.MustCompile(`^ *--- (PASS|FAIL|SKIP): (\S+)`)
	logLine     = regexp.MustCompile(`^ +\S+\.go:\d+: (?:SKIPPED: )?(.*)`)
	seedName    = regexp.MustCompile(`/seed=\d+$`)
	quietLine   = regexp.MustCompile(`(?m)^(=== | *--- PASS|simtest: ).*\n`)
)

// verdicts returns the verdicts in the output of a unit, except those of single seeds.
func verdicts(r Result) (all []Verdict) {
	words := map[string]string{"PASS": Passed, "FAIL": Failed, "SKIP": Skipped}
	pkg, _, _ := strings.Cut(r.Name, ".")
	var running string
	logged := map[string]string{} // the last message of each test
	for line := range strings.Lines(r.Output) {
		if strings.HasPrefix(line, "=== ") {
			running = strings.TrimSpace(line[strings.LastIndex(line, " "):])
		} else if m := logLine.FindStringSubmatch(line); m != nil {
			logged[running] = m[1]
		} else if m := verdictLine.FindStringSubmatch(line); m != nil && !seedName.MatchString(m[2]) {
			all = append(all, Verdict{pkg + "." + m[2], words[m[1]], logged[m[2]]})
		}
	}
	return all
}

// Failure returns the output of a failed unit, without the lines of tests that passed.
func (r Result) Failure() string {
	return fmt.Sprintf("%sFAIL: %s %s: %v\n", quietLine.ReplaceAllString(r.Output, ""), r.Name, strings.Join(slices.Concat(r.Env, r.Args), " "), r.Err)
}

// A Report adds up the results of the units of tests. The zero value is empty.
type Report struct {
	Units, Failed, Cached int
	CPU                   time.Duration

	verdicts map[string]Verdict
	costs    map[string]time.Duration // by test
}

// Add adds a result. A test has failed if any of its units has.
func (p *Report) Add(r Result) {
	if p.Units == 0 {
		p.verdicts = map[string]Verdict{}
		p.costs = map[string]time.Duration{}
	}
	p.Units++
	p.CPU += r.CPU
	p.costs[r.Name] += r.CPU
	if r.Cached {
		p.Cached++
	}
	for _, v := range verdicts(r) {
		if p.verdicts[v.Name].Word != Failed {
			p.verdicts[v.Name] = v
		}
	}
	if r.Err != nil {
		p.Failed++
		p.verdicts[r.Name] = Verdict{Name: r.Name, Word: Failed}
	}
}

// Verdicts returns one verdict for each test and subtest, sorted by name.
func (p *Report) Verdicts() []Verdict {
	return slices.SortedFunc(maps.Values(p.verdicts), func(a, b Verdict) int { return cmp.Compare(a.Name, b.Name) })
}

// String lists the ten most expensive tests, and the totals.
func (p *Report) String() string {
	var lines []string
	names := slices.SortedFunc(maps.Keys(p.costs), func(a, b string) int { return cmp.Compare(p.costs[b], p.costs[a]) })
	for _, name := range names[:min(10, len(names))] {
		if p.costs[name] > 0 {
			lines = append(lines, fmt.Sprintf("%7.1f s  %s", p.costs[name].Seconds(), name))
		}
	}
	total := fmt.Sprintf("%d units: %d failed, %d from the cache; %v of processor time", p.Units, p.Failed, p.Cached, p.CPU.Round(time.Second))
	return strings.Join(append(lines, total), "\n")
}
