package estimate

import (
	"cmp"
	"hash/fnv"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

const (
	jobRuns    = 32 // few enough to follow a job that grows
	memberRuns = 4  // of a job on one member
	// maxEntries is how many pairs of a job and a member one generation of a Model holds.
	maxEntries = 8192
	// minSeconds is the shortest run that tells of a member's speed, rather than of fork and exec.
	minSeconds = 0.01
	// usualNoise is the noise of a job whose runs count half as much as those of an exact one.
	usualNoise = 0.1
	// slowedBy is how many times longer than expected two runs must take to show that their member has slowed.
	slowedBy = 1.5
	// Evidence lasts for evidenceRuns times the length of a run, and at most maxEvidence.
	evidenceRuns = 10
	maxEvidence  = time.Hour
)

// A Key is what a Model needs to know of a task.
type Key struct {
	Job, Program uint64 // hashes
	weight       float64
	size         float64 // see WithSize
}

// KeyOf returns the key of a task.
func KeyOf(spec *wire.Spec) Key {
	sum := fnv.New64a()
	add := func(words ...string) uint64 {
		for _, w := range words {
			sum.Write(append([]byte(w), 0))
		}
		return sum.Sum64()
	}
	key := Key{Program: add(spec.By, spec.Name), weight: spec.Weight}
	if spec.Weight > 0 {
		add("weight")
	} else if !spec.Named() {
		add(spec.Argv...)
		add(string(spec.Stdin), string(spec.Files.GetId()), string(spec.Input.GetId()))
	}
	key.Job = add(string(spec.Items.GetId()))
	return key
}

func (k Key) units() float64 {
	if k.weight > 0 {
		return k.weight
	}
	return 1
}

// A Length is how long a task should take.
type Length struct {
	Seconds float64 // on an average member; 0 if there is no telling
	Risk    float64 // how many times longer it may well take
	Runs    int     // on how many this rests
	Own     bool    // it rests on the job's own runs or weight, not on the program's
	BySize  bool    // it is proportional to the size of the line
	// Relative says that Seconds only compares the lines of a list, of which none has ended yet.
	Relative bool
	waits    float64 // the part in which it uses no processor
}

// Factor returns how many times Seconds the task takes on a member that gives it this share of a core.
func (l Length) Factor(m *Member, share float64) float64 {
	return m.factor() * (l.waits + (1-l.waits)*m.processor()/share)
}

// Unfinished guesses the length of a job whose first run has lasted so long on a member.
func Unfinished(age time.Duration, on *Member) Length {
	return Length{Seconds: 2 * age.Seconds() / on.Slowness(), Risk: 4}
}

// A Model holds what has been learned. The zero value knows nothing.
type Model struct {
	members          []*Member
	strength         float64 // the median of their reports
	sumLogs, average float64 // of their learned factors
	// A job moves to jobs with each run. When that is full, it replaces older.
	jobs, older map[uint64]*job
	entries     int
	typical     float64 // the moving average of the seconds of all runs
}

type job struct {
	length  Length
	runs    []run
	total   int       // how many there ever were
	noise   []float64 // by how much successive runs on one member differed, as logarithms
	spread  float64   // see measureSpread; only of lines with sizes
	on      map[*Member]recent
	expires core.Instant // the latest of those
}

// A run holds the seconds that a task would have taken on its member with an idle, median processor.
type run struct {
	member         *Member
	seconds, waits float64
}

// recent holds the seconds that a job's last runs took on one member.
type recent struct {
	seconds        []float64
	ended, expires core.Instant
	lastTwo        [2]float64 // as in a run
	number         int        // the job's total at the last
}

// secondsOn returns the job's last runs on a member at its present speed.
func (j *job) secondsOn(m *Member) []float64 {
	if j.on[m].ended < m.shifted {
		return nil
	}
	return j.on[m].seconds
}

func (m *Model) find(hash uint64) *job {
	if j := m.jobs[hash]; j != nil {
		return j
	}
	return m.older[hash]
}

// touch returns a job, which it creates or moves to the present generation.
func (m *Model) touch(hash uint64) *job {
	if m.jobs == nil || m.entries >= maxEntries {
		m.older, m.jobs, m.entries = m.jobs, map[uint64]*job{}, 0
	}
	j := m.find(hash)
	if j == nil {
		j = &job{on: map[*Member]recent{}}
	}
	if m.jobs[hash] == nil {
		m.jobs[hash] = j
		m.entries += 1 + len(j.on)
	}
	return j
}

// Length guesses how long a task takes.
func (m *Model) Length(k Key) Length {
	variant := m.resolve(k)
	l := m.length(variant)
	l.BySize = variant.Job != k.Job
	isGuess := l.Runs == 0 && k.weight <= 0
	l.Relative = l.BySize && isGuess
	return l
}

func (m *Model) length(k Key) Length {
	if j := m.find(k.Job); j != nil {
		l := j.length
		l.Seconds, l.Own = l.Seconds*k.units(), true
		return l
	}
	if j := m.find(k.Program); j != nil && k.weight <= 0 {
		l := j.length
		l.waits = 0
		return l
	}
	return Length{Seconds: max(0, k.weight), Risk: 1.25, Own: k.weight > 0}
}

// Slowed returns how many times longer than expected a job's last two runs on a member took, or 1.
// The learned factor misses this if the job, like a schedule, runs only on the best member. The
// result expires after jobRuns more runs, so that the member is tried again.
func (m *Model) Slowed(k Key, member *Member) float64 {
	if j := m.find(k.Job); j != nil {
		on := j.on[member]
		if by := min(on.lastTwo[0], on.lastTwo[1]) / member.factor() / j.length.Seconds; by > slowedBy && j.total-on.number < jobRuns {
			return by
		}
	}
	return 1
}

// Typical returns the seconds that tasks of any job have lately taken, or 0. It is shown for a
// task without a Length, and decides nothing.
func (m *Model) Typical() float64 { return m.typical }

// Runs returns how many recent runs of a task's job on a member there are, and the seconds that
// the shortest and the longest took.
func (m *Model) Runs(now core.Instant, k Key, member *Member) (n int, least, most float64) {
	k = m.resolve(k)
	j := m.find(k.Job)
	if j == nil || len(j.secondsOn(member)) == 0 || now >= j.on[member].expires {
		return 0, 0, 0
	}
	seconds := j.on[member].seconds
	return len(seconds), slices.Min(seconds) * k.units(), slices.Max(seconds) * k.units()
}

// Scaled is Runs for a member without recent runs. It takes the job's runs on all members, less
// the extremes, and scales the time that they computed by the member's processor alone.
func (m *Model) Scaled(now core.Instant, k Key, member *Member) (n int, least, most float64) {
	k = m.resolve(k)
	j := m.find(k.Job)
	if j == nil || now >= j.expires {
		return 0, 0, 0
	}
	seconds := make([]float64, 0, jobRuns)
	for _, r := range j.runs {
		seconds = append(seconds, r.seconds*(r.waits+(1-r.waits)*member.processor())*k.units())
	}
	return len(seconds), quantile(seconds, 0.1), quantile(seconds, 0.9)
}

// Record learns from a run that ended at the given time.
func (m *Model) Record(ended core.Instant, k Key, member *Member, result *wire.Result) {
	if k.size == 0 {
		m.record(ended, k, member, result, true)
		return
	}
	plain, sized := k.variants()
	better := m.resolve(k)
	worse := plain
	if better == plain {
		worse = sized
	}
	m.record(ended, better, member, result, true)
	m.record(ended, worse, member, result, false)
	for _, variant := range []Key{plain, sized} {
		if j := m.find(variant.Job); j != nil {
			j.measureSpread()
		}
	}
}

// record adds a run to one job. Only if rates is set does it also judge the member.
func (m *Model) record(ended core.Instant, k Key, member *Member, result *wire.Result, rates bool) {
	took := time.Duration(result.EndedNanos - result.StartedNanos)
	seconds := took.Seconds() / k.units()
	if took <= 0 || !result.Good() || seconds < 1e-30 || seconds > 1e30 { // a weight may be absurd
		return
	}
	cpu := min(1, max(0, float64(result.CpuNanos)/float64(took)))
	if cpu > 0.5 && ended.Add(-took) < member.shifted {
		return
	}
	waited, computed := max(0, 1-cpu/member.Share()), cpu/member.processor()
	r := run{member, seconds * (waited + computed), waited / (waited + computed)}
	m.typical = 0.9*cmp.Or(m.typical, took.Seconds()) + 0.1*took.Seconds()
	j := m.touch(k.Job)
	before := j.secondsOn(member)
	if len(before) > 0 {
		j.noise = push(j.noise, math.Abs(math.Log(seconds/before[len(before)-1])), jobRuns)
	} else {
		m.entries++
	}
	j.on[member] = recent{push(before, seconds, memberRuns), ended, ended.Add(evidenceRuns * min(took, maxEvidence/evidenceRuns)),
		[2]float64{j.on[member].lastTwo[1], r.seconds}, j.total}
	j.total++
	j.expires = max(j.expires, j.on[member].expires)
	if rates && took.Seconds() >= minSeconds {
		j.rate(r)
	}
	j.add(r)
	if k.weight <= 0 {
		m.touch(k.Program).add(r)
	}
}

// rate moves the factor of a run's member towards what the job's runs elsewhere imply.
func (j *job) rate(r run) {
	others := make([]float64, 0, jobRuns)
	for _, o := range j.runs {
		if o.member != r.member {
			others = append(others, o.seconds/o.member.factor())
		}
	}
	if len(others) == 0 {
		return
	}
	noise := 2.0
	if len(j.noise) > 0 {
		noise = quantile(slices.Clone(j.noise), 0.5) / usualNoise
	}
	surprise := clamp(r.seconds/r.member.factor()/quantile(others, 0.5), maxLearned)
	r.member.learn(math.Log(surprise) * 0.75 / (1 + noise*noise))
}

// add adds a run, and updates the length.
func (j *job) add(r run) {
	j.runs = push(j.runs, r, jobRuns)
	seconds, waits := make([]float64, 0, jobRuns), 0.0
	for _, r := range j.runs {
		seconds, waits = append(seconds, r.seconds/r.member.factor()), waits+r.waits
	}
	n, median := float64(len(seconds)), quantile(seconds, 0.5)
	j.length = Length{Seconds: median, Risk: max(quantile(seconds, 0.95)/median, 1+1/n), Runs: len(seconds), waits: waits / n}
}

// push appends v, and keeps only the last most values.
func push[T any](list []T, v T, most int) []T {
	if len(list) == most {
		list = slices.Delete(list, 0, 1)
	}
	return append(list, v)
}

// quantile sorts values, and returns the one at q, which is below 1. It returns 0 if there is none.
func quantile(values []float64, q float64) float64 {
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[int(q*float64(len(values)))]
}
