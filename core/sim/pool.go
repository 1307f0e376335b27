package sim

import (
	"bytes"
	"math/rand/v2"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/lifecycle"
	"hb/core/node/locks"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/node/workers"
	"hb/core/wire"
)

// poolMembers is the number of members in a cluster with workers.
const poolMembers = 3

// newPool returns a running cluster of poolMembers voters and n workers.
func newPool(o Options, n int) *World {
	w := New(Options{Seed: o.Seed, Nodes: poolMembers + n, Workers: n, DownAfter: o.DownAfter, Sealed: true, Trace: o.Trace, Watch: o.Watch, hashed: true})
	w.Start(len(w.hosts))
	for i := range poolMembers {
		w.insist(i, status.Await{Conditions: []node.Condition{{Kind: "ready"}, {Kind: "voters", N: poolMembers}, {Kind: "workers", N: uint64(n)}}})
	}
	return w
}

// PoolDrill runs tasks on two honest workers and a liar while machines and links fail. It adds its
// hash to r.
func PoolDrill(o Options, r *Report) error { return runPoolDrill(newPool(o, 3), o, r) }

// runPoolDrill is PoolDrill in a world that it closes.
func runPoolDrill(w *World, o Options, r *Report) error {
	defer w.Close()
	w.insist(0, values.Set{Command: &wire.SetValue{Key: "app/url", Value: []byte(private)}})
	w.insist(0, values.Set{Command: &wire.SetValue{Key: "password", Value: []byte(private)}, Secret: true})
	checkCalls(w)
	hogs := startHogs(w)
	luck := w.chance("pool")
	var submits []*Call
	for range 12 {
		for range 3 {
			submits = append(submits, w.Ask(luck.IntN(poolMembers), tasks.Submit{Task: w.mintTask(), Spec: poolTask(luck)}))
		}
		_ = w.For(time.Duration(luck.Int64N(int64(2 * time.Second)))) // the world keeps an error
		poolFault(w, luck)
		checkSnapshot(w, maxLiarBytes)
	}
	ended := func() bool { return w.referee.ledger.Open() == 1+hogElements }
	if w.For(maxPoolFault) == nil && !w.advance(ended, 3*patience) {
		w.fail("every acknowledged task ends", "with workers: %v %v", w.referee.ledger.OpenGrants(), w.referee.ledger.QueuedTasks())
	}
	checkPool(w, submits)
	if w.Err() == nil {
		checkLiarsEnd(w, hogs)
		checkReports(w)
	}
	r.Hash ^= w.Hash()
	if w.broken != nil {
		w.broken.Replay = replayCommand(o.withDefaults())
	}
	return w.Err()
}

const (
	// hogElements is how many tasks the liar gives back again and again.
	hogElements = 2
	// maxHonestBytes exceeds what the ledger of PoolDrill takes without the liar.
	maxHonestBytes = 100 << 10
	// maxLiarBytes adds the largest record of each hog, with an open attempt.
	maxLiarBytes = maxHonestBytes + hogElements*(330<<10)
)

// startHogs submits an array for the liar, once the ledger has its definition.
func startHogs(w *World) core.TaskID {
	spec := &wire.Spec{Name: hog, Pool: liarPool, Array: hogElements}
	defined := func() bool {
		m, _ := w.referee.ledger.Directory().Member(w.hosts[len(w.hosts)-1].workerID())
		return ledger.DefinitionOf(spec, m.GetOffer()) != nil
	}
	if !w.advance(defined, patience) {
		w.fail("a worker's offer reaches the log", "the liar does not define %s", hog)
	}
	id := w.mintTask()
	w.insist(0, tasks.Submit{Task: id, Spec: spec})
	return id
}

