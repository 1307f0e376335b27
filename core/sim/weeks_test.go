package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/placement"
	"hb/core/machinekit/agenda"
	"hb/core/wire"
)

// Whole nodes are too slow to simulate for weeks. A fleet runs the real ledger and the real
// placement.Controller, and models the rest: a connected majority has a leader, which notices
// changes after two seconds and commits at once. Nobody recovers a quorum that is lost for good.

const fleetDay = 24 * time.Hour

var fleetSeeds = flag.Uint64("fleets", 100, "how many fleets to simulate for weeks")

type fleetHost struct {
	placement.Member
	off      int // how many faults keep it off
	instance uint32
	started  core.Instant
}

type fleet struct {
	*rand.Rand
	now    core.Instant
	events agenda.Agenda[core.Instant]
	hosts  []*fleetHost // by ID - 1; the first three are servers, and the first voters
	cuts   int          // how many faults keep the two sites apart

	ledger     *ledger.State
	leader     *fleetHost
	controller *placement.Controller
	raft       placement.Raft

	lost, lostFixed time.Duration // without a quorum, with moving and with fixed votes
	moves           int
	story           []string
}

func (f *fleet) between(a, b time.Duration) time.Duration {
	return a + time.Duration(f.Int64N(int64(b-a)))
}

// after schedules a change, and the leader's reviews that follow it.
func (f *fleet) after(d time.Duration, change func()) {
	f.events.Add(f.now.Add(d), change)
	for _, later := range []time.Duration{2, 12, 22, 32} {
		f.events.Add(f.now.Add(d+later*time.Second), f.review)
	}
}

// every repeats a fault at random, on average once in mean.
func (f *fleet) every(mean time.Duration, fault func()) {
	f.after(time.Duration(f.ExpFloat64()*float64(mean)), func() { fault(); f.every(mean, fault) })
}

func (f *fleet) add(kind, zone string) *fleetHost {
	id := len(f.hosts) + 1
	h := &fleetHost{instance: 1, started: f.now, Member: placement.Member{
		Raft: core.RaftID(id), Node: core.NodeID(id), Name: fmt.Sprint(kind, id, zone), Zone: zone, Joined: uint64(id), Ephemeral: kind == "spot",
	}}
	f.hosts = append(f.hosts, h)
	return h
}

func (f *fleet) stop(h *fleetHost, reason string, length time.Duration) {
	if reason != ledger.Crash && slices.ContainsFunc(f.electable(f.raft.Voters), func(v *fleetHost) bool { return f.reaches(v, h) }) {
		f.down(h, h.instance, reason) // its goodbye
	}
	h.off++
	f.after(length, func() { h.off, h.instance, h.started = h.off-1, h.instance+1, f.now })
}

func newFleet(seed uint64, days int) *fleet {
	f := &fleet{Rand: rand.New(rand.NewPCG(seed, 57)), now: 1, ledger: ledger.New(core.ClusterID{1}, "fleet")}
	f.raft.Voters = []core.RaftID{1, 2, 3}
	zones := []string{"", "", "", "", ""}
	if f.IntN(2) == 0 {
		zones = []string{"main", "main", "branch", "main", "branch"}
		f.every(7*fleetDay, func() { f.cuts++; f.after(f.between(time.Minute, 4*time.Hour), func() { f.cuts-- }) })
	}
	for _, zone := range zones[:3+f.IntN(3)] {
		h := f.add("server", zone)
		f.every(14*fleetDay, func() { f.stop(h, ledger.Crash, f.between(5*time.Minute, 12*time.Hour)) })
	}
	servers := f.hosts
	f.every(7*fleetDay, func() { // reboots in turn
		for i, h := range servers {
			f.after(time.Duration(i)*5*time.Minute, func() { f.stop(h, ledger.Shutdown, f.between(30*time.Second, 4*time.Minute)) })
		}
	})
	f.every(3*fleetDay, func() { // three edits of hb.toml
		for i := range 3 * len(servers) {
			f.after(time.Duration(i)*20*time.Second, func() { f.stop(servers[i%len(servers)], ledger.Restart, 3*time.Second) })
		}
	})
	f.every(60*fleetDay, func() { // the servers of a site lose power
		zone, length := zones[1+f.IntN(2)], f.between(time.Minute, time.Hour)
		for _, h := range servers {
			if h.Zone == zone {
				f.stop(h, ledger.Crash, length)
			}
		}
	})
	f.addLaptops(zones, days)
	f.addWorkers(zones[0])
	f.every(time.Hour, func() {}) // downtime fades
	f.review()
	f.apply(&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}})
	return f
}

