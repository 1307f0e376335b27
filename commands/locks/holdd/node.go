package holdd

import (
	"context"
	"net"
	"strings"
	"time"

	"hb/core/api"
	"hb/core/locks/hold"
	"hb/core/locks/lease"
)

// connected hands a new connection of the stream to the watchdog: if this process is
// killed, the node must not see the stream end while the command runs.
func (h *holder) connected(conn net.Conn) {
	local, ok := conn.(*net.UnixConn)
	if !ok {
		return
	}
	h.conn = local
	if w := h.processes.running[hold.Command]; w != nil {
		w.KeepOpen(local)
	}
}

// withSessions calls f with the sessions of the lock; with none if the node does not say.
func (h *holder) withSessions(f func([]api.LockSession)) {
	session := h.lease.Session()
	go func() {
		ctx, cancel := context.WithTimeout(h.ctx, lease.AnswerWithin)
		defer cancel()
		var sessions []api.LockSession
		if list, err := h.brief.Locks(ctx); err == nil {
			sessions = []api.LockSession{} // nil means that the node has not answered
			for _, l := range list.Locks {
				if l.Name == h.Request.Name {
					sessions = l.Sessions
				}
			}
		}
		h.lease.InSession(session, func() { f(sessions) })
	}()
}

func (h *holder) findHolders() {
	h.withSessions(func(sessions []api.LockSession) {
		var holders []string
		for _, s := range sessions {
			if s.Held && s.Session != h.lease.Session() {
				holders = append(holders, s.Node)
			}
		}
		obstacle := ""
		if sessions != nil && len(sessions) == 0 { // not even this client's request is in the log
			obstacle = "the cluster is slow to write (hb status says why)"
		}
		if !h.lease.Granted() {
			h.Impatient(holders, obstacle)
		}
	})
}

func (h *holder) findPreferred() {
	h.withSessions(func(sessions []api.LockSession) {
		waits := false
		for _, s := range sessions {
			switch {
			case s.Held && (s.Node == h.Options.Prefer || s.Moved):
				return
			case s.Node == h.Options.Prefer && (s.Ready == nil || *s.Ready):
				waits = true
			}
		}
		if waits {
			h.step(hold.Preferred{})
		}
	})
}

// reportUnfit tells the node why this machine cannot run the service. It may run on any goroutine.
func (h *holder) reportUnfit(f hold.Unfit, limit time.Duration) {
	ctx, cancel := context.WithTimeout(h.ctx, limit)
	defer cancel()
	want := api.LockWant{Name: h.Request.Name, Reason: strings.ToValidUTF8(f.Reason, "?"), Tries: f.Tries, Exited: f.Exited}
	_ = h.brief.WantLock(ctx, want) // the report is repeated, and the user has already been told the reason
}
