package daemon

import (
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/linux"
	"hb/core/node/tasks"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
	"hb/netutil"
)

// callers is the state about the users of the local socket that outlasts a reload.
type callers struct {
	listener atomic.Pointer[control.Listener] // nil before the socket is served
	refusals refusalLog
}

// judgeCaller returns who is at the other end of a connection, and that user's rights.
func (d *daemon) judgeCaller(conn net.Conn) control.Caller {
	peer, err := netutil.PeerOf(conn.(*net.UnixConn))
	if err != nil {
		return control.Caller{Who: "whoever the kernel does not name"} // the peer is gone
	}
	g := d.gate.Load()
	submitter := sync.OnceValue(func() string {
		if peer.UID != g.tasks() {
			return ""
		}
		return d.submitterOfProcess(peer.PID)
	})
	return control.Caller{
		Right: g.of(peer), Who: fmt.Sprintf("user %d", peer.UID), OwnersOnly: g.ownersOnly,
		Name:   sync.OnceValue(func() string { return linux.UserName(peer.UID) }),
		Output: g.open || slices.ContainsFunc(g.output, func(has grant) bool { return has.means(peer) }),
		TaskOf: submitter,
		RunsAs: func(spec *wire.Spec) bool {
			if peer.UID == g.tasks() { // all submitters share this user
				return spec.GetBy() != "" && spec.By == submitter()
			}
			return g.runsAs(peer.UID, spec)
		},
		InGroup: func(name string) bool {
			id, err := groupID(name)
			return err == nil && id != nobody && grant{id: id, group: true}.means(peer)
		},
		Audit: func(refusal bool, text string) {
			if refusal {
				d.callers.refusals.write(peer.UID, text, d.audit)
			} else {
				d.audit(text)
			}
		},
	}
}

func (d *daemon) audit(text string) { d.logger.line(false, "audit: "+text) }

// submitterOfProcess returns who submitted the task that a process belongs to, or "" if it
// belongs to none. The process's environment only says where to look: the task counts if the
// process is in the session of its attempt, or descends from a process that is.
func (d *daemon) submitterOfProcess(pid int) string {
	id, err := core.ParseTaskID(runnerd.Getenv(pid, "HB_TASK_ID"))
	if err != nil {
		if id, err = core.ParseTaskID(runnerd.Getenv(runnerd.Session(pid), "HB_TASK_ID")); err != nil {
			return ""
		}
	}
	t, _ := (<-d.Ask(d.ctx, tasks.Get{Task: id})).Body.(*wire.Task)
	if t == nil || ledger.OpenAttempt(t) == nil {
		return ""
	}
	if leader := d.awaitLeader(core.Fence(ledger.OpenAttempt(t).Fence)); leader == 0 || !runnerd.InSession(pid, leader) {
		return ""
	}
	return t.Spec.GetBy()
}

// awaitLeader returns the process ID of an attempt on this machine, or 0. The runner process
// reports it only some milliseconds after the start, and a task may ask sooner.
func (d *daemon) awaitLeader(f core.Fence) int {
	const pause, tries = 10 * time.Millisecond, 300
	for range tries {
		if pid, here := d.tasks.live.leader(f); pid != 0 || !here {
			return pid
		}
		select {
		case <-time.After(pause):
		case <-d.ctx.Done():
			return 0
		}
	}
	return 0
}

// Of one user's refusals, refusalsPerPeriod reach the journal in each refusalPeriod.
const (
	refusalsPerPeriod = 20
	refusalPeriod     = time.Minute
)

// refusalLog keeps one user from flooding the journal with refusals.
type refusalLog struct {
	mu     sync.Mutex
	counts map[int]int // in the current period, by user ID
}

// write passes a refusal to log, or counts it and reports the count when the period ends.
func (l *refusalLog) write(uid int, text string, log func(string)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counts == nil {
		l.counts = map[int]int{}
	}
	if l.counts[uid]++; l.counts[uid] == 1 {
		time.AfterFunc(refusalPeriod, func() { l.endPeriod(uid, log) })
	}
	if l.counts[uid] <= refusalsPerPeriod {
		log(text)
	}
}

func (l *refusalLog) endPeriod(uid int, log func(string)) {
	l.mu.Lock()
	more := l.counts[uid] - refusalsPerPeriod
	delete(l.counts, uid)
	l.mu.Unlock()
	if more > 0 {
		log(fmt.Sprintf("user %s was refused %d more times in the last minute", linux.UserName(uid), more))
	}
}
