package main

// mutant is a bug that somebody might make.
type mutant struct {
	name    string
	changes []change
}

// mutants are the planted bugs, each a lie about one promise of the house.
var mutants = []mutant{
	{"the log replies before the sync", []change{{
		"core/consensus/replog/disk.go",
		"	p.records = nil\n	l.disk.pending = append(l.disk.pending, p)\n",
		"	p.records = nil\n	l.deliver(p.replies)\n	p.replies = nil\n	l.disk.pending = append(l.disk.pending, p)\n",
	}}},
	{"a voter forgets its vote over a restart", []change{{
		"core/consensus/replog/log.go",
		"	term, vote := from.Hard.GetTerm(), from.Hard.GetVote()\n	if last",
		"	term, vote := from.Hard.GetTerm(), uint64(0)\n	if last",
	}}},
	{"the log on disk drops the newest hard state", []change{{
		"core/consensus/store/wal.go",
		"		t.hard = h\n",
		"		if t.hard == nil || h.GetTerm() == t.hard.GetTerm() {\n			t.hard = h\n		}\n",
	}}},
	{"a sync of the log syncs nothing", []change{{
		"core/consensus/store/store.go",
		"	return cmp.Or(s.wal.sync(), s.wal.altered)\n",
		"	return nil\n",
	}}},
	{"apply grants although a grant is open", []change{{
		"core/consensus/ledger/tasks.go",
		"	case old.Status != Queued:\n",
		"	case old.Status == Cancelling || IsFinal(old.Status):\n",
	}, {
		"core/consensus/ledger/tasks.go",
		"	case c.Attempt != NextAttempt(old):\n",
		"	case c.Attempt == 0:\n",
	}, {
		// The leader alone never proposes such a grant; its plan goes first.
		"core/tasks/dispatch/start.go",
		"	if known || keyed || planned {",
		"	if keyed && (known || planned) {",
	}}},
	{"a result with a stale fence counts", []change{{
		"core/consensus/ledger/attempts.go",
		"	if open := OpenAttempt(o.Task); open == nil || open.Fence != c.Fence {\n		s.finishLate",
		"	if open := OpenAttempt(o.Task); open == nil {\n		s.finishLate",
	}}},
	{"a lock is taken from a client that trusts in its lease", []change{{
		"core/locks/lock/machine.go",
		"	strayAfter = core.Lease\n",
		"	strayAfter = core.Lease / 2\n",
	}}},
	{"holder: a deposed node releases at once", []change{{
		"core/locks/lock/client.go",
		"	m.lose(c, why)\n	m.strays[c.session] = now\n",
		"	m.lose(c, why)\n	m.strays[c.session] = now.Add(-strayAfter)\n",
	}}},
	{"holder: a broken connection releases a remote lock", []change{{
		"core/locks/lock/client.go",
		"		if c.pulse.remote && (c.told != 0 || c.returned) {\n",
		"		if c.pulse.remote && c.told == 0 && c.returned {\n",
	}}},
	{"holder: it releases before its command has ended", []change{{
		"core/locks/hold/machine.go",
		"	if m.procs[Command].running {\n		m.terminate(Command)\n",
		"	if m.terminate(Command); m.procs[Command].running && m.lease.expired {\n",
	}}},
	{"holder: the lease counts from the answer", []change{{
		"core/locks/hold/lease.go",
		"	m.extend(ev.Fence, ev.Sent.Add(ev.Left))\n",
		"	m.extend(ev.Fence, m.now.Add(ev.Left))\n",
	}}},
	{"holder: the watchdog is not armed", []change{{
		"core/locks/hold/lease.go",
		"		m.put(Deadline{Kill: l.until.Add(-m.scaled(killBefore)), Last: l.until.Add(-m.scaled(lastBefore))})\n",
		"		m.put(Deadline{})\n",
	}}},
	{"holder: the command starts beside the standby", []change{{
		"core/locks/hold/machine.go",
		"		m.terminate(Standby)\n		return\n",
		"		m.terminate(Standby)\n",
	}}},
	{"holder: it takes an address that is in use", []change{{
		"core/locks/hold/address.go",
		"	case conflict == \"\":\n",
		"	case a.conflict == \"\":\n",
	}}},
	{"holder: it keeps the lock without a carrier", []change{{
		"core/locks/hold/address.go",
		"		m.giveUp(problem)\n		m.removeAddress()\n",
		"		m.removeAddress()\n",
	}}},
	{"holder: a standby that is not ready takes over", []change{{
		"core/consensus/ledger/locktable/grant.go",
		"	return l.Succession.GetLast() == 0 || ",
		"	return node != 0 || ",
	}}},
	{"a read is answered without a quorum", []change{{
		"core/node/commit/read.go",
		"		p.host.StepLog(replog.Read{Ticket: r.ticket})\n",
		"		p.ReadAnswered(r.ticket, ReadIndex{OK: true, Index: p.view.Log().Commit(), Term: p.view.Log().Term(), Leader: p.view.ID()})\n",
	}}},
	{"a read without a quorum, seen by clients alone", []change{{
		"core/node/commit/read.go",
		"		p.host.StepLog(replog.Read{Ticket: r.ticket})\n",
		"		p.ReadAnswered(r.ticket, ReadIndex{OK: true, Index: p.view.Log().Commit(), Term: p.view.Log().Term(), Leader: p.view.ID()})\n",
	}, {
		// The referee, who knows the log, is sent off: the history must do.
		"core/sim/referee.go",
		"		r.check(\"a confirmed leader leads\", r.reads.leader(c.seen, a.Term))\n",
		"",
	}, {
		"core/sim/referee.go",
		"		r.check(\"reads are linearizable\", r.reads.task(c.seen, ask.Task, t, gone))\n",
		"		_, _, _ = ask, t, gone\n",
	}}},
	{"a fence is only its index", []change{{
		"core/ids.go",
		"return Fence(index<<20 | uint64(position))",
		"return Fence(index<<20 | uint64(position)&0)",
	}}},
	{"what an earlier run left is not ended", []change{{
		"core/tasks/supervise/machine.go",
		"			m.put(Reap{s})\n",
		"			m.answer(&wire.FromRunner_Gone{Gone: uint64(f)})\n",
	}}},
}
