package sim

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/replog"
	"hb/core/control"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/problems"
	collect "hb/core/problems/gather"
	"hb/core/sim/simtest"
	"hb/core/sim/truth"
	"hb/core/wire"
)

var (
	truthSeed = flag.Uint64("truth-seed", 1, "the seed of the first situation in the table of faults")
	truthAll  = flag.Bool("truth-all", false, "play every situation of the table of faults")
)

// The whole table takes up to ten minutes, so scripts/soak plays it. Other runs skip through it in strides
// that share no factor with the number of values in a column. With -full, they play each fault of
// each target in each cluster at least twice.
const (
	truthStride      = 5
	truthStrideShort = 53
)

func TestNodesTellTheTruth(t *testing.T) {
	stride := truthStride
	if *truthAll {
		stride = 1
	} else if !simtest.Full() {
		stride = truthStrideShort
	}
	all := truth.Situations()
	rows := uint64((len(all) + stride - 1) / stride)
	simtest.Each(t, simtest.Counts{Short: rows, Full: rows}, func(t *testing.T, row uint64) {
		i := row * uint64(stride)
		t.Run(all[i].String(), func(t *testing.T) { playSituation(t, all[i], *truthSeed+i) })
	})
}

// If an idle leader loses TCP together with members that do not vote, the time for the election
// and the time for the new leader's verdict add up. How long that takes depends on the seed.
func TestANewLeaderPutsDownMembersWithoutTCPInTime(t *testing.T) {
	skipIfShort(t)
	all := truth.Situations()
	i := slices.IndexFunc(all, func(s truth.Situation) bool { return s.String() == "5of7,minority,no-tcp,one-restarts,discovery" })
	for seed := range uint64(10) {
		playSituation(t, all[i], *truthSeed+uint64(i)+seed)
	}
}

func playSituation(t *testing.T, s truth.Situation, seed uint64) {
	w := New(Options{Seed: seed, Nodes: s.Members, Voters: s.Voters, Sealed: true, Log: replog.Limits{SnapshotEntries: 10_000}, Trace: simtest.Trace()})
	defer w.Close()
	trial := &truthTrial{t: t, w: w}
	trial.play(s)
}

// A truthTrial plays one situation.
type truthTrial struct {
	t        *testing.T
	w        *World
	facts    truth.Facts
	patience time.Duration // for an answer
	phase    string
	began    time.Duration // the phase
	started  []int         // the hosts that have started in the phase, and under the fault
}

func (r *truthTrial) play(s truth.Situation) {
	w := r.w
	startFailovers(w, nil)
	passes(r.t, w, 10*time.Second+time.Duration(w.chance("onset").Int64N(int64(5*time.Second))))
	w.network.noDiscovery = !s.Discovery
	r.facts = s.Facts(w.Leader(), r.voters())

	r.begin("the fault")
	if s.Start == truth.AllRestart {
		r.strike()
		r.started = slices.DeleteFunc(others(w, -1), func(i int) bool { return !r.facts.Runs(i) })
		w.PowerCut(r.started...)
		passes(r.t, w, time.Second) // for the packets on their way
	}
	r.strike()
	r.observe(truth.Bound, time.Minute)
	if s.Long {
		r.begin("100 days")
		r.jump(100 * 24 * time.Hour)
		r.observe(truth.Bound, 30*time.Second)
	}
	if s.Start == truth.OneRestarts {
		r.begin("the restart")
		spared := slices.DeleteFunc(others(w, -1), r.facts.Struck)
		r.started = spared[len(spared)-1:]
		w.PowerCut(r.started...)
		r.strike()
		r.observe(truth.Bound, 30*time.Second)
	}

	r.begin("the repair")
	r.facts.Victims = nil
	r.strike()
	r.observe(truth.Bound, 20*time.Second)
}

func (r *truthTrial) begin(phase string) {
	r.phase = phase
	r.began = r.w.now
	r.started = nil
}

// strike makes the world agree with the facts.
func (r *truthTrial) strike() {
	w := r.w
	for from := range w.hosts {
		for to := range w.hosts {
			udp, tcp := r.facts.Passes(from, to)
			w.SetLink(from, to, Link{NoUDP: !udp, NoTCP: !tcp})
		}
	}
	for i, h := range w.hosts {
		switch {
		case r.facts.Runs(i):
			h.resume()
			w.Restart(i)
		case r.facts.Fault == truth.Off:
			w.PowerCut(i)
		default:
			w.Pause(i, time.Hour)
		}
	}
}

