package sim

import (
	"time"

	"hb/core/machinekit/overload"
	"hb/core/node"
)

// What things cost on one core. The figures are rounded from a profile of 100 real nodes
// on two cores, where caches are always cold.
const (
	costStart     = 35 * time.Millisecond
	costWakeUp    = 250 * time.Microsecond // for each turn on the processor
	costStep      = 50 * time.Microsecond
	costPacket    = 100 * time.Microsecond // for sending a datagram or a frame
	costKiB       = 100 * time.Microsecond // for each KiB of a frame that arrives
	costHandshake = 1500 * time.Microsecond
	costAppend    = time.Millisecond

	timeSlice = 3 * time.Millisecond
)

// A cpu is the processor that all hosts share if Options.Cores is set. Hosts with work
// take turns of at most one time slice. A nil cpu is infinitely fast.
type cpu struct {
	w     *World
	cores float64
	ready []*host // waiting for a turn
	busy  bool
	tasks map[*host]*process
}

// A process is the work of one host.
type process struct {
	work   []func()
	debt   time.Duration // charged, and not yet paid for by turns
	queued bool          // it has a turn, or waits for one
	used   time.Duration

	since       moment        // when it began to wait for its turn
	ran, waited time.Duration // since the last call of waiting
}

func newCPU(w *World) *cpu {
	if w.options.Cores == 0 {
		return nil
	}
	return &cpu{w: w, cores: w.options.Cores, tasks: map[*host]*process{}}
}

// wake makes sure that a host gets a turn.
func (c *cpu) wake(h *host) *process {
	p := c.tasks[h]
	if p == nil {
		p = &process{}
		c.tasks[h] = p
	}
	if !p.queued {
		p.queued, p.since, c.ready = true, c.w.now, append(c.ready, h)
	}
	if !c.busy {
		c.busy = true
		c.w.after(0, c.turn)
	}
	return p
}

// run calls do when the host's process has paid for its earlier work, unless it ends first.
func (c *cpu) run(h *host, do func()) {
	if c == nil {
		do()
		return
	}
	p, life := c.wake(h), h.life
	p.work = append(p.work, func() {
		if h.up() && h.life == life {
			do()
		}
	})
}

// charge delays a host's further work by a cost.
func (c *cpu) charge(h *host, cost time.Duration) {
	if c != nil {
		c.wake(h).debt += cost
	}
}

// chargeStep charges h the processor time of handling ev and performing its effects.
func (c *cpu) chargeStep(h *host, ev node.Event, effects []node.Effect) {
	if c == nil {
		return
	}
	cost := costStep
	if f, is := ev.(node.Frame); is {
		cost += costKiB * time.Duration(len(f.Data)) / 1024
	}
	for _, f := range effects {
		switch f.(type) {
		case node.SendDatagram, node.SendBeacon, node.SendFrame:
			cost += costPacket
		case node.Append, node.SaveSnapshot, node.SaveIdentity:
			cost += costAppend
		}
	}
	c.charge(h, cost)
}

// turn gives the processor to the host that has waited longest.
func (c *cpu) turn() {
	if c.busy = len(c.ready) > 0; !c.busy {
		return
	}
	h := c.ready[0]
	c.ready = c.ready[1:]
	p := c.tasks[h]
	for p.debt < timeSlice && len(p.work) > 0 {
		do := p.work[0]
		p.work = p.work[1:]
		do()
	}
	used := costWakeUp + min(p.debt, timeSlice)
	p.debt, p.used = p.debt-min(p.debt, timeSlice), p.used+used
	p.ran, p.waited = p.ran+time.Duration(float64(used)/min(c.cores, 1)), p.waited+c.w.now-p.since
	c.w.after(time.Duration(float64(used)/c.cores), func() {
		if p.queued = p.debt > 0 || len(p.work) > 0; p.queued {
			p.since, c.ready = c.w.now, append(c.ready, h)
		}
		c.turn()
	})
}

// waiting returns the ratio of waiting to running of a host since the last call.
func (c *cpu) waiting(h *host) int {
	if c == nil {
		return 0
	}
	p := c.tasks[h]
	ratio := overload.WaitRatio(p.ran, p.waited, measureEvery)
	p.ran, p.waited = 0, 0
	return ratio
}

// CPUTime returns the processor time that all hosts have used; 0 without Options.Cores.
func (w *World) CPUTime() (sum time.Duration) {
	if w.cpu != nil {
		for _, p := range w.cpu.tasks {
			sum += p.used
		}
	}
	return sum
}
