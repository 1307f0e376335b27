package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"hb/core/api"
)

// silenceLimit is how long tasks may stand still during an outage before one of them must name the machine.
const silenceLimit = 45 * time.Second

// A downMachine is the victim of an outage that has not ended yet.
type downMachine struct {
	*node
	host     int
	progress time.Time // when the outage began, or the log last grew
	logged   int       // the length of the log at that time
	named    time.Time // when a task first said that it waits for the machine
}

// members returns the members that run, in a random order.
func (r *pipelineRun) members() []*node {
	up := slices.DeleteFunc(slices.Clone(r.nodes[:batchWorker]), func(n *node) bool { return n.Cmd == nil })
	r.random.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
	return up
}

func (r *pipelineRun) member() *node { return r.members()[0] }

// cutPower ends all processes of a machine. Its next start is a new boot.
func (r *pipelineRun) cutPower(host int) {
	n := r.nodes[host]
	r.kill(n)
	r.lan.signalAll(host, syscall.SIGKILL)
	r.home.noteLoss(n.Name)
	r.mayHaveLost = true
	if err := os.Remove(filepath.Join(n.Dir, "boot_id")); err != nil {
		r.t.Fatal(err)
	}
}

// bringUp starts a node again, and waits until the cluster answers.
func (r *pipelineRun) bringUp(n *node) {
	r.start(n)
	r.must(n, "wait", "ready", "--timeout", "60s")
	r.awaitLeader()
}

func (r *pipelineRun) awaitLeader() {
	for _, n := range r.members() {
		r.leader(n)
	}
}

// restartIfDue carries out the next restart of the plan, once enough lines have begun.
// It waits for the end of an outage, so that a majority of the voters stays up.
func (r *pipelineRun) restartIfDue() {
	if len(r.restarts) == 0 || r.down != nil {
		return
	}
	restart := r.restarts[0]
	if strings.Count(r.home.log(), "begin ") < restart.after {
		return
	}
	r.restarts = r.restarts[1:]
	n := r.nodes[restart.host]
	if n.Cmd == nil {
		return // The machine was forgotten.
	}
	if restart.reboot {
		r.record("reboots", "%s reboots", n.Name)
		r.cutPower(restart.host)
	} else {
		r.record("restarts of a node", "the node %s restarts", n.Name)
		r.kill(n)
	}
	r.bringUp(n)
}

// takeDown begins the outage on a host.
func (r *pipelineRun) takeDown(host int) {
	n := r.nodes[host]
	r.record("outages", "%s goes down", n.Name)
	r.struck = true
	r.powerOff(r.lan, n)
	r.down = &downMachine{node: n, host: host, progress: time.Now()}
	r.awaitLeader()
	if r.plan.outage == outageGone && r.plan.forgetAtOnce {
		r.endOutage()
	}
}

// strikeIfDue begins the outage on a machine that has results for the held stage, if there is one yet.
func (r *pipelineRun) strikeIfDue() {
	if r.struck || r.plan.held == 0 {
		return
	}
	var hosts []int
	for _, e := range r.home.events() {
		isSource := func(source stageSource) bool { return r.plan.stages[source.stage].name == e.stage }
		if e.what == "done" && slices.ContainsFunc(r.plan.stages[r.plan.held].from, isSource) {
			hosts = append(hosts, slices.IndexFunc(r.nodes, func(n *node) bool { return n.Name == e.machine }))
		}
	}
	// A pool cannot do without its only worker.
	needsWorker := slices.ContainsFunc(r.plan.stages, func(s pipelineStage) bool { return s.onWorker })
	if r.plan.outage == outageGone && needsWorker {
		hosts = slices.DeleteFunc(hosts, func(host int) bool { return host == batchWorker })
	}
	if len(hosts) > 0 {
		r.takeDown(oneOf(r.random, hosts...))
	}
}

// endOutage brings the machine back, or forgets it.
func (r *pipelineRun) endOutage() {
	down := r.down
	r.down = nil
	if r.plan.outage == outageGone {
		r.record("machines forgotten", "%s is forgotten", down.Name)
		r.cutPower(down.host)
		r.must(r.member(), "forget", "--yes", "--force", down.Name, "--timeout", "2m")
		return
	}
	r.record("", "%s returns", down.Name)
	r.lan.plug(down.host, true)
	r.bringUp(down.node)
}

// endOutageIfDue ends the outage once a task says that it waits for the machine.
func (r *pipelineRun) endOutageIfDue(tasks []api.TaskRow) {
	down := r.down
	if down == nil {
		return
	}
	if logged := len(r.home.log()); logged > down.logged {
		down.logged = logged
		down.progress = time.Now()
	}
	for _, row := range tasks {
		if api.IsFinal(row.Status) || !down.named.IsZero() {
			continue
		}
		if why := r.waitsFor(row.ID); r.namesMachine(why, down.host) {
			r.record("waits for a machine", "%s of %s waits: %s", row.ID, row.Name, why)
			down.named = time.Now()
		}
	}
	switch {
	case !down.named.IsZero():
		if time.Since(down.named) >= r.plan.linger {
			r.endOutage()
		}
	case time.Since(down.progress) > silenceLimit:
		r.t.Errorf("nothing has run for %v, and no task says that it waits for %s:\n%s", silenceLimit, down.Name, r.describeUnended())
		r.endOutage()
	}
}

// waitsFor returns what hb task show says about the wait of a task. The JSON of a list leaves that to its elements.
func (r *pipelineRun) waitsFor(id string) string {
	for line := range strings.Lines(r.must(r.member(), "task", "show", id, "--timeout", "60s")) {
		if why, ok := strings.CutPrefix(line, "waiting "); ok {
			return strings.TrimSpace(why)
		}
	}
	return ""
}

// namesMachine reports whether the reason for a wait blames a host. A task of the pool may blame the pool instead.
func (r *pipelineRun) namesMachine(why string, host int) bool {
	words := strings.FieldsFunc(why, func(c rune) bool { return strings.ContainsRune(" ,.:;()", c) })
	return slices.Contains(words, r.nodes[host].Name) || host == batchWorker && slices.Contains(words, "spot")
}