// jump moves both clocks of every host.
func (r *truthTrial) jump(by time.Duration) {
	for i, h := range r.w.hosts {
		h.zero += core.Instant(by)
		r.w.JumpClock(i, by)
	}
}

// observe judges all nodes again and again. The times count from the beginning of the phase.
func (r *truthTrial) observe(from, until time.Duration) {
	w := r.w
	for pause := 10 * time.Millisecond; w.now+pause < r.began+from; pause = min(2*pause, time.Second) {
		passes(r.t, w, pause)
		r.judge(r.started, r.facts.JudgeStart)
	}
	passes(r.t, w, r.began+from-w.now)
	for w.now < r.began+until {
		r.judge(others(w, -1), r.facts.Judge)
		passes(r.t, w, 2300*time.Millisecond)
	}
}

func (r *truthTrial) judge(hosts []int, oracle func(int, truth.Answer) error) {
	for _, i := range hosts {
		if !r.facts.Runs(i) {
			continue
		}
		a, found := r.ask(i)
		if err := oracle(i, a); err != nil {
			r.t.Fatalf("%v after %s, machine %d says: %v\nfacts: %+v\nproblems: %q", (r.w.now - r.began).Round(time.Second/10), r.phase, i, err, r.facts, found)
		}
	}
}

// ask returns what the local API of a host says, and its problems. No time passes, so the
// leader is not confirmed by a quorum, as it is not for the metrics.
func (r *truthTrial) ask(i int) (truth.Answer, []string) {
	f, err := collect.Facts(r.t.Context(), control.Local(instantBackend{r.w, i, r.patience}), collect.Routine)
	if err != nil {
		r.t.Fatal(err)
	}
	f.Now = time.Unix(0, r.w.hosts[i].unix())
	a := truth.Answer{
		Status: make([]string, len(r.w.hosts)), Agreed: make([]string, len(r.w.hosts)),
		Alive: f.Status.MembersAlive, Members: f.Status.Members, Leader: -1, Severity: "OK",
	}
	for _, m := range f.Members {
		at := slices.IndexFunc(r.w.hosts, func(h *host) bool { return h.name == m.Name })
		a.Status[at] = m.Status
		if m.Agreed != nil {
			a.Agreed[at] = *m.Agreed
		}
		if leader := f.Status.Leader.ID; leader != nil && *leader == m.ID {
			a.Leader = at
		}
	}
	var found []string
	for _, p := range problems.Judge(f).All() {
		found = append(found, fmt.Sprint(p.Code, ": ", p.What))
		if p.Severity == api.Critical {
			a.Severity = "CRITICAL"
		} else if p.Severity == api.Warning && a.Severity == "OK" {
			a.Severity = "WARNING"
		}
	}
	return a, found
}

// An instantBackend gives the answers for which a node asks no other. So observing sends nothing
// that could help the cluster to notice a fault.
type instantBackend struct {
	w        *World
	host     int
	patience time.Duration
}

func (b instantBackend) Ask(_ context.Context, q node.Request) <-chan node.Reply {
	reply := node.Reply{Body: core.Faultf(core.CodeUnheard, "not asked"), Last: true}
	if _, is := q.(status.GetLeader); is {
		q = status.GetLeader{Stale: true}
	}
	if _, local := q.(status.Request); local {
		c := b.w.Ask(b.host, q)
		b.w.advance(func() bool { return c.Done }, b.patience)
		reply.Body = c.Answer()
	}
	replies := make(chan node.Reply, 1)
	replies <- reply
	return replies
}

func TestAllMembersAreCriticalWhileMostDisksHang(t *testing.T) {
	for _, leaderHangs := range []bool{false, true} {
		t.Run(fmt.Sprint(leaderHangs), func(t *testing.T) {
			w := whole(t, 1, 5, 3)
			r := &truthTrial{t: t, w: w, patience: time.Second}
			voters := slices.DeleteFunc(r.voters(), func(i int) bool { return i == w.Leader() })
			if leaderHangs {
				voters[0] = w.Leader()
			}
			for _, i := range voters {
				w.StallDisk(i, time.Minute)
			}
			w.Ask(w.Leader(), node.AppendNote{Text: []byte("x")})
			for _, want := range []string{"CRITICAL", "CRITICAL", "CRITICAL", "", "", "OK"} {
				passes(t, w, truth.Bound)
				for i := range w.hosts {
					if a, found := r.ask(i); want != "" && a.Severity != want {
						t.Fatalf("at %v machine %d is %s, want %s: %q", w.now, i, a.Severity, want, found)
					}
				}
			}
		})
	}
}

