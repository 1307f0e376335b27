package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/ledger/locktable"
	"hb/core/consensus/replog"
	"hb/core/node"
	"hb/core/node/lifecycle"
	"hb/core/node/locks"
	"hb/core/node/values"
	"hb/core/wire"
)

// startVoters starts a cluster with a number of voters and one more member.
func startVoters(t *testing.T, seed uint64, voters int) *World {
	t.Helper()
	w := New(Options{Seed: seed, Nodes: voters + 1, Voters: voters, Log: replog.Limits{SnapshotEntries: 10_000}})
	t.Cleanup(w.Close)
	w.Start(voters + 1)
	reach(t, w, 20*time.Second, node.Condition{Kind: "members", N: uint64(voters + 1)}, node.Condition{Kind: "voters", N: uint64(voters)})
	pass(t, w, 3*time.Second)
	return w
}

// voterHosts returns the hosts that vote, the leader first.
func voterHosts(w *World) []int {
	return append([]int{w.Leader()}, slices.DeleteFunc(others(w, w.Leader()), func(i int) bool { return !w.votes(i) })...)
}

// writeFor sets a value again and again for d, and returns the number of writes and the time
// of the slowest. None may fail, and a lock with the
// shortest lease must last on every host. It calls begin once the locks are held.
func writeFor(t *testing.T, w *World, at int, d time.Duration, begin func()) (writes int, slowest time.Duration) {
	t.Helper()
	var holds []*Call
	for i, h := range w.hosts {
		holds = append(holds, w.Ask(i, locks.Hold{Name: h.name, Session: locktable.SessionID{1, byte(i)}, Lease: core.LeaseShortest}))
	}
	pass(t, w, 2*time.Second)
	begin()
	for end := w.now + d; w.now < end; writes++ {
		began, c := w.now, w.Ask(at, values.Set{Command: &wire.SetValue{Key: "x", Value: []byte("y")}})
		until(t, w, time.Minute, func() bool { return c.Done })
		if c.Fault() != nil {
			t.Fatalf("write %d failed after %v: %v", writes, w.now-began, c.Fault())
		}
		slowest = max(slowest, w.now-began)
		pass(t, w, 50*time.Millisecond)
	}
	for i, c := range holds {
		if c.Done || len(c.Replies) == 0 {
			t.Errorf("n%d does not hold its lock: %v", i+1, c.Answer())
		}
	}
	return writes, slowest
}

func TestSlowDisksOnAllVotersCostNoLeaderLockOrWrite(t *testing.T) {
	skipIfShort(t)
	const d = 40 * time.Second
	for _, sync := range []time.Duration{300 * time.Millisecond, time.Second, 3 * time.Second, 5 * time.Second} {
		for _, varying := range []bool{false, true} {
			t.Run(fmt.Sprint(sync, " varying=", varying), func(t *testing.T) {
				w := startVoters(t, 1, 3)
				term, voters, luck := w.referee.leaders.latest, voterHosts(w), w.chance("syncs")
				var slow func()
				slow = func() {
					for _, i := range voters {
						w.DelaySyncs(i, sync)
						if varying {
							w.DelaySyncs(i, time.Duration(luck.Int64N(int64(sync))))
						}
					}
					w.after(sync/4, slow)
				}
				writes, _ := writeFor(t, w, luck.IntN(len(w.hosts)), d, slow)
				if want := int(d/(sync+55*time.Millisecond)) - 1; w.referee.leaders.latest != term || !varying && writes < want {
					t.Errorf("%d writes, want %d; term %d has become %d", writes, want, term, w.referee.leaders.latest)
				}
			})
		}
	}
}

func TestAStallOfAllDisksCostsNoLeaderLockOrWrite(t *testing.T) {
	for _, lead := range []time.Duration{0, 200 * time.Millisecond} { // by which the leader's begins sooner and ends later
		w := startVoters(t, 2, 3)
		leader, term := w.Leader(), w.referee.leaders.latest
		writeFor(t, w, (leader+1)%4, 15*time.Second, func() {
			w.StallDisk(leader, 10*time.Second+2*lead)
			for _, i := range others(w, leader) {
				w.after(lead, func() { w.StallDisk(i, 10*time.Second) })
			}
		})
		if w.referee.leaders.latest != term {
			t.Errorf("term %d has become %d", term, w.referee.leaders.latest)
		}
		w.Close()
	}
}

func TestAPauseOfAllMachinesCostsNoLeader(t *testing.T) {
	w := startVoters(t, 3, 3)
	term := w.referee.leaders.latest
	for i := range w.hosts {
		w.Pause(i, 10*time.Second)
	}
	pass(t, w, 20*time.Second)
	setValue(t, w, 0, "after")
	if w.referee.leaders.latest != term {
		t.Errorf("term %d has become %d", term, w.referee.leaders.latest)
	}
}

