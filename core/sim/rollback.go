package sim

import (
	"slices"
	"time"

	"hb/core/node/tasks"
	"hb/core/wire"
)

// RollBack cuts a host's power and gives it the disk of a backup. It stays down.
func (w *World) RollBack(i int, backup *Disk) {
	w.PowerCut(i)
	w.trace.note(w.hosts[i], "its disk is put back to an earlier copy")
	w.PutBack(i, backup)
	delete(w.referee.who, i) // the copy may have another identity
}

// rollBack copies the disk of a running host, has the host start a --once task, and puts the
// copy back. Raft survives that only if the other voters have all that the disk has promised
// since, so the host waits for that, or keeps its disk.
func (c *chaos) rollBack() {
	w, i := c.w, c.victim()
	h := w.hosts[i]
	if !h.up() || !w.hasThreeVoters() || h.part.Joint || !slices.Equal(h.part.Voters, w.furthest().part.Voters) {
		return
	}
	backup, life, voters := w.Backup(i), h.life, h.part.Voters
	w.Ask(i, tasks.Submit{Task: w.mintTask(), Spec: &wire.Spec{Name: "pay", Argv: []string{Work, "3s"}, Once: true, On: h.name}})
	w.after(min(c.lasting(), c.end-w.now), func() {
		if h.life != life || !h.up() || c.lost() || w.now >= c.end {
			return
		}
		c.inflict(i, func() {
			w.PowerCut(i)
			giveUp := min(w.now+time.Second, c.end)
			var try func()
			try = func() {
				switch {
				case h.life != life:
					return // something else has started it
				case c.othersHoldAll(h) && slices.Equal(w.furthest().part.Voters, voters):
					w.RollBack(i, backup)
				case w.now < giveUp:
					w.after(20*time.Millisecond, try)
					return
				}
				w.Restart(i)
			}
			try()
		})
	})
}

// othersHoldAll reports whether all voters but a host run, and have applied every entry and
// seen every term that any host has.
func (c *chaos) othersHoldAll(but *host) bool {
	last, voters := uint64(0), c.w.furthest().part.Voters
	for _, h := range c.w.hosts {
		if last = max(last, h.part.Last); h.part.Term > c.w.referee.log.term() {
			return false
		}
	}
	missing := len(voters)
	for _, h := range c.w.hosts {
		if slices.Contains(voters, h.part.Raft) && (h == but || h.up() && h.part.Applied >= last) {
			missing--
		}
	}
	return missing == 0 && c.w.hasThreeVoters()
}