func (r *truthTrial) voters() (hosts []int) {
	for _, id := range statusOn(r.t, r.w, r.w.Leader()).Voters {
		hosts = append(hosts, slices.IndexFunc(r.w.hosts, func(h *host) bool { return h.identity() == id }))
	}
	return hosts
}

func TestNeitherARestartUnderAFaultNorARepairCausesAFalseEntry(t *testing.T) {
	for seed := range uint64(8) {
		for _, fault := range []truth.Fault{truth.Deaf, truth.NoUDP} {
			t.Run(fmt.Sprint(fault, seed), func(t *testing.T) {
				w := whole(t, seed+1, 3, 3)
				r := &truthTrial{t: t, w: w}
				r.facts = truth.Situation{Members: 3, Target: truth.Voter, Fault: fault}.Facts(w.Leader(), r.voters())
				victim := r.facts.Victims[0]
				r.strike()
				passes(t, w, 30*time.Second)
				before, _ := w.referee.ledger.Directory().Member(w.referee.who[victim])
				if fault == truth.Deaf {
					w.Kill(victim)
				} else {
					r.facts.Victims = nil
				}
				r.strike()
				passes(t, w, 30*time.Second)
				if after, _ := w.referee.ledger.Directory().Member(w.referee.who[victim]); after.Index != before.Index {
					t.Errorf("the log had %v, and now has %v", before, after)
				}
			})
		}
	}
}

// After a repair, a relay may answer first, then the direct link, and only then gossip.
func TestARepairInStepsIsNoSecondLoss(t *testing.T) {
	for relayed := time.Second; relayed < 16*time.Second; relayed += 2 * time.Second {
		t.Run(relayed.String(), func(t *testing.T) {
			w := whole(t, 1, 3, 3)
			voters := voterHosts(w)
			leader := voters[0]
			relay := voters[1]
			victim := voters[2]
			setBoth(w, victim, leader, Link{NoUDP: true, NoTCP: true})
			setBoth(w, victim, relay, Link{NoUDP: true, NoTCP: true})
			passes(t, w, 30*time.Second)

			setBoth(w, victim, relay, Link{NoUDP: true})
			passes(t, w, relayed)
			setBoth(w, victim, leader, Link{NoUDP: true})
			passes(t, w, 10*time.Second)
			setBoth(w, victim, leader, Link{})
			setBoth(w, victim, relay, Link{})
			passes(t, w, truth.Bound)

			m, _ := w.referee.ledger.Directory().Member(w.referee.who[victim])
			if m.State != directory.Up || m.Losses.GetCount() != 1 {
				t.Errorf("the member is %s after %d losses, want up after one", m.State, m.Losses.GetCount())
			}
		})
	}
}

// On a real network, the first frame on an idle stream reaches a mute machine, long after its fault began.
func TestAStrayFrameShowsAMuteNodeNoLivingMember(t *testing.T) {
	w := whole(t, 1, 3, 3)
	voters := voterHosts(w)
	mute := voters[1]
	sender := w.hosts[voters[2]]
	cluster := statusOn(t, w, mute).Cluster.ID
	r := &truthTrial{t: t, w: w, facts: truth.Facts{Members: 3, Voters: voters, Fault: truth.Mute, Victims: []int{mute}}}
	r.begin("the fault")
	r.strike()
	passes(t, w, truth.Bound-time.Second)

	stray := &wire.Envelope{From: uint64(sender.identity()), Instance: 1, Cluster: cluster[:], Body: &wire.Envelope_PathProbe{PathProbe: &wire.PathProbe{}}}
	w.hosts[mute].later(time.Millisecond, node.Frame{From: sender.addr, Peer: sender.identity(), Data: wire.EncodeEnvelope(stray)})
	r.observe(truth.Bound, 2*truth.Bound)
}
