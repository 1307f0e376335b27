package cluster

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// A batchFault is what happens to the victim of a run.
type batchFault string

const (
	batchKill   batchFault = "kill"   // The machine loses its power.
	batchFreeze batchFault = "freeze" // All processes of the machine stop.
	batchCut    batchFault = "cut"    // The machine loses its network.

	// batchRestart kills the caller's own node early in the batch, and starts it again.
	batchRestart batchFault = "restart"
)

// batchWorker is the worker's host number. The members have the numbers below it.
const batchWorker = 3

// batchRate is the rate at which the machines other than the victim send.
const batchRate = "40mbit"

// A batchPlan holds the choices of one run, which all follow from its seed.
type batchPlan struct {
	seed   uint64
	fault  batchFault
	caller int    // the host on which the batch is typed
	leader int    // the host that leads when the batch starts
	victim int    // the host that suffers the fault
	rate   string // the rate at which the victim sends

	// The moment of the fault is a point of the batch's progress, so that it falls into the batch
	// however fast the computer is. If upload is set, the fault comes when the caller's machine has sent
	// so many percent of the inputs' compressed size. Otherwise it comes when so many percent of the results have arrived.
	upload  bool
	percent int64
	// If midLine is set, the fault also waits until a line of the victim has delivered only a part of its results.
	midLine bool

	outage time.Duration // how long the fault lasts; 0 means until hb has exited
}

// drawBatchPlan returns the plan for a seed. Any twelve consecutive seeds
// aim each kind of fault once at the leader, and twice at another machine.
func drawBatchPlan(seed uint64) batchPlan {
	random := rand.New(rand.NewPCG(seed, 1))
	members := random.Perm(batchWorker)
	faults := []batchFault{batchKill, batchFreeze, batchCut, batchRestart}
	// A slow link keeps the victim's results under way for seconds.
	rates := []string{"2mbit", "2mbit", "4mbit", "8mbit"}
	p := batchPlan{
		seed:    seed,
		fault:   faults[seed/3%4],
		caller:  members[0],
		victim:  members[1],
		rate:    rates[random.IntN(len(rates))],
		percent: 1 + random.Int64N(90),
	}
	if p.fault == batchRestart {
		// The slow link is now the caller's, so the safety copy of the inputs takes seconds.
		p.victim = p.caller
		p.leader = members[seed%3]
		p.percent = 1 + p.percent/6
		p.outage = time.Duration(100+random.IntN(8000)) * time.Millisecond
		return p
	}
	switch {
	case seed%3 == 0:
		p.leader = p.victim
	case random.IntN(3) == 0:
		p.victim = batchWorker
		p.leader = members[random.IntN(3)]
	default:
		p.leader = members[2*random.IntN(2)]
	}
	if random.IntN(4) == 0 {
		// The inputs go to several machines, so the caller's machine sends more than their size.
		p.upload = true
		p.percent *= 2
	} else if p.victim != batchWorker && random.IntN(4) > 0 {
		p.midLine = true
		p.percent = 1 + p.percent/2
	}
	// Some victims return before the end of hb's wait of 30 s, and some return just after it.
	switch random.IntN(6) {
	case 0:
		p.outage = time.Duration(1000+random.IntN(27000)) * time.Millisecond
	case 1:
		p.outage = time.Duration(30000+random.IntN(8000)) * time.Millisecond
	}
	return p
}

// batchHostName returns the name of the node on a host.
func batchHostName(host int) string {
	if host == batchWorker {
		return "w1"
	}
	return fmt.Sprintf("n%d", host+1)
}

func (p batchPlan) String() string {
	moment := fmt.Sprintf("%d%% of the results have arrived", p.percent)
	if p.upload {
		moment = fmt.Sprintf("%d%% of the inputs' compressed size is sent", p.percent)
	}
	if p.midLine {
		moment += " and one of its lines is half here"
	}
	outage := "good"
	if p.outage > 0 {
		outage = p.outage.String()
	}
	return fmt.Sprintf("seed %d: %s %s (%s) for %s when %s; caller %s, leader %s",
		p.seed, p.fault, batchHostName(p.victim), p.rate, outage, moment, batchHostName(p.caller), batchHostName(p.leader))
}

func TestBatchPlansOnlyRestartTheCallerAndAimAThirdAtTheLeader(t *testing.T) {
	leaders := map[batchFault]int{}
	for seed := range uint64(1200) {
		p := drawBatchPlan(seed)
		if (p.victim == p.caller) != (p.fault == batchRestart) {
			t.Errorf("%v: want the caller as the victim of restarts, and of no other fault", p)
		}
		if p.victim == p.leader {
			leaders[p.fault]++
		}
	}
	for _, fault := range []batchFault{batchKill, batchFreeze, batchCut, batchRestart} {
		if leaders[fault] != 100 {
			t.Errorf("%d of 1200 plans aim a %s at the leader, want 100", leaders[fault], fault)
		}
	}
}