// checkSnapshot checks that the ledger has at most limit bytes, and decodes to itself.
func checkSnapshot(w *World, limit int) {
	encoded := w.referee.ledger.Encode()
	if len(encoded) > limit {
		w.fail("what a worker adds to the ledger is bounded", "it has %d bytes, want at most %d", len(encoded), limit)
	}
	loaded, err := ledger.Decode(encoded)
	if err != nil {
		w.fail("every snapshot loads", "%v", err)
	} else if !bytes.Equal(loaded.Encode(), encoded) {
		w.fail("every snapshot loads", "the ledger at %d decodes to another one", loaded.Applied())
	}
}

// checkLiarsEnd checks that the members have their rolling run while the liar never ends its own,
// and that the ledger is small again once the liar is forgotten.
func checkLiarsEnd(w *World, hogs core.TaskID) {
	liar := w.hosts[len(w.hosts)-1]
	workers := uint64(len(w.hosts) - poolMembers)
	w.insist(0, status.Await{Conditions: []node.Condition{{Kind: "healthy"}, {Kind: "workers", N: workers}}})
	attempted := func() bool { return ledger.NextAttempt(w.Task(ledger.ElementID(hogs, hogElements))) > 12 }
	if !w.advance(attempted, 10*patience) {
		w.fail("a task that is given back is granted again", "%s", w.Task(ledger.ElementID(hogs, hogElements)).Reason)
	}
	checkSnapshot(w, maxLiarBytes)

	stuck, run := w.mintTask(), w.mintTask()
	w.insist(0, tasks.Submit{Task: stuck, Spec: &wire.Spec{Name: hog, Pool: liarPool, All: true, Parallel: 1, Turns: &wire.Turns{}}})
	if !w.advance(func() bool { return w.referee.ledger.Running(stuck) > 0 }, 3*patience) {
		w.fail("every acknowledged task ends", "the liar's turn does not begin: %v", w.Task(stuck))
	}
	w.insist(0, tasks.Cancel{Task: stuck})
	w.insist(0, tasks.Submit{Task: run, Spec: &wire.Spec{Name: Work, Argv: []string{Work}, All: true, Parallel: 1, Turns: &wire.Turns{}}})
	if !w.advance(func() bool { return w.Task(run).GetStatus() == ledger.Succeeded }, patience) {
		w.fail("a worker holds up only its pool", "the members' rolling run is %v", w.Task(run))
	}

	w.Foresee(liar.i, core.CodeBadInput)
	w.insist(0, node.Forget{Node: liar.workerID(), Force: true})
	if !w.advance(func() bool { return w.referee.ledger.Granted() == 0 }, patience) {
		w.fail("a forgotten worker holds nothing", "%d grants are open", w.referee.ledger.Granted())
	}
	checkSnapshot(w, maxHonestBytes)
}

// checkCalls makes the requests by which a daemon serves connections to and from workers.
func checkCalls(w *World) {
	honest, liar := w.hosts[poolMembers].workerID(), w.hosts[len(w.hosts)-1].workerID()
	for i := range poolMembers {
		w.insist(i, workers.GetLoads{})
		w.insist(i, workers.Call{Worker: honest, Number: 1})
		w.insist(i, workers.Crowded{Pool: liarPool})
		stranger := w.Ask(i, workers.Admit{Peer: workers.Peer{ID: honest, Key: workers.Key{1}}}) // its ID, with another key
		w.advance(func() bool { return stranger.Done }, patience)
		if a, ok := stranger.Answer().(workers.Admission); !ok || a.Pool != "" {
			w.fail("only a worker's key admits it", "%s answers %v", w.hosts[i].name, stranger.Answer())
		}
		refused := []node.Request{
			node.CheckCaller{Peer: liar}, workers.CheckBlob{Worker: liar, Blob: make([]byte, 32)}, workers.CheckResults{Worker: liar, Fence: 1},
			workers.CheckGrant{Worker: liar, Task: core.TaskID{1}},
		}
		for _, q := range refused {
			if c := w.Ask(i, q); !w.advance(func() bool { return c.Done }, patience) || c.Fault() == nil {
				w.fail("a worker gets only the files of its own tasks", "%s does not refuse %T", w.hosts[i].name, q)
			}
		}
	}
}

