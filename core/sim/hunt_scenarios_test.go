package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/sim/simtest"
	"hb/core/wire"
)

// These tests keep what the hunt has found. A changed hunt draws other worlds from its seeds, so each names
// its cluster and its faults. The clients and the judges are the hunt's.

// playScene runs play in a hunt on several seeds.
func playScene(t *testing.T, counts simtest.Counts, setup huntSetup, play func(*hunt)) {
	simtest.Each(t, counts, func(t *testing.T, seed uint64) {
		if _, err := playHunt(Options{Seed: seed, Trace: simtest.Trace()}, setup, chance(seed, "hunt"), play); err != nil {
			t.Fatal(err)
		}
	})
}

// follower returns the nth member after the leader.
func (h *hunt) follower(n int) int { return (h.leader + n) % h.w.members() }

// The first member suspects the others while nobody hears it. Its suspicions must not be ripe when it is back.
func TestAMuteAccuserShortensNoSuspicion(t *testing.T) {
	playScene(t, simtest.Counts{Short: 2, Full: 12, First: 1}, huntSetup{Members: 5, Voters: 5}, func(h *hunt) {
		for i := range 4 {
			victim := h.follower(2 + i%3)
			h.faults.begin(blow{kind: blowMute, host: h.follower(1)}, 5800*time.Millisecond)
			h.wait(5700 * time.Millisecond)
			h.faults.begin(blow{kind: blowMute, host: victim}, 2200*time.Millisecond)
			h.wait(unsteadyMemory)
		}
	})
}

// The leader has no stream to either voter, and must not blame the healthy one.
func TestALeaderWithoutStreamsPutsNobodyDown(t *testing.T) {
	playScene(t, simtest.Counts{Short: 2, Full: 12, First: 1}, huntSetup{Members: 3, Voters: 3}, func(h *hunt) {
		for range 4 {
			first := h.leader
			h.faults.begin(blow{kind: blowDeaf, host: first}, 4*time.Second)
			h.wait(3850 * time.Millisecond)
			third := 3 - first - h.leader
			h.faults.begin(blow{kind: blowNoTCP, host: h.leader}, 3950*time.Millisecond)
			h.wait(2800 * time.Millisecond)
			h.faults.begin(blow{kind: blowNoTCP, host: third % 3}, 3950*time.Millisecond)
			h.wait(unsteadyMemory)
		}
	})
}

// Three voters take turns to lose their link, and accuse the two healthy members each time.
func TestUnsteadyMembersMakeNoOtherUnsteady(t *testing.T) {
	playScene(t, simtest.Counts{Short: 1, Full: 8, First: 1}, huntSetup{Members: 5, Voters: 5}, func(h *hunt) {
		for i := range 90 {
			h.faults.begin(blow{kind: blowUnplug, host: 2 + i%3}, 1400*time.Millisecond)
			h.wait(2 * time.Second)
		}
	})
}

// A leader without a link probes every member, because none answers it. Its link returns just before those probes end.
func TestLeadersThatAreUnpluggedInTurnMakeNoOtherUnsteady(t *testing.T) {
	playScene(t, simtest.Counts{Short: 2, Full: 12, First: 1}, huntSetup{Members: 5, Voters: 5}, func(h *hunt) {
		const healthy = 0
		for i := range 30 {
			if h.leader == healthy {
				h.faults.begin(blow{kind: blowTransfer, host: h.follower(1)}, 0)
			} else {
				h.faults.begin(blow{kind: blowUnplug, host: h.leader}, time.Duration(1400+i%3*50)*time.Millisecond)
			}
			h.wait(3800 * time.Millisecond)
		}
	})
}

// Each leg of a tunnel backs off like any connection, and must not outlast the outage by as long again.
func TestAMemberBehindARelayOutlastsShortOutagesOfTheOnlyVoter(t *testing.T) {
	playScene(t, simtest.Counts{Short: 2, Full: 8, First: 1}, huntSetup{Members: 3, Voters: 1}, func(h *hunt) {
		h.faults.begin(blow{kind: blowLinkTCP, host: h.follower(1), peer: h.leader}, 140*time.Second)
		h.wait(5 * time.Second)
		for range 20 {
			h.faults.begin(blow{kind: blowUnplug, host: h.leader}, 3500*time.Millisecond)
			h.wait(6550 * time.Millisecond)
		}
	})
}

// thinLeader has a leader whose link carries only a little more than its clients bring in.
func thinLeader(loss float64) huntSetup {
	return huntSetup{Members: 5, Voters: 5, Workers: 2, Conditions: huntConditions{ThinLink: 32_000, Loss: loss}}
}

// submitLarge submits a task of 6 KB each second for some time.
func (h *hunt) submitLarge(length time.Duration) {
	for at := time.Duration(0); at < length; at += time.Second {
		h.w.after(at, func() { h.clients.submitPrinting(h.clients.anyMember(), 200) })
	}
}

