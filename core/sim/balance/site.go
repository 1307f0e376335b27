package balance

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"hb/core/wire"
)

const (
	mib = 1 << 20
	gib = 1 << 30

	// anywhere is the machine of a job without --on.
	anywhere = -1
	// endless is the work of a task that never ends.
	endless = 1000 * time.Hour
	// localRate is the bytes a second of a link in the local network.
	localRate = 100 * mib
)

// A Site is a generated cluster of unequal machines, with the work that its users submit.
type Site struct {
	Seed      uint64
	machines  []siteMachine
	links     []float64  // their bytes a second
	jobs      []siteJob  // in the order of their submits
	elections []election // in the order of time
}

type siteMachine struct {
	slots  int // each is one processor
	speed  float64
	gpus   uint64
	memory uint64 // the bytes that it offers
	others uint64 // the bytes of that which other programs use
	disk   siteDisk
	link   int // the index of the link by which files reach it; machines may share one
}

// room returns the bytes of memory that other programs leave.
func (m *siteMachine) room() uint64 { return m.memory - m.others }

// A siteJob is one submit: a list, or a single task.
type siteJob struct {
	at         time.Duration
	user, name string
	need       demand
	on         int // a machine, or anywhere
	exclusive  string
	priority   int
	once       bool
	isList     bool
	lines      []siteLine // a single task has one
}

// A demand is what a task reserves with --need, or what several tasks reserve together.
type demand struct{ cpus, gpus, memory uint64 }

type siteLine struct {
	work  time.Duration // on a machine of speed 1
	bytes uint64        // of its files
}

// NewSite returns the site of a seed. It is the calm site of that seed, to which it may add
// priorities, elections, and disks that fill.
func NewSite(seed uint64) *Site {
	s := NewCalmSite(seed)
	r := rand.New(rand.NewPCG(seed, 0xe1ec))
	if r.IntN(3) == 0 {
		s.drawPriorities(r)
	}
	if r.IntN(4) == 0 {
		s.drawElections(r, s.span())
	}
	if r.IntN(3) == 0 {
		s.drawFills(r, s.span())
	}
	if r.IntN(3) == 0 {
		s.machines[r.IntN(len(s.machines))].disk.hasQuota = true
	}
	return s
}

// NewCalmSite returns a site with one priority and one leader, on whose disks only tasks take room.
// In a quarter of the sites, one list runs alone.
func NewCalmSite(seed uint64) *Site {
	r := rand.New(rand.NewPCG(seed, 0x517e))
	s := &Site{Seed: seed}
	unit := scaled(time.Second, logUniform(r, 1, 120))
	switch {
	case seed%4 == 3:
		s.drawCrowdedMachines(r)
		s.drawJobs(r, unit, []string{"ann"}, wire.Memory, 3+r.IntN(3))
	case r.IntN(3) == 0:
		s.drawMachines(r, 2+r.IntN(4))
		s.drawListAlone(r, unit)
	default:
		s.drawMachines(r, oneOf(r, 1, 1, 2, 2, 3, 4))
		s.drawSharedWork(r, unit)
	}
	slices.SortStableFunc(s.jobs, func(a, b siteJob) int { return cmp.Compare(a.at, b.at) })
	s.drawDisksAndLinks(r)
	return s
}

func logUniform(r *rand.Rand, low, high float64) float64 {
	return low * math.Pow(high/low, r.Float64())
}

func (s *Site) drawMachines(r *rand.Rand, count int) {
	equalSpeeds := r.IntN(2) == 0
	for range count {
		m := siteMachine{slots: oneOf(r, 1, 2, 2, 4, 8, 8), speed: 1, gpus: oneOf[uint64](r, 0, 0, 1, 2), disk: siteDisk{size: largeDisk}}
		if !equalSpeeds {
			m.speed = oneOf(r, 0.5, 1, 1, 2)
		}
		m.memory = oneOf[uint64](r, 8, 16, 32, 32) * gib
		m.others = m.memory / 32 * oneOf[uint64](r, 2, 2, 10, 20, 26, 30)
		s.machines = append(s.machines, m)
	}
}

// drawCrowdedMachines draws machines on which memory runs out before the slots and the offer do.
func (s *Site) drawCrowdedMachines(r *rand.Rand) {
	s.drawMachines(r, oneOf(r, 1, 1, 2))
	for i := range s.machines {
		m := &s.machines[i]
		m.slots = oneOf(r, 8, 16)
		m.others = m.memory / 32 * oneOf[uint64](r, 20, 26)
	}
}

