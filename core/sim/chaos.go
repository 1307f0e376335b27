package sim

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"time"

	"hb/core"
	"hb/core/node"
)

// chaos lets things go wrong, one after the other and often several at once,
// until it is over. Every fault ends by itself.
type chaos struct {
	w      *World
	luck   *rand.Rand
	faults Faults
	end    moment
	kinds  []func(*chaos)
	// count says how many faults there were.
	count int
	wound wound
	// oneVoter says that an operator has asked for a single voter, whose disk must stay sound.
	oneVoter bool
}

// A faultKind is a weight of Faults, and the fault that it stands for.
type faultKind struct {
	weight *int
	strike func(*chaos)
}

func (f *Faults) kinds() []faultKind {
	return []faultKind{
		{&f.Pause, (*chaos).pause}, {&f.Kill, (*chaos).kill}, {&f.Runner, (*chaos).runner}, {&f.Power, (*chaos).power},
		{&f.Blackout, (*chaos).blackout}, {&f.Partition, (*chaos).partition}, {&f.OneWay, (*chaos).oneWay}, {&f.Loss, (*chaos).loss},
		{&f.SlowDisk, (*chaos).slowDisk}, {&f.Clock, (*chaos).clock}, {&f.Stop, (*chaos).stop}, {&f.Rot, (*chaos).rot},
		{&f.Wipe, (*chaos).wipe}, {&f.FailSync, (*chaos).failSync}, {&f.Full, (*chaos).full}, {&f.WrongClock, (*chaos).wrongClock},
		{&f.RollBack, (*chaos).rollBack}, {&f.Sever, (*chaos).sever}, {&f.Move, (*chaos).move}, {&f.Removal, (*chaos).removal},
		{&f.Reload, (*chaos).reload}, {&f.Firewall, (*chaos).firewall}, {&f.Link, (*chaos).link}, {&f.Stall, (*chaos).stall},
		{&f.HungDisk, (*chaos).hungDisk}, {&f.SlowStorage, (*chaos).slowStorage}, {&f.Freeze, (*chaos).freeze}, {&f.Voters, (*chaos).changeVoters},
		{&f.Leave, (*chaos).leave},
	}
}

// newChaos makes faults from now until the end.
func newChaos(w *World, f Faults, end moment) *chaos {
	c := &chaos{w: w, luck: w.chance("faults"), faults: f, end: end}
	for _, kind := range f.kinds() {
		for range *kind.weight {
			c.kinds = append(c.kinds, kind.strike)
		}
	}
	if len(c.kinds) > 0 {
		c.wait()
	}
	return c
}

func (c *chaos) wait() {
	c.w.after(time.Duration(c.luck.ExpFloat64()*float64(c.w.options.Faults.Every)), func() {
		if c.w.now >= c.end {
			return
		}
		c.count++
		c.kinds[c.luck.IntN(len(c.kinds))](c)
		c.wait()
	})
}

// lasting draws how long a fault lasts: often short, sometimes longer than any
// lease, never beyond the end.
func (c *chaos) lasting() time.Duration {
	if c.luck.IntN(25) == 0 {
		return max(0, min(core.Lease+time.Duration(c.luck.Int64N(int64(2*core.Lease))), c.end-c.w.now))
	}
	mean := or(c.faults.Length, 2*time.Second)
	d := 20*time.Millisecond + time.Duration(c.luck.ExpFloat64()*float64(mean))
	return max(0, min(d, 4*mean, c.end-c.w.now))
}

// victim is any host, the leader twice as often as its share.
func (c *chaos) victim() int {
	i := c.luck.IntN(len(c.w.hosts) + 1)
	if i < len(c.w.hosts) {
		return i
	}
	return max(0, c.w.Leader())
}

func (c *chaos) pause() { c.w.Pause(c.victim(), c.lasting()) }

func (c *chaos) kill() {
	i := c.victim()
	c.w.Kill(i)
	c.w.after(c.lasting(), func() { c.w.Restart(i) })
}

func (c *chaos) stall() { c.w.StallRunner(c.victim(), min(5*c.lasting(), c.end-c.w.now)) }

// runner ends a runner process, alone or with its node.
func (c *chaos) runner() {
	i := c.victim()
	both := c.luck.IntN(2) == 0
	if both {
		c.w.Kill(i)
	}
	c.w.KillRunner(i)
	if both {
		c.w.after(c.lasting(), func() { c.w.Restart(i) })
	}
}

// power cuts a host's power, now or in the middle of what its disk does next.
func (c *chaos) power() {
	i, lasting := c.victim(), c.lasting()
	if c.lost() {
		c.kill()
		return
	}
	back := func() {
		c.w.PowerCut(i)
		c.w.after(lasting, func() { c.w.Restart(i) })
	}
	if c.luck.IntN(2) == 0 {
		back()
		return
	}
	c.w.PowerCutIn(i, c.luck.IntN(20))
	c.w.after(min(time.Second, c.end-c.w.now), back)
}