// A backlog builds up, and a connection breaks in it. The leader's own repeats must not keep it from draining.
func TestAThinLeaderWorksOffItsBacklog(t *testing.T) {
	playScene(t, simtest.Counts{Short: 1, Full: 4, First: 1}, thinLeader(0), func(h *hunt) {
		h.submitLarge(25 * time.Second)
		h.wait(15 * time.Second)
		h.faults.begin(blow{kind: blowDisk, host: h.leader}, 6*time.Second)
		h.wait(12 * time.Second)
		h.faults.begin(blow{kind: blowLinkReset, host: h.leader, peer: h.follower(3)}, time.Second)
		h.wait(5 * time.Second)
	})
}

// The same leader stands still again and again, on a lossy network.
func TestAThinLeaderThatFreezesWorksOffItsBacklog(t *testing.T) {
	playScene(t, simtest.Counts{Short: 1, Full: 4, First: 1}, thinLeader(0.005), func(h *hunt) {
		h.submitLarge(25 * time.Second)
		for range 4 {
			h.wait(16 * time.Second)
			h.faults.begin(blow{kind: blowFreeze, host: 0}, 1500*time.Millisecond)
		}
	})
}

func TestALargeEntryThatIsLostReachesABareMajority(t *testing.T) {
	playScene(t, simtest.Counts{Short: 2, Full: 8, First: 1}, huntSetup{Members: 3, Voters: 3}, (*hunt).loseAppends)
}

// A member that is cut off calls one peer dead and suspects the other, and returns as that one leaves.
func TestAnAccuserThatWasCutOffShortensNoSuspicion(t *testing.T) {
	playScene(t, simtest.Counts{Short: 2, Full: 12, First: 1}, huntSetup{Members: 3, Voters: 3}, func(h *hunt) {
		for _, length := range []time.Duration{3100 * time.Millisecond, 4950 * time.Millisecond, 4650 * time.Millisecond} {
			for range 3 {
				h.faults.begin(blow{kind: blowUnplug, host: h.leader}, length)
				h.wait(length - time.Duration(h.luck.Int64N(int64(600*time.Millisecond))))
			}
			h.wait(unsteadyMemory)
		}
	})
}

// The grants of large tasks fill the leader's link for longer than a lease. Their leases must pass them.
func TestLeasedTasksRunOnceBehindTheLeadersBacklog(t *testing.T) {
	for _, pool := range []string{"", honestPool} {
		t.Run("pool="+pool, func(t *testing.T) {
			simtest.Each(t, simtest.Counts{Short: 1, Full: 3, First: 1}, func(t *testing.T, seed uint64) {
				w := New(Options{Seed: seed, Nodes: 5, Workers: 2, Sealed: true, Slots: 32, Trace: simtest.Trace()})
				defer w.Close()
				w.Start(len(w.hosts))
				w.insist(0, status.Await{Conditions: []node.Condition{{Kind: "voters", N: 3}, {Kind: "workers", N: 2}}})
				pass(t, w, 3*time.Second)
				leader := w.Leader()
				w.network.thin = &thinLink{host: w.hosts[leader], bytesPerSecond: 32_000}
				const elements = 64
				id := w.mintTask()
				w.insist(leader, tasks.Submit{Task: id, Spec: &wire.Spec{
					Name: "job", Argv: []string{Work, "15s"}, Env: []string{"X=" + strings.Repeat("x", 14_000)},
					Array: elements, Pool: pool, AtMost: []*wire.Amount{{Name: "key", Amount: elements}},
				}})
				starts := 0
				w.referee.onStart = func(*child) { starts++ }
				w.referee.onOutcome = func(o *ledger.Outcome) {
					if r := o.Command.GetRequeue(); r != nil {
						t.Errorf("a task is taken back: %s", r.Reason)
					}
				}
				until(t, w, 2*time.Minute, func() bool { return w.Task(id).GetStatus() == ledger.Succeeded })
				if starts > elements {
					t.Errorf("%d starts, want %d", starts, elements)
				}
			})
		})
	}
}

// A member without a vote may wait for new entries at a former leader that applies none, because its disk hangs.
func TestAHungDiskFailsNoReadOfAnotherMember(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 2, Full: 12, First: 1}, func(t *testing.T, seed uint64) {
		w := New(Options{Seed: seed, Nodes: 9, Voters: 3, Trace: simtest.Trace()})
		defer w.Close()
		w.Start(len(w.hosts))
		w.insist(0, status.Await{Conditions: []node.Condition{{Kind: "members", N: 9}, {Kind: "voters", N: 3}}})
		for host := 0; host < len(w.hosts); host += 2 {
			w.WatchValues(host, "key") // so these members wait before they read
		}
		for range 4 {
			pass(t, w, 15*time.Second)
			victim := w.Leader()
			w.StallDisk(victim, 15*time.Second)
			w.insist(victim, node.AppendNote{Text: []byte("first")})
			pass(t, w, 4*time.Second)
			for range 10 {
				pass(t, w, 200*time.Millisecond)
				w.insist(w.Leader(), node.AppendNote{Text: []byte("news")})
				var reads []*Call
				for host := range w.hosts {
					if host != victim {
						reads = append(reads, w.Ask(host, values.Get{Keys: []string{"key"}, Agreed: true}))
					}
				}
				// That is half of the time that a read may take.
				until(t, w, time.Second, func() bool { return !slices.ContainsFunc(reads, func(c *Call) bool { return !c.Done }) })
			}
		}
	})
}

