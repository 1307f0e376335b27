package rolling

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/links/health"
	"hb/core/wire"
)

// crew is a cluster in which members do their steps as soon as the log lets them.
type crew struct {
	*testing.T
	state   *ledger.State
	now     core.Instant
	leader  core.NodeID
	voters  []core.NodeID
	machine *Machine
	order   []string // of the steps that were done
	most    int      // members that were drained at once
	dead    map[core.NodeID]bool
	warned  []string
	links   []*wire.BrokenLink
}

var task = core.TaskID{1}

func newCrew(t *testing.T, members, parallel int, named ...uint64) *crew {
	c := &crew{T: t, state: ledger.New(core.ClusterID{1}, "test"), leader: 1, dead: map[core.NodeID]bool{}}
	var rows []*wire.Row
	for id := range uint64(members) {
		rows = append(rows, &wire.Row{Id: id + 1, Name: fmt.Sprintf("n%d", id+1), Instance: 1, Features: uint32(core.FeaturesNow)})
	}
	c.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: rows}}})
	c.apply(&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}})
	c.voters = []core.NodeID{1, 2, 3}[:min(3, members)]
	c.lead(1)
	c.apply(&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: task[:], Spec: &wire.Spec{
		Name: "restart", Argv: []string{"restart"}, All: true, Once: true, Parallel: uint32(parallel), Turns: &wire.Turns{Check: []string{"well"}},
		Among: named, Required: named,
	}}}})
	return c
}

// lead has another node lead, which knows only the log.
func (c *crew) lead(id core.NodeID) {
	c.leader = id
	c.machine = New(Options{
		Self: id, Ledger: func() *ledger.State { return c.state }, Voters: func() []core.NodeID { return c.voters },
		Quorum: func(away func(core.NodeID) bool) bool {
			return health.Quorum(c.voters, func(id core.NodeID) bool { return !away(id) }, c.links)
		},
		Heir: func() bool { return len(c.voters) > 1 },
		Wall: func() int64 { return int64(c.now) },
	})
	c.do(Led{})
}

func (c *crew) do(ev Event) {
	for _, f := range slices.Clone(c.machine.Step(c.now, ev)) {
		if f.Warn {
			c.warned = append(c.warned, f.Note)
		}
		if f.Propose != nil {
			c.apply(f.Propose)
		}
		if f.HandOver {
			c.lead(c.leader%core.NodeID(len(c.voters)) + 1)
			return
		}
	}
}

func (c *crew) apply(cmd *wire.Command) *ledger.Outcome {
	out := c.state.Apply(c.state.Applied()+1, &wire.Entry{WallNanos: int64(c.now), Commands: []*wire.Command{cmd}})
	if c.machine != nil {
		c.do(Applied{out})
	}
	return &out[0]
}

// works has one step done, of those that may be; false: there is none.
func (c *crew) works() bool {
	drained := 0
	for _, m := range c.state.Directory().Members() {
		if m.Drained {
			drained++
		}
	}
	c.most = max(c.most, drained)
	for _, e := range c.state.Elements(task) {
		if e.Status != ledger.Queued || c.state.AwaitsTurn(e) != "" || c.dead[core.NodeID(e.Target)] {
			continue
		}
		row, _ := c.state.Directory().Member(core.NodeID(e.Target))
		o := c.apply(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: e.Id, Attempt: 1, Node: e.Target, Instance: row.Row.Instance}}})
		if o.Verdict != nil {
			c.Fatalf("the step %d is not granted: %v", e.N, o.Verdict)
		}
		c.order = append(c.order, fmt.Sprintf("n%d:%s", e.Target, ledger.StepSpec(e).Name))
		c.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: e.Id, Fence: uint64(o.Fence), Result: &wire.Result{}}}})
		return true
	}
	return false
}

// pass lets time pass, and everybody work.
func (c *crew) pass(d time.Duration) {
	for until := c.now.Add(d); c.now <= until; c.now = c.now.Add(again) {
		for c.works() {
		}
		c.do(Tick{})
	}
}

func (c *crew) ends(status string) {
	c.Helper()
	if t, _ := c.state.Task(task); t.Status != status {
		c.Fatalf("it is %s after %v", t.Status, c.order)
	}
	for _, m := range c.state.Directory().Members() {
		if status == ledger.Succeeded && m.Drained {
			c.Errorf("%s stays drained", m.Row.Name)
		}
	}
}

func TestTheLeaderIsLast(t *testing.T) {
	c := newCrew(t, 4, 1)
	c.pass(time.Minute)
	c.ends(ledger.Succeeded)
	if got := strings.Join(c.order, " "); got != "n2:restart n2:well n3:restart n3:well n4:restart n4:well n1:restart n1:well" || c.most != 1 || c.leader == 1 {
		t.Errorf("%s; %d at once; %v leads", got, c.most, c.leader)
	}
}

func TestANewLeaderGoesOn(t *testing.T) {
	c := newCrew(t, 5, 1)
	for range 10 {
		c.works()
		c.lead(c.leader%3 + 1)
	}
	c.pass(time.Minute)
	c.ends(ledger.Succeeded)
	if seen := slices.Compact(slices.Sorted(slices.Values(c.order))); len(seen) != 10 || len(c.order) != 10 {
		t.Errorf("the steps were %v", c.order)
	}
}