// blackout cuts all power, often while the disks write a large entry. It may also damage one of them.
func (c *chaos) blackout() {
	const warning = 20 * time.Millisecond
	if c.luck.IntN(2) == 0 || c.w.now+warning >= c.end {
		c.cutAllPower()
		return
	}
	for i := range c.w.hosts {
		c.w.StallDisk(i, 2*warning)
	}
	c.w.Ask(c.victim(), node.AppendNote{Text: bytes.Repeat(fmt.Append(nil, "fault ", c.count), 500)})
	c.w.after(warning, c.cutAllPower)
}

func (c *chaos) cutAllPower() {
	if c.lost() {
		return
	}
	if c.faults.Rot > 0 && c.luck.IntN(2) == 0 {
		c.rot()
	}
	for i := range c.w.hosts {
		c.w.PowerCut(i)
		c.w.after(c.lasting(), func() { c.w.Restart(i) })
	}
}

func (c *chaos) stop() {
	i, h := c.victim(), c.w.hosts
	if c.luck.IntN(2) == 0 {
		c.w.ShutdownToRestart(i)
	} else {
		c.w.Shutdown(i)
	}
	life := h[i].life
	c.w.after(c.lasting(), func() {
		if h[i].life == life && h[i].up() {
			c.w.Kill(i) // its time to stop is over, as the service manager sees it
		}
		c.w.Restart(i)
	})
}

// partition splits the hosts in two groups of any size.
func (c *chaos) partition() {
	if len(c.w.hosts) < 2 {
		return
	}
	order := c.luck.Perm(len(c.w.hosts))
	at := 1 + c.luck.IntN(len(order)-1)
	groups := [][]int{order[:at], order[at:]}
	c.w.Partition(groups...)
	c.w.after(c.lasting(), func() { eachPair(groups, c.w.network.unblock) })
}

// oneWay cuts one direction between two groups, or of one link.
func (c *chaos) oneWay() {
	if len(c.w.hosts) < 2 {
		return
	}
	order := c.luck.Perm(len(c.w.hosts))
	from, to := order[:1], order[1:]
	switch c.luck.IntN(3) {
	case 0:
		to = order[1:2]
	case 1:
		from, to = to, from
	}
	for _, a := range from {
		for _, b := range to {
			c.w.Cut(a, b)
		}
	}
	c.w.after(c.lasting(), func() {
		for _, a := range from {
			for _, b := range to {
				c.w.network.unblock(a, b)
			}
		}
	})
}

// firewall lasts for longer than others: it takes some seconds until a dial has failed.
func (c *chaos) firewall() {
	i := c.victim()
	c.w.Firewall(i, true)
	c.w.after(min(5*c.lasting(), c.end-c.w.now), func() { c.w.Firewall(i, false) })
}

func (c *chaos) loss() {
	bad := c.w.network.was
	bad.Loss = 0.05 + c.luck.Float64()*0.4
	bad.Duplicate, bad.Reorder = c.luck.Float64()*0.2, c.luck.Float64()*0.3
	bad.Delay += time.Duration(c.luck.Int64N(int64(20 * time.Millisecond)))
	c.w.SetNetwork(bad)
	c.w.after(c.lasting(), func() { c.w.SetNetwork(c.w.network.was) })
}

func (c *chaos) slowDisk() {
	i := c.victim()
	c.w.SlowDisk(i, 10+c.luck.IntN(300))
	c.w.after(c.lasting(), func() { c.w.SlowDisk(i, 1) })
}

func (c *chaos) hungDisk() { c.w.StallDisk(c.victim(), min(10*c.lasting(), c.end-c.w.now)) }

// slowStorage stalls all disks, or makes their syncs take up to five seconds.
func (c *chaos) slowStorage() {
	lasting, stall := min(2*c.lasting(), c.end-c.w.now), c.luck.IntN(3) == 0
	// A snapshot takes three syncs, and must not outlast the faults.
	delay := min(5*time.Second>>c.luck.IntN(6), (c.end-c.w.now-lasting)/3)
	for i := range c.w.hosts {
		if stall {
			c.w.StallDisk(i, lasting)
			continue
		}
		c.w.DelaySyncs(i, delay)
		c.w.after(lasting, func() { c.w.DelaySyncs(i, 0) })
	}
}

func (c *chaos) freeze() {
	lasting := c.lasting()
	for i := range c.w.hosts {
		c.w.Pause(i, lasting)
	}
}

func (c *chaos) clock() {
	c.w.JumpClock(c.victim(), time.Duration(c.luck.Int64N(int64(2*time.Hour)))-time.Hour)
}
