package daemon

import (
	"fmt"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/daemon/resources"
	"hb/core/machinekit/overload"
	"hb/core/node"
)

// measure reports the machine's load and clock to the node, and paces the garbage collector,
// until the node ends. A sample that fails is skipped.
func (d *daemon) measure(p *pace) {
	s, err := resources.NewSampler(resources.Options{DataDir: d.options.Config.Node.Data, Dev: d.options.Dev, TaskProcesses: d.tasks.Processes})
	if err != nil {
		d.logger.line(true, fmt.Sprintf("this node cannot measure the load of its machine: %v", err))
		return
	}
	defer s.Close()
	c := newCollector()
	diskDue := make(chan struct{}, 1)
	defer close(diskDue)
	go d.measureDisk(diskDue) // nobody waits for it, because a file system may hang for good
	for n := 1; ; n++ {
		c.look(collections())
		if load, err := s.Sample(); err == nil {
			d.queue.tell(node.Measured{Load: load, Waiting: s.Waiting()})
		}
		select {
		case diskDue <- struct{}{}:
		default:
		}
		if n%clockEvery == 0 {
			d.queue.tell(node.Clock{Offset: wallOffset()})
		}
		select {
		case <-p.due:
		case <-d.ctx.Done():
			return
		}
	}
}

// measureDisk measures the room for the files of tasks whenever that is due, and reports each change to the node.
func (d *daemon) measureDisk(due <-chan struct{}) {
	gauge := d.NewRoomGauge(d.results.NewCounter())
	var last *node.DiskMeasured
	for range due {
		bytes, removed, err := gauge.Measure()
		measured := node.DiskMeasured{Bytes: bytes, Removed: removed}
		if err == nil && (last == nil || measured != *last) {
			last = &measured
			d.queue.tell(measured)
		}
	}
}

const (
	// samplePeriod is the detector's default period: a fresher figure would
	// have nothing to ride on. A sample is taken when the loop is awake anyway:
	// most of what an idle node costs is waking up.
	samplePeriod = time.Second
	// clockEvery is after how many samples the wall clock is told anew: it may
	// have been set.
	clockEvery = 5
)

// pace is how the loop tells the sampler that it is awake.
type pace struct {
	due  chan struct{}
	last core.Instant // when a sample was last due; the loop's own
}

func newPace() *pace { return &pace{due: make(chan struct{}, 1)} }

// step notes one step, and wakes the sampler if it has slept long enough.
func (p *pace) step(now core.Instant) {
	if now.Sub(p.last) < samplePeriod {
		return
	}
	p.last = now
	select {
	case p.due <- struct{}{}:
	default:
	}
}

// A sharedSlack lets other goroutines read the slack of the node's gauge, which belongs to
// the loop.
type sharedSlack struct {
	gauge overload.Gauge
	nanos atomic.Int64
	delay atomic.Int64 // the gauge's Delay
}

// publish must be called by the loop.
func (s *sharedSlack) publish() {
	s.nanos.Store(int64(s.gauge.Slack()))
	s.delay.Store(int64(s.gauge.Delay()))
}

func (s *sharedSlack) get() time.Duration { return time.Duration(s.nanos.Load()) }