func TestOneHungDiskDelaysNoWrite(t *testing.T) {
	for k, role := range []string{"leader", "follower"} {
		for _, client := range []int{k, 2} {
			t.Run(fmt.Sprint(role, " local=", client == k), func(t *testing.T) {
				w := startVoters(t, 4, 3)
				hung := voterHosts(w)[k]
				_, slowest := writeFor(t, w, voterHosts(w)[client], 10*time.Second, func() { w.StallDisk(hung, time.Hour) })
				limit := 200 * time.Millisecond
				if role == "leader" && client == k {
					// It cannot acknowledge its successor's first entry, so it gets no more, and
					// each answer waits 2s for the write to be applied locally.
					limit += 2 * time.Second
				}
				if slowest > limit || w.Leader() == hung {
					t.Errorf("a write took %v; the disk of n%d hangs, and n%d leads", slowest, hung+1, w.Leader()+1)
				}
			})
		}
	}
}

func TestALeaderIsReplacedOnSlowDisks(t *testing.T) {
	const s = time.Second
	for _, syncs := range [][]time.Duration{{s, s, s}, {5 * s, 5 * s, 5 * s}, {0, 0, 5 * s}, {3 * s, 3 * s, 3 * s, 3 * s, 3 * s}, {0, 0, s, 4 * s, 5 * s}} {
		for _, how := range []string{"killed", "silent", "transfer"} {
			t.Run(fmt.Sprint(syncs, how), func(t *testing.T) {
				w := startVoters(t, 5, len(syncs))
				voters, term := voterHosts(w), w.referee.leaders.latest
				for k, i := range voters {
					w.DelaySyncs(i, syncs[k])
				}
				var write func()
				write = func() {
					w.Ask(voters[1], node.AppendNote{Text: []byte("load")})
					w.after(s/2, write)
				}
				write()
				pass(t, w, 11*time.Second)
				switch how {
				case "killed":
					w.Kill(voters[0])
				case "silent":
					w.PowerCut(voters[0])
				default:
					w.Ask(voters[0], lifecycle.TransferLeader{To: w.Node(voters[1]).ID()})
				}
				limit := 3*s + 5*slices.Max(syncs)
				if slices.Min(syncs) == 0 { // a fast voter has yet to learn how slow the others are
					limit *= 2
				}
				began := w.Now()
				until(t, w, 3*(3*s+5*slices.Max(syncs)), func() bool { return w.referee.log.term() > term })
				// Four voters may split the vote, by chance. Only that excuses a longer wait, and it costs a term.
				if split := len(syncs) > 3 && w.referee.log.term() > term+1; w.Now()-began > limit && !split {
					t.Errorf("term %d began after %v, want %v", w.referee.log.term(), w.Now()-began, limit)
				}
				if how == "transfer" && slices.Min(syncs) > 0 && (w.Leader() != voters[1] || w.referee.log.term() != term+1) {
					t.Errorf("n%d leads term %d, want n%d in %d", w.Leader()+1, w.referee.log.term(), voters[1]+1, term+1)
				}
			})
		}
	}
}

// The election of the successor takes longer than a stopping node waits in a cluster without a majority.
func TestALeaderAnnouncesItsStopOnSlowDisks(t *testing.T) {
	for _, sync := range []time.Duration{time.Second, 1600 * time.Millisecond, 2 * time.Second, 3 * time.Second} {
		t.Run(sync.String(), func(t *testing.T) {
			w := startVoters(t, 3, 3)
			voters := voterHosts(w)
			id := w.Node(voters[0]).ID()
			for _, i := range voters {
				w.DelaySyncs(i, sync)
			}
			w.Ask(voters[1], node.AppendNote{Text: []byte("measure the disks")})
			pass(t, w, 11*time.Second)
			w.ShutdownToRestart(voters[0])
			var m *wire.Agreed
			until(t, w, 30*time.Second, func() bool {
				m, _ = w.referee.ledger.Directory().Member(id)
				return m.State == directory.Down
			})
			if m.Reason != ledger.Restart {
				t.Errorf("the member is down with the reason %q, want %q", m.Reason, ledger.Restart)
			}
		})
	}
}

// The referee fails the run if the candidate leads.
func TestACandidateIsNotElectedBeforeItsTermIsOnDisk(t *testing.T) {
	w := startVoters(t, 6, 3)
	voters, term := voterHosts(w), w.referee.leaders.latest
	w.StallDisk(voters[1], 3*time.Second)
	w.Ask(voters[0], lifecycle.TransferLeader{To: w.Node(voters[1]).ID()})
	pass(t, w, 2*time.Second)
	if got := w.Node(voters[1]).Part().Term; got != term+1 {
		t.Errorf("the candidate is in term %d, want %d", got, term+1)
	}
}

// A leader that is paused during a write first takes its disk for stalled, and then learns that
// it has been deposed.
func TestALeaderThatWasPausedDuringAWriteIsHealthyAfterwards(t *testing.T) {
	w := startVoters(t, 392, 3)
	leader := w.Leader()
	w.StallDisk(leader, 6*time.Second)
	w.Ask(leader, values.Set{Command: &wire.SetValue{Key: "x", Value: []byte("y")}})
	pass(t, w, 10*time.Millisecond)
	w.Pause(leader, 5*time.Second)
	pass(t, w, 10*time.Second)
	if w.Leader() == leader {
		t.Fatal("the voter that was paused still leads")
	}
	reach(t, w, time.Minute, node.Condition{Kind: "healthy"})
}
