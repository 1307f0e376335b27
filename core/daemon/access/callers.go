package access

import (
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/linux"
	"hb/core/linux/proc"
	"hb/core/node/tasks"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
	"hb/netutil"
)

// identify returns who is at the other end of a connection, and that user's rights.
func (s *Socket) identify(conn net.Conn) control.Caller {
	peer, err := netutil.PeerOf(conn.(*net.UnixConn))
	if err != nil {
		return control.Caller{Who: "whoever the kernel does not name"} // the peer is gone
	}
	rights := s.rights.Load()
	task := sync.OnceValue(func() *wire.Task { return s.taskOfProcess(peer.PID) })
	submitter := sync.OnceValue(func() string {
		if peer.UID != rights.taskUID() {
			return ""
		}
		return task().GetSpec().GetBy()
	})
	return control.Caller{
		Right: rights.of(peer), Who: fmt.Sprintf("user %d", peer.UID), OwnersOnly: rights.ownersOnly,
		PID:          peer.PID,
		AsSubmitters: rights.asSubmitters,
		Name:         sync.OnceValue(func() string { return linux.UserName(peer.UID) }),
		Output:       rights.outputForAll || slices.ContainsFunc(rights.output, func(g grant) bool { return g.matches(peer) }),
		TaskOf:       submitter,
		Task:         task,
		Attempt:      func() core.Fence { return s.attemptOfProcess(peer.PID) },
		RunsAs: func(spec *wire.Spec) bool {
			if peer.UID == rights.taskUID() { // all submitters share this user
				return spec.GetBy() != "" && spec.By == submitter()
			}
			return rights.runsAs(peer.UID, spec)
		},
		InGroup: func(name string) bool {
			id, err := groupID(name)
			return err == nil && id != service.Nobody && grant{id: id, group: true}.matches(peer)
		},
		Audit: func(refusal bool, text string) {
			if refusal {
				s.refusals.write(peer.UID, text, s.audit)
			} else {
				s.audit(text)
			}
		},
	}
}

func (s *Socket) audit(text string) { s.env.Log(false, "audit: "+text) }

// taskOfProcess returns the task that a process belongs to, or nil. For an element, it returns the whole
// task. The process's environment only says where to look: the task counts if the
// process is in the session of its attempt, or descends from a process that is.
func (s *Socket) taskOfProcess(pid int) *wire.Task {
	id, err := core.ParseTaskID(proc.Getenv(pid, "HB_TASK_ID"))
	if err != nil {
		if id, err = core.ParseTaskID(proc.Getenv(proc.Session(pid), "HB_TASK_ID")); err != nil {
			return nil
		}
	}
	t, _ := (<-s.env.Ask(s.env.Context, tasks.Get{Task: id})).Body.(*wire.Task)
	if t == nil || ledger.OpenAttempt(t) == nil {
		return nil
	}
	if leader := s.awaitPID(core.Fence(ledger.OpenAttempt(t).Fence)); leader == 0 || !proc.InSession(pid, leader) {
		return nil
	}
	if t.N > 0 {
		t, _ = (<-s.env.Ask(s.env.Context, tasks.Get{Task: core.TaskID(t.Parent), SpecOnly: true})).Body.(*wire.Task)
	}
	return t
}

// attemptOfProcess returns the attempt of this node that a process belongs to, or 0.
func (s *Socket) attemptOfProcess(pid int) core.Fence {
	for _, f := range runnerlink.ClaimedFences(pid) {
		leader := s.awaitPID(f)
		if leader != 0 && proc.InSession(pid, leader) {
			return f
		}
	}
	return 0
}

// awaitPID returns the process ID of an attempt on this machine, or 0. The runner process
// reports it only some milliseconds after the start, and a task may ask sooner.
func (s *Socket) awaitPID(f core.Fence) int {
	const pause, tries = 10 * time.Millisecond, 300
	for range tries {
		if pid, here := s.options.AttemptPID(f); pid != 0 || !here {
			return pid
		}
		if !s.env.Sleep(pause) {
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