// drawDisksAndLinks gives some machines a disk or a link that is small for the files of the jobs.
func (s *Site) drawDisksAndLinks(r *rand.Rand) {
	var sizes []uint64
	var work time.Duration
	var bytes float64
	for _, j := range s.jobs {
		for _, line := range j.lines {
			if line.bytes > 0 {
				sizes = append(sizes, line.bytes)
				work += line.work
				bytes += float64(line.bytes)
			}
		}
	}
	isFar := len(sizes) > 0 && r.IntN(6) == 0
	if isFar { // all machines are behind one link
		s.links = []float64{bytes / work.Seconds() * logUniform(r, 1, 30)}
	}
	for i := range s.machines {
		m := &s.machines[i]
		if len(sizes) > 0 && r.IntN(4) == 0 {
			m.disk.size = uint64(float64(oneOf(r, sizes...)) * logUniform(r, 0.7, 3))
		}
		if isFar {
			continue
		}
		rate := float64(localRate)
		if len(sizes) > 0 && r.IntN(4) == 0 {
			rate = min(rate, bytes/work.Seconds()*logUniform(r, 0.02, 2))
		}
		m.link = len(s.links)
		s.links = append(s.links, rate)
	}
}

func (s *Site) slots() (sum int) {
	for _, m := range s.machines {
		sum += m.slots
	}
	return sum
}

// span returns about how long the site's work takes, but at most an hour.
func (s *Site) span() time.Duration {
	var work time.Duration
	for _, j := range s.jobs {
		for _, line := range j.lines {
			if line.work != endless {
				work += line.work * time.Duration(max(1, j.need.cpus))
			}
		}
	}
	return min(time.Hour, s.jobs[len(s.jobs)-1].at+work/time.Duration(s.slots()))
}

func (s *Site) drawListAlone(r *rand.Rand, unit time.Duration) {
	j := siteJob{at: 3 * time.Second, user: "ann", name: "list", on: anywhere, isList: true, once: r.IntN(8) == 0}
	if r.IntN(4) == 0 {
		j.need = s.drawNeed(r, r.IntN(2) == 0, "")
	}
	j.lines = drawLines(r, s.slots()*(1+r.IntN(12)), unit, r.IntN(8) > 0)
	s.jobs = append(s.jobs, j)
}

// drawSharedWork draws the lists, loops and single tasks of up to three users.
func (s *Site) drawSharedWork(r *rand.Rand, unit time.Duration) {
	users := []string{"ann", "bob", "cy"}[:oneOf(r, 1, 1, 2, 3)]
	// Half of the sites have only one kind of need and no files, so that their tasks compete more (swarm testing).
	only := oneOf(r, "", "", "", wire.Memory, wire.Memory, wire.Processors)
	s.drawJobs(r, unit, users, only, 3+r.IntN(6))
}

// drawJobs draws so many jobs of the users. Unless only is empty, their small needs are for that thing alone.
func (s *Site) drawJobs(r *rand.Rand, unit time.Duration, users []string, only string, jobs int) {
	period := 20 * unit
	for n := range jobs {
		j := siteJob{user: oneOf(r, users...), name: fmt.Sprint("job", n), on: anywhere, once: r.IntN(8) == 0}
		j.at = 3*time.Second + scaled(period, oneOf(r, 0, 0.1, 1)*r.Float64())
		if n > 0 && r.IntN(2) == 0 { // the same script goes on
			before := s.jobs[len(s.jobs)-1]
			j.user = before.user
			j.at = before.at + scaled(time.Second, r.Float64())
		}
		length := scaled(unit, logUniform(r, 0.3, 3))
		sendsFiles := only == "" && r.IntN(5) == 0
		count := 1
		switch r.IntN(9) {
		case 0, 1: // a list
			j.isList = true
			count = s.slots() * (2 + r.IntN(30))
		case 2, 3: // a loop in a shell, or a steady stream
			count = s.slots() * (2 + r.IntN(20))
		case 4, 5: // a service, or a very long task
			length = oneOf(r, endless, scaled(period, logUniform(r, 0.2, 1)))
			sendsFiles = false
		}
		isLarge := count == 1 && length <= 3*unit && r.IntN(4) > 0 || r.IntN(8) == 0
		if isLarge || r.IntN(3) > 0 || only != "" && r.IntN(2) == 0 {
			j.need = s.drawNeed(r, isLarge, only)
		}
		s.drawPlace(r, &j)
		lines := drawLines(r, min(count, 300), length, sendsFiles)
		if length == endless {
			lines[0].work = endless
		}
		s.addJobs(r, j, lines, oneOf(r, 20*time.Millisecond, length/time.Duration(s.slots())))
	}
}

