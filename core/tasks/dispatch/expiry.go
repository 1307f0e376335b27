package dispatch

import (
	"time"

	"hb/core"
	"hb/core/wire"
)

const (
	// ExpireEvery is how often the leader looks for old records.
	ExpireEvery = time.Minute
	// expireMost bounds the records of one Expire.
	expireMost = 1024
	// moveAfter is how soon an Expire follows an entry that left too many ended tasks in the ledger.
	moveAfter = 20 * time.Millisecond
)

// cleanUp drops what has grown old, in the ledger and in the soft state, if that is due.
func (m *Machine) cleanUp(now core.Instant) {
	if now < m.nextExpiry {
		return
	}
	m.nextExpiry = now.Add(ExpireEvery)
	m.proposeExpiry()
	m.chooser.ForgetEndedLists()
	m.chooser.ForgetRefusals(now)
	m.endAbsences(now)
}

// proposeExpiry drops old records, some at a time.
func (m *Machine) proposeExpiry() {
	l := m.opt.Ledger()
	ids := l.Due(m.opt.Wall(), expireMost)
	if len(ids) == 0 && !l.KeysDue(m.opt.Wall()) && !l.Overfull() { // any entry moves records to the history
		return
	}
	expire := &wire.Expire{}
	for _, id := range ids {
		expire.Tasks = append(expire.Tasks, id[:])
	}
	m.propose(&wire.Command{Body: &wire.Command_Expire{Expire: expire}})
}
