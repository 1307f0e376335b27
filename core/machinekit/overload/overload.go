// Package overload measures how short of processor time a node is.
//
// A process that waits for a processor is late for its timers. If it kept its pace, it
// would take slow peers for dead, retry what is merely queued, and so add to the load. With
// hundreds of nodes on a few cores, that feedback never ends. So a node has one [Gauge],
// and all protocols follow one rule: each timeout, and each pause between two pieces of
// optional work, is longer by the gauge's slack. Commits and answers never wait for it,
// and probes and heartbeats overtake all other work. The price is later detection: the connections
// that show a killed node at once may take a minute to open.
//
// The slack is ten times the recent delay, for which there are three kinds of evidence. Late
// timers show a CPU quota or a crowded hypervisor. Time spent in the run queue shows a crowded kernel,
// which wakes idle processes on time while busy ones, such as a leader, starve. Datagrams
// that wait for the node show that it takes in more than it can handle. There is no
// slack on a machine that is merely busy, nor after a single pause, however long: the
// estimate can only double with each late timer.
//
// A few nodes cannot overload each other. If they run late, the cause is a backup, a quota or
// another program, and waiting for longer than the delay would only slow a failover down. So the
// slack exceeds the delay only as far as the cluster's own work can explain it. That work grows
// with the square of the cluster's size.
package overload

import (
	"time"

	"hb/core"
)

const (
	// onTime is the lateness that counts as none.
	onTime = 15 * time.Millisecond
	// perWaiting is the delay that each thread causes that waits for the same core.
	perWaiting = 5 * time.Millisecond
	// usualWaitShare is the part of the time for which a node may wait for a processor on a
	// machine that is merely busy.
	usualWaitShare = 20
	// factor is the ratio of slack to delay.
	factor = 10
	// perPair is the processor time that one machine may cost another, about a TLS handshake.
	perPair = time.Millisecond
	// MaxSlack is the greatest slack.
	MaxSlack = time.Minute
	// minHalfLife and maxHalfLife bound how fast the estimate falls once timers are on time.
	// In between, the slack is its own half-life: work that it has put off is still to come.
	minHalfLife, maxHalfLife = 2 * time.Second, 10 * time.Second
)

// A Gauge estimates how long a node waits for a processor. The zero Gauge is ready for use, and a
// nil Gauge never has slack.
type Gauge struct {
	late     time.Duration
	slack    time.Duration
	machines int          // 0 if unknown
	at       core.Instant // of the last observation
}

// SetMachines sets the size of the cluster. With 0, the gauge assumes a large one.
func (g *Gauge) SetMachines(n int) { g.machines = n }

// Observe records that a timer that was due at one time has fired at another. Only the
// first observation of an instant counts.
func (g *Gauge) Observe(now, due core.Instant) {
	if now > g.at {
		g.raise(now, min(now.Sub(due), max(2*g.late, onTime)))
	}
}

// ObserveQueue records the [WaitRatio] of this process.
func (g *Gauge) ObserveQueue(now core.Instant, waiting int) {
	g.raise(now, time.Duration(waiting)*perWaiting)
}

// ObserveBacklog records that a datagram has waited for the node. If peers are as slow, a
// round trip takes twice that, and the slack of a large cluster is twice that again.
func (g *Gauge) ObserveBacklog(now core.Instant, waited time.Duration) {
	if delay := 4 * waited / factor; delay > max(g.late, 2*onTime) {
		g.raise(now, min(delay, max(2*g.late, onTime)))
	}
}

// raise lets the estimates decay until now, and makes them cover delay.
func (g *Gauge) raise(now core.Instant, delay time.Duration) {
	delay = min(delay, MaxSlack/factor)
	elapsed := now.Sub(g.at)
	half := min(max(minHalfLife, g.Slack()), maxHalfLife)
	g.late = max(decay(g.late, elapsed, half), delay)
	g.slack = max(decay(g.slack, elapsed, half), g.slackFor(delay))
	g.at = now
}

// decay returns what is left of d after some time, with a given half-life.
func decay(d, elapsed, half time.Duration) time.Duration {
	d >>= elapsed / half
	return d - time.Duration(float64(d)*float64(elapsed%half)/float64(2*half))
}

// slackFor returns the slack that a delay needs.
func (g *Gauge) slackFor(delay time.Duration) time.Duration {
	if g.machines == 0 {
		return factor * delay
	}
	n := time.Duration(g.machines)
	return max(delay, min(factor*delay, n*n*perPair))
}

// Slack returns how much longer timeouts and pauses must be now.
func (g *Gauge) Slack() time.Duration {
	if g == nil || g.slack <= factor*onTime {
		return 0
	}
	return g.slack
}

// Delay returns how late the node has recently been, whether or not that needs any slack.
func (g *Gauge) Delay() time.Duration { return g.late }

// WaitRatio returns the ratio of waiting to running in an interval, without the usual waiting.
// Under a fair scheduler it is the number of threads that compete for each core.
func WaitRatio(ran, waited, interval time.Duration) int {
	return int(max(0, waited-max(interval, time.Second)/usualWaitShare) / max(ran, 2*time.Millisecond))
}