func TestNoMoreVotersAreAwayThanTheOthersCanSpare(t *testing.T) {
	c := newCrew(t, 6, 6)
	c.do(Tick{})
	var away []string
	for _, m := range c.state.Directory().Members() {
		if m.Drained {
			away = append(away, m.Row.Name)
		}
	}
	if got := strings.Join(away, " "); got != "n2 n4 n5 n6" {
		t.Errorf("at once have their turn: %s", got)
	}
	c.pass(time.Minute)
	c.ends(ledger.Succeeded)
}

func TestARestartedVoterCountsOnceItsLinksAreKnown(t *testing.T) {
	for _, broken := range []bool{false, true} {
		c := newCrew(t, 3, 1)
		c.works()
		c.now = c.now.Add(time.Minute)
		c.apply(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{2}, Instances: []uint32{1}, Reason: ledger.Restart}}})
		c.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{{Id: 2, Name: "n2", Instance: 2, Features: uint32(core.FeaturesNow)}}}}})
		c.pass(stableAfter - 2*again)
		if why := c.machine.Waits(task); why != "n2 has only just come back" || len(c.warned) > 0 {
			t.Fatalf("after %v it waits because of %q, and warns %q", c.order, why, c.warned)
		}
		want := ledger.Succeeded
		if broken {
			c.links, want = []*wire.BrokenLink{{A: 1, B: 2, Via: 3}}, ledger.Running
		}
		c.pass(time.Minute)
		c.ends(want)
	}
}

func TestAVoterThatIsDownKeepsTheOthersFromTheirTurn(t *testing.T) {
	c := newCrew(t, 4, 1)
	c.apply(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{4}, Instances: []uint32{1}, Reason: ledger.Crash}}})
	c.pass(10 * time.Minute)
	c.ends(ledger.Running) // it is to have its turn, too
	c.pass(10 * time.Minute)
	c.ends(ledger.Failed)
	c = newCrew(t, 3, 1)
	c.voters = []core.NodeID{1, 2, 9}
	c.order = nil
	c.lead(1)
	c.pass(time.Minute)
	c.ends(ledger.Running)
	if got := strings.Join(c.order, " "); got != "n2:restart n2:well n3:restart n3:well" {
		t.Errorf("without the third voter there were %s", got)
	}
	if why := c.machine.Waits(task); why != "without n1 too few of the voters would be there" || c.leader != 1 {
		t.Errorf("it waits because of %q, and n%d leads", why, c.leader)
	}
}

func TestThatAMemberIsDownInItsTurnIsAFaultOnlyIfItDidNotSaySo(t *testing.T) {
	for reason, warnings := range map[string]int{ledger.Shutdown: 0, ledger.Restart: 0, ledger.Crash: 1} {
		c := newCrew(t, 3, 1)
		c.works()
		c.dead[2] = true
		c.apply(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{2}, Instances: []uint32{1}, Reason: reason}}})
		c.pass(time.Minute)
		if c.machine.Waits(task) == "" || len(c.warned) != warnings {
			t.Errorf("%s: it waits because of %q, and warns %q", reason, c.machine.Waits(task), c.warned)
		}
	}
}

func TestWhoDoesNotComeBackStopsAllAndStaysDrained(t *testing.T) {
	c := newCrew(t, 3, 1)
	c.works()
	c.dead[2] = true
	c.apply(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{2}, Instances: []uint32{1}, Reason: ledger.Shutdown}}})
	c.pass(14 * time.Minute)
	c.ends(ledger.Running)
	if why := c.machine.Waits(task); why != "n2 is down, and has 15m to come back" {
		t.Errorf("it waits because of %q", why)
	}
	c.pass(2 * time.Minute)
	c.ends(ledger.Failed)
	if m, _ := c.state.Directory().Member(2); !m.Drained || len(c.order) != 1 {
		t.Errorf("the member is %v after %v", m, c.order)
	}
}

// A voter whose step has failed stays drained, but it still votes.
func TestARunThatToleratesFailuresGoesOnToTheOtherVoters(t *testing.T) {
	c := newCrew(t, 3, 1)
	c.apply(&wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: task[:]}}})
	tolerant := core.TaskID{2}
	c.apply(&wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 2}}})
	c.apply(&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: tolerant[:], Spec: &wire.Spec{
		Name: "fails", Argv: []string{"fails"}, All: true, Once: true, Parallel: 1, MaxFailures: -1, Turns: &wire.Turns{Check: []string{"well"}},
	}}}})
	var ran []uint64
	for range 3 {
		for _, e := range c.state.Elements(tolerant) {
			if now, _ := c.state.Task(core.TaskID(e.Id)); now.Status == ledger.Queued && c.state.AwaitsTurn(now) == "" {
				o := c.apply(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: e.Id, Attempt: 1, Node: e.Target, Instance: 1}}})
				c.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: e.Id, Fence: uint64(o.Fence), Result: &wire.Result{Exit: 1}}}})
				ran = append(ran, e.Target)
			}
		}
	}
	run, _ := c.state.Task(tolerant)
	slices.Sort(ran)
	if !slices.Equal(ran, []uint64{1, 2, 3}) || run.Status != ledger.Failed {
		t.Errorf("steps ran on %v and the run is %s; want one step on each of 1, 2 and 3, and a failed run", ran, run.Status)
	}
}

func TestNobodyGoesAheadOfANamedMemberThatIsDown(t *testing.T) {
	c := newCrew(t, 6, 1, 4, 5, 6)
	c.dead[5] = true
	c.apply(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{5}, Instances: []uint32{1}}}})
	c.pass(20 * time.Minute)
	c.ends(ledger.Failed)
	if got, want := strings.Join(c.order, " "), "n4:restart n4:well"; got != want {
		t.Errorf("got the steps %q, want %q", got, want)
	}
}
