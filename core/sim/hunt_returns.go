package sim

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
)

// reportWait is how long the leader waits for a machine that is back to say which attempts it still has.
const reportWait = 5 * time.Second

// A returnAudit checks that a machine that returns from an outage continues its attempts.
type returnAudit struct {
	oracle    *oracle
	suspended map[core.TaskID]*child // the processes whose tasks went back to the queue while their machine was down
	cameUp    map[int]moment         // by host
}

func newReturnAudit(o *oracle) *returnAudit {
	return &returnAudit{oracle: o, suspended: map[core.TaskID]*child{}, cameUp: map[int]moment{}}
}

// applied follows the log. A new attempt on the same machine would end the old one, so it must wait.
func (a *returnAudit) applied(out *ledger.Outcome) {
	w := a.oracle.w
	for _, m := range out.Members {
		host := w.hostOfNode(m.Row.Id)
		if m.State != directory.Up {
			delete(a.cameUp, host)
		} else if a.cameUp[host] == 0 {
			a.cameUp[host] = w.now
		}
	}
	if out.Verdict != nil || out.Task == nil {
		return
	}
	id := core.TaskID(out.Task.Id)
	if requeue := out.Command.GetRequeue(); requeue != nil {
		k := w.referee.runs.runs[core.Fence(requeue.Fence)]
		if k != nil && out.Task.Status == ledger.Queued && !w.isUp(k.host) && k.Spec.Repeatable() {
			a.suspended[id] = k
		}
		return
	}
	k := a.suspended[id]
	if k == nil || out.Task.Status == ledger.Queued {
		return
	}
	delete(a.suspended, id)
	isHere := out.Command.GetAssign().GetNode() == uint64(w.referee.who[k.host])
	isEarly := a.oracle.conditions.areIdeal() && w.now-a.cameUp[k.host] < reportWait-reportWait/20
	if isHere && isEarly && k.alive && a.isWanted(k) {
		w.fail("a machine that returns continues its attempts", "task %s starts anew on n%d, where it still runs", id, k.host+1)
	}
}

// exited checks a process that has ended.
func (a *returnAudit) exited(k *child) {
	if a.suspended[k.Task] == k && k.signal != 0 && a.isWanted(k) {
		a.oracle.w.fail("a machine that returns continues its attempts", "n%d kills task %s, which waits in the queue", k.host+1, k.Task)
	}
}

// isWanted reports whether nothing but the outage has happened to a process.
func (a *returnAudit) isWanted(k *child) bool {
	o := a.oracle
	isEvicted := o.machines[k.host].evicted >= k.Fence.Index() || o.w.rowOf(k.host).Drained
	isEnding := o.faults.had(k.host, k.begin-recoveryTime, blowStop) || k.isOverTime(o.w.now) || o.diedAtStart(k)
	mayLoseItsPlace := k.Spec.Parallel > 0 || k.Spec.Need != nil
	return !isEvicted && !isEnding && !mayLoseItsPlace
}