// addJobs adds a list, or one single task for each line with a pause between them.
func (s *Site) addJobs(r *rand.Rand, j siteJob, lines []siteLine, pause time.Duration) {
	if j.isList {
		j.lines = lines
		s.jobs = append(s.jobs, j)
		return
	}
	memory := j.need.memory
	needsVary := r.IntN(3) == 0
	for _, line := range lines {
		j.lines = []siteLine{line}
		if needsVary {
			j.need.memory = uint64(float64(memory)*logUniform(r, 0.7, 1)) / mib * mib
		}
		s.jobs = append(s.jobs, j)
		j.at += pause
	}
}

// drawNeed returns a need that the offer of at least one machine covers. Unless only is empty, small
// needs are for that thing alone.
func (s *Site) drawNeed(r *rand.Rand, isLarge bool, only string) (need demand) {
	m := oneOf(r, s.machines...)
	share := logUniform(r, 0.08, 0.3)
	if isLarge {
		share = logUniform(r, 0.5, 1.2)
	}
	isAny := only == "" || isLarge
	if only == wire.Memory || isAny && r.IntN(5) > 0 {
		need.memory = min(m.memory, uint64(share*float64(m.room()))/mib*mib)
	}
	if only == wire.Processors || isAny && r.IntN(3) == 0 {
		need.cpus = uint64(min(m.slots, int(math.Ceil(share*float64(m.slots)))))
	}
	if only == "" && r.IntN(5) == 0 {
		need.gpus = min(m.gpus, uint64(math.Ceil(share*float64(m.gpus))))
	}
	return need
}

// drawPlace gives some jobs --on or --exclusive.
func (s *Site) drawPlace(r *rand.Rand, j *siteJob) {
	on := r.IntN(len(s.machines))
	if r.IntN(5) == 0 && s.machines[on].offers(j.need) {
		j.on = on
	}
	if r.IntN(8) == 0 {
		j.exclusive = oneOf(r, "db", "db", "cache")
	}
}

// drawLines returns lines whose work, in most lists with files, follows their sizes.
func drawLines(r *rand.Rand, count int, length time.Duration, sendsFiles bool) []siteLine {
	spread := oneOf(r, 0.02, 0.3, 0.7)
	sizeSpread := oneOf(r, 0, 0.5, 1.2)
	followsSize := r.IntN(4) > 0
	lines := make([]siteLine, count)
	for i := range lines {
		factor := math.Exp(spread * r.NormFloat64())
		if sendsFiles {
			size := min(20, math.Exp(sizeSpread*r.NormFloat64()))
			lines[i].bytes = uint64(size * 4 * mib)
			if followsSize {
				factor = size * math.Exp(0.1*r.NormFloat64())
			}
		}
		lines[i].work = scaled(length, factor)
	}
	return lines
}

// offers reports whether the machine's offer covers a demand.
func (m *siteMachine) offers(d demand) bool {
	return d.cpus <= uint64(m.slots) && d.gpus <= m.gpus && d.memory <= m.memory
}

// String describes the machines and the jobs, and of a loop the first task.
func (s *Site) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d", s.Seed)
	for i, m := range s.machines {
		fmt.Fprintf(&b, "\n%s: %d slots of speed %g, %d GPUs, %d of %d MiB left, disk %d KiB, link %d with %.0f KiB/s",
			memberName(i), m.slots, m.speed, m.gpus, m.room()/mib, m.memory/mib, m.disk.size>>10, m.link, s.links[m.link]/1024)
		if m.disk.hasQuota {
			b.WriteString("\n  it reports a large disk")
		}
		for _, f := range m.disk.fills {
			fmt.Fprintf(&b, "\n  other programs take %d KiB of the disk from %.1f to %.1f s", f.bytes>>10, f.from.Seconds(), f.until.Seconds())
		}
	}
	for _, e := range s.elections {
		fmt.Fprintf(&b, "\nno leader from %.1f to %.1f s", e.from.Seconds(), e.until.Seconds())
	}
	described := map[string]bool{}
	for _, j := range s.jobs {
		if !described[j.name] {
			fmt.Fprintf(&b, "\n%v", &j)
		}
		described[j.name] = true
	}
	return b.String()
}

func (j *siteJob) String() string {
	text := fmt.Sprintf("%s of %s at %.1f s (%d × %.1f s, cpus=%d gpu=%d mem=%dM", j.name, j.user, j.at.Seconds(),
		len(j.lines), j.lines[0].work.Seconds(), j.need.cpus, j.need.gpus, j.need.memory/mib)
	if j.on != anywhere {
		text += " --on " + memberName(j.on)
	}
	if j.exclusive != "" {
		text += " --exclusive " + j.exclusive
	}
	switch j.priority {
	case lowPriority:
		text += " --priority low"
	case highPriority:
		text += " --priority high"
	}
	if j.lines[0].bytes > 0 {
		text += " --send"
	}
	return text + ")"
}