// addLaptops adds machines that are off at night and at weekends. In some fleets they all go at once.
func (f *fleet) addLaptops(zones []string, days int) {
	spread := []time.Duration{time.Second, 2 * time.Hour, 2 * time.Hour}[f.IntN(3)]
	for range 1 + f.IntN(4) {
		h := f.add("laptop", zones[f.IntN(len(zones))])
		for day := range days {
			night := f.between(13*time.Hour, 15*time.Hour)
			if day%7 == 4 {
				night += 2 * fleetDay
			}
			f.after(time.Duration(day)*fleetDay+8*time.Hour+f.between(0, spread), func() { f.stop(h, ledger.Shutdown, night) })
		}
	}
}

// addWorkers adds groups of machines that vanish together, for good.
func (f *fleet) addWorkers(zone string) {
	f.every(fleetDay, func() {
		life := f.between(10*time.Minute, 12*time.Hour)
		for range 1 + f.IntN(6) {
			h := f.add("spot", zone)
			f.after(life, func() { h.off++ })
		}
	})
}

func (f *fleet) reaches(a, b *fleetHost) bool {
	return a.off == 0 && b.off == 0 && (f.cuts == 0 || a.Zone == b.Zone)
}

// electable returns the voters that reach a majority.
func (f *fleet) electable(voters []core.RaftID) (hosts []*fleetHost) {
	for _, a := range voters {
		reached := slices.DeleteFunc(slices.Clone(voters), func(b core.RaftID) bool { return !f.reaches(f.hosts[a-1], f.hosts[b-1]) })
		if len(reached) > len(voters)/2 {
			hosts = append(hosts, f.hosts[a-1])
		}
	}
	return hosts
}

func (f *fleet) apply(c *wire.Command) {
	if v := f.ledger.Apply(f.ledger.Applied()+1, &wire.Entry{WallNanos: int64(f.now), Commands: []*wire.Command{c}})[0].Verdict; v != nil {
		panic(v.Message)
	}
}

func (f *fleet) down(h *fleetHost, instance uint32, reason string) {
	f.apply(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{uint64(h.Node)}, Instances: []uint32{instance}, Reason: reason}}})
}

func (f *fleet) elect(h *fleetHost) {
	f.leader, f.controller = h, placement.NewController(h.Raft, 10*time.Second)
	f.controller.Led(f.now)
	f.after(0, func() {})
}

// directory brings the ledger up to date, and returns the members as the leader sees them.
func (f *fleet) directory() (members []placement.Member) {
	for _, h := range f.hosts {
		voter := slices.Contains(f.raft.Voters, h.Raft)
		if h.Ephemeral && h.off > 0 && !voter {
			continue
		}
		m, _ := f.ledger.Directory().Member(h.Node)
		if h.Up = f.reaches(f.leader, h); h.Up && (m.GetState() != directory.Up || m.Row.Instance != h.instance) {
			row := &wire.Row{Id: uint64(h.Node), Name: h.Name, Instance: h.instance, Features: uint32(core.FeaturesNow)}
			f.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{row}, UptimeNanos: int64(f.now - f.leader.started)}}})
		} else if !h.Up && m.GetState() == directory.Up {
			f.down(h, m.Row.Instance, ledger.Crash)
		}
		if m, known := f.ledger.Directory().Member(h.Node); known {
			h.Intermittent, h.Downtime = ledger.Intermittent(m, int64(f.now), voter), ledger.Downtime(m, int64(f.now))
			members = append(members, h.Member)
		}
	}
	return members
}