// The voter is replaced, and cannot learn of that while its disk hangs.
func TestAReplacedVoterWhoseDiskHangsTakesWrites(t *testing.T) {
	playScene(t, simtest.Counts{Short: 1, Full: 6, First: 1}, huntSetup{Members: 5, Voters: 3}, func(h *hunt) {
		victim := h.leader
		h.faults.begin(blow{kind: blowDisk, host: victim}, 32*time.Second)
		h.clients.submit(victim)
		h.wait(time.Second)
		h.faults.begin(blow{kind: blowDisk, host: victim}, 45*time.Second) // so one sync gets through in between
		for range 100 {
			h.wait(500 * time.Millisecond)
			set := &wire.SetValue{Key: "key", Value: []byte("value")}
			h.clients.ask(victim, values.Set{Command: set}, func(*Call) {})
		}
	})
}

// A former leader gets its TCP back as the new one loses it, and is elected again.
func TestALeaderBlamesNobodyForItsOwnTimeWithoutTCP(t *testing.T) {
	playScene(t, simtest.Counts{Short: 2, Full: 12, First: 1}, huntSetup{Members: 3, Voters: 3}, func(h *hunt) {
		for range 4 {
			h.faults.begin(blow{kind: blowNoTCP, host: h.leader}, 4330*time.Millisecond)
			h.wait(4350 * time.Millisecond)
			h.faults.begin(blow{kind: blowNoTCP, host: h.leader}, 10*time.Second)
			h.wait(unsteadyMemory)
		}
	})
}

// narrowLink gives a host the thinnest link of the hunt from now on.
func (h *hunt) narrowLink(host int) {
	const bytesPerSecond = 32_000
	h.oracle.conditions = huntConditions{ThinLink: bytesPerSecond, Victim: host}
	h.w.network.thin = &thinLink{host: h.w.hosts[host], bytesPerSecond: bytesPerSecond}
}

// keepTasks submits a short and a long task to one member, and waits for their ends. The run fails if the leader
// takes any task without its runner's word, even where the oracle would blame the thin link.
func (h *hunt) keepTasks(host int) {
	w := h.w
	w.referee.onOutcome = func(o *ledger.Outcome) {
		if r := o.Command.GetRequeue(); r.GetAbandoned() && o.Verdict == nil {
			w.fail("a healthy machine keeps its tasks", "%s", r.Reason)
		}
		h.applied(o)
	}
	var ids []core.TaskID
	for _, length := range []string{"2s", "20s"} {
		id := w.mintTask()
		w.insist(h.leader, tasks.Submit{Task: id, Spec: &wire.Spec{Name: "kept", Argv: []string{Work, length}, On: w.hosts[host].name}})
		ids = append(ids, id)
	}
	for _, id := range ids {
		h.waitFor(func() bool { return w.Task(id).GetFinal() != 0 }, time.Minute)
	}
}

// The leader's heartbeats gather in the socket of a frozen voter. When it thaws, its answers take many seconds
// on the leader's link, and the reports of its runner wait behind them.
func TestAVoterThatThawsBehindAThinLeaderKeepsItsTasks(t *testing.T) {
	playScene(t, simtest.Counts{Short: 1, Full: 4, First: 1}, huntSetup{Members: 5, Voters: 5}, func(h *hunt) {
		h.narrowLink(h.leader)
		victim := h.follower(1)
		h.faults.begin(blow{kind: blowFreeze, host: victim}, 70*time.Second)
		h.waitFor(h.faults.haveHealed, 2*time.Minute)
		h.keepTasks(victim)
	})
}

// The reports of a member's runner wait behind its own large proposals. The leader's recall passes any queue,
// and so must the answer.
func TestAMemberWhoseReportsWaitInItsQueueKeepsItsTasks(t *testing.T) {
	playScene(t, simtest.Counts{Short: 1, Full: 4, First: 1}, huntSetup{Members: 3, Voters: 3}, func(h *hunt) {
		victim := h.follower(1)
		h.narrowLink(victim)
		for range 50 {
			h.w.Ask(victim, node.AppendNote{Text: make([]byte, 14_000)})
		}
		h.keepTasks(victim)
	})
}

// The voter is replaced while it is away. It gets no heartbeats any more, and knows no leader until it has
// pulled the log over its thin link. The leader's grants reach it long before.
func TestAReplacedVoterThatLagsKeepsItsTasks(t *testing.T) {
	playScene(t, simtest.Counts{Short: 1, Full: 4, First: 1}, huntSetup{Members: 5, Voters: 3}, func(h *hunt) {
		victim := voterHosts(h.w)[1]
		h.faults.begin(blow{kind: blowKill, host: victim}, 30*time.Second)
		h.narrowLink(victim)
		for range 40 { // the entry that replaces it comes after these
			h.w.insist(h.leader, node.AppendNote{Text: make([]byte, 60_000)})
		}
		h.waitFor(h.faults.haveHealed, time.Minute)
		h.keepTasks(victim)
	})
}