func poolTask(luck *rand.Rand) *wire.Spec {
	runs := time.Duration(luck.Int64N(int64(2 * time.Second))).String()
	spec := &wire.Spec{Name: "job", Argv: []string{Work, runs, "out=" + private}, Pool: honestPool}
	switch luck.IntN(8) {
	case 0:
		spec.Pool = ""
	case 1:
		spec.Pool, spec.Argv = liarPool, spec.Argv[:2]
	case 2:
		spec.Once = true
	case 3, 4:
		spec.Exclusive = "key"
	case 5:
		spec.Array, spec.Argv[1] = 10, "5ms"
	case 6:
		spec = &wire.Spec{Name: "steal", Pool: liarPool}
	case 7: // it may outlast an outage, and has output that its record cannot hold
		spec.Argv[1] = time.Duration(luck.Int64N(int64(maxPoolFault * 3 / 2))).String()
		spec.Argv = append(spec.Argv, "err="+private)
	}
	return spec
}

// maxPoolFault is the longest fault of PoolDrill. It exceeds a lease and a worker's timeout.
const maxPoolFault = 16 * time.Second

func poolFault(w *World, luck *rand.Rand) {
	i, lasts := luck.IntN(len(w.hosts)), maxPoolFault>>luck.IntN(6)
	switch luck.IntN(9) {
	case 0:
		w.Kill(i)
	case 1:
		w.PowerCut(i)
	case 2:
		w.Pause(i, lasts)
	case 3:
		w.ShutdownToRestart(i)
	case 4:
		w.Shutdown(i)
	case 5:
		w.KillRunner(i)
	case 6:
		for member := range poolMembers {
			w.Cut(i, member)
			w.after(lasts, func() { w.network.unblock(i, member) })
		}
	case 7: // the honest pool loses its line, so that nobody else can take its tasks
		eachPair([][]int{{0, 1, 2}, {3, 4}}, func(a, b int) {
			w.Cut(a, b)
			w.after(maxPoolFault, func() { w.network.unblock(a, b) })
		})
	}
	for _, delay := range []time.Duration{lasts, maxPoolFault + time.Second, time.Minute} { // a stop takes its time
		w.after(delay, func() { w.Restart(i) })
	}
}

// checkPool checks that the liar has changed nothing but its own row and attempts.
func checkPool(w *World, submits []*Call) {
	state := w.referee.ledger
	w.referee.check("the ledger is sound", ledger.Check(state))
	for _, c := range submits {
		if a, ok := c.Answer().(tasks.Submitted); ok {
			if t := w.Task(a.Task); t.GetStatus() != ledger.Succeeded && !t.GetSpec().GetOnce() {
				w.fail("a task that may run again succeeds", "%v", t)
			}
		}
	}
	for _, h := range w.hosts[:len(w.hosts)-1] {
		if m, _ := state.Directory().Member(core.NodeID(w.identityOf(h.i, 0).Node)); m.GetDrained() || m.GetOffer().GetRunOnce() {
			w.fail("a worker changes only its own row", "%v", m)
		}
	}
	if n := len(state.Authority().DatagramKey().GetWraps()); n > poolMembers*lives || len(state.Directory().Members()) != poolMembers {
		w.fail("no worker gets a key or a place among the members", "%d copies of the key; members %v", n, state.Directory().Members())
	}
}

// checkReports checks that a member answers the requests that its daemon and its services make by themselves.
func checkReports(w *World) {
	for _, q := range []node.Request{
		tasks.GetCopyNotes{}, tasks.ReportCopies{}, lifecycle.ConfirmLeave{}, locks.Want{Name: "web", Reason: "its check fails"},
	} {
		call := w.Ask(0, q)
		if !w.advance(func() bool { return call.Done }, patience) {
			w.fail("every client has its answer", "%T has none", q)
		}
	}
}