// review lets the leader act until it has nothing to do.
func (f *fleet) review() {
	if able := f.electable(f.raft.Voters); len(able) == 0 {
		f.leader = nil
		return
	} else if !slices.Contains(able, f.leader) {
		f.elect(able[0])
	}
	f.controller.SetMembers(f.now, f.directory(), 3, nil)
	for r := &f.raft; ; r.Last++ {
		r.Match = map[core.RaftID]uint64{}
		for _, id := range slices.Concat(r.Voters, r.Learners) {
			if f.reaches(f.leader, f.hosts[id-1]) {
				r.Match[id] = r.Last
				f.controller.Answered(f.now, id)
			}
		}
		a := f.controller.Step(f.now, *r)
		if a.HandOver != 0 {
			f.elect(f.hosts[a.HandOver-1])
		}
		if !a.Probe && len(a.Learn)+len(a.Add)+len(a.Remove) == 0 {
			return
		}
		r.Voters = slices.DeleteFunc(append(r.Voters, a.Add...), func(id core.RaftID) bool { return slices.Contains(a.Remove, id) })
		r.Learners = slices.DeleteFunc(append(r.Learners, a.Learn...), func(id core.RaftID) bool { return slices.Contains(a.Remove, id) || slices.Contains(a.Add, id) })
		for _, m := range a.Moves {
			f.moves++
			f.tell(m.Text)
		}
	}
}

func (f *fleet) tell(text string) {
	f.story = append(f.story, fmt.Sprintf("%v %s\n", time.Duration(f.now).Round(time.Second), text))
}

func (f *fleet) run(length time.Duration) {
	for behind := false; f.now < core.Instant(length); {
		at, do := f.events.Take()
		lost, lostFixed := len(f.electable(f.raft.Voters)) == 0, len(f.electable([]core.RaftID{1, 2, 3})) == 0
		if lost {
			f.lost += at.Sub(f.now)
		}
		if lostFixed {
			f.lostFixed += at.Sub(f.now)
		}
		if now := lost && !lostFixed; now != behind && at > f.now {
			behind = now
			f.tell(fmt.Sprintf("only fixed votes have a quorum: %t; voters %d, sites apart: %t", behind, f.raft.Voters, f.cuts > 0))
		}
		f.now = at
		do()
	}
}

// With -v, the test tells the story of its worst seed.
func TestOverWeeksMovingVotesBeatVotesFixedOnTheServers(t *testing.T) {
	const days = 28
	if testing.Short() {
		t.Skip("SKIPPED by -short: weeks of moving votes are NOT tested in this run")
	}
	var lost, lostFixed time.Duration
	var worst *fleet
	var worstSeed uint64
	better, worse, moves := 0, 0, 0
	for seed := range *fleetSeeds {
		f := newFleet(seed, days)
		f.run(days * fleetDay)
		lost, lostFixed, moves = lost+f.lost, lostFixed+f.lostFixed, moves+f.moves
		if f.lost < f.lostFixed {
			better++
		} else if f.lost > f.lostFixed {
			worse++
		}
		if worst == nil || f.lost-f.lostFixed > worst.lost-worst.lostFixed {
			worst, worstSeed = f, seed
		}
	}
	t.Logf("worst seed %d: %v against %v\n%s", worstSeed, worst.lost.Round(time.Second), worst.lostFixed.Round(time.Second), worst.story)
	t.Logf("without a quorum: %v, with fixed votes %v; %d seeds are better and %d worse; %d moves", lost.Round(time.Minute), lostFixed.Round(time.Minute), better, worse, moves)
	if lost >= lostFixed {
		t.Error("moving votes do not beat fixed ones")
	}
}
