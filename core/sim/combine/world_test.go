package combine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/sim/replay"
	"hb/core/wire"
)

// entriesPerSeed is how many entries are drawn before the world calms down.
const entriesPerSeed = 80

// founder is the member that leads, and that never goes down.
const founder = 1

// A world is a ledger, and all who propose commands to it.
type world struct {
	*Generator
	tally
	state   *ledger.State
	twin    *ledger.State // decoded from the bytes of state, before each entry
	bounds  ledger.SmallBounds
	workers int // percent of the machines that join
	instant core.Instant
	leader  *leader
	referee *referee
	drawn   coverage
	log     *replay.Log // if set, the steps are recorded, and the twin and its checks are left out

	level      core.Features // at which the cluster begins
	keepsLevel bool          // no command raises it
	counted    int           // the chance, in percent, that a task has a counted ID
	bulky      int           // how many bulky schedules are still to be added
	longEvents bool          // those have long events, and not dense commands
	machines   []uint64
	grants     []*wire.Finish  // all that were ever made, without a result
	proposed   []*wire.Command // of late, to be repeated
	serial     uint64          // numbers the commands
}

// A finding is a check that has failed. The world panics with it, and run recovers.
type finding string

func failf(format string, args ...any) { panic(finding(fmt.Sprintf(format, args...))) }

func newWorld(seed uint64, drawn coverage) *world {
	g := &Generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	g.Options, g.Extremes = OneOf(g, 8, 15, 30), OneOf(g, 0, 1, 1, 5)
	blob := func() *wire.Blob { return &wire.Blob{Id: make([]byte, 32), Size: 1} }
	g.Scene = Scene{
		Now:      time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC).UnixNano(),
		Commands: [][]string{{"x"}, {"y", "{}"}},
		Hooks:    []string{"x", "named", "y now"},
		Defined:  "named",
		Where:    []string{"role=db", "role!=db"},
		Pools:    []string{"p", "q"},
		Need:     "gpu",
		Reboots:  true,
		Users:    []string{"root", "ann", "bob"},
		Files:    blob,
		Input:    blob,

		Environment: blob,

		Items:  func(uint32) *wire.Blob { return blob() },
		CopyTo: "/etc",
	}
	w := &world{Generator: g, instant: 1, referee: newReferee(), drawn: drawn, counted: OneOf(g, 0, 0, 5, 80)}
	w.level = core.FeaturesNow
	if g.Chance(15) {
		w.level = core.Features(4 + g.Rand.IntN(int(core.FeaturesNow)-4))
	}
	w.bounds = ledger.SmallBounds{Open: OneOf(g, 10, 15, 20, 45), Ended: OneOf(g, 2, 5, 10), Window: 3, Keys: 8, Left: 2}
	w.bounds.Workers, w.bounds.PoolBytes = OneOf(g, 2, 10), OneOf(g, 100, 3000)
	w.workers = OneOf(g, 10, 30, 80)
	if seed%8 == 3 { // a release that lets IDs collide
		w.level, w.counted = core.FeaturesOwnIDs-1, 80
	}
	switch seed % 200 { // large states are slow to check
	case 6:
		w.level, w.bulky, w.longEvents = core.FeaturesNow, 6, true
	case 7:
		w.bulky = 20
	case 8, 108:
		w.Large = 5
	}
	return w
}

// run plays the seed, and returns the first finding or panic.
func (w *world) run() error { return catch(w.play) }

// catch calls f, and returns its finding or panic.
func catch(f func()) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case finding:
			err = fmt.Errorf("%s", p)
		default:
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	f()
	return nil
}

func (w *world) play() {
	w.found()
	entries := entriesPerSeed
	if w.bulky > 0 { // each of them takes long
		entries = 5
	}
	for range entries {
		w.step()
	}
	if !w.keepsLevel { // at older levels some tasks never end
		w.calm()
	}
}

// found creates the cluster.
func (w *world) found() {
	w.state = ledger.New(core.ClusterID{1}, "test")
	w.state.Shrink(w.bounds)
	credential := &wire.Credential{Node: founder, Name: "m1", SignKey: keyOf(founder), WrapKey: keyOf(founder)}
	w.state.Trust([]byte("authority"), credential, &wire.JoinToken{Id: tokenID(0), Hash: keyOf(0)})
	w.twin = w.decode(w.state.Encode())
	if w.log != nil {
		w.log.Start = w.state.Encode()
	}
	w.machines = []uint64{founder}
	w.apply(upCommand(newRow(founder, "m1")), raiseCommand(w.level), w.offer(founder, true))
	for range 1 + w.Rand.IntN(4) {
		w.apply(w.join()...)
	}
	w.leader = newLeader(w)
}

// step lets some time pass, and applies one entry.
func (w *world) step() {
	w.pass(OneOf(w.Generator, 0, time.Millisecond, time.Second, time.Second, 3*time.Second, 6*time.Second, 70*time.Second))
	switch n := w.Rand.IntN(400); {
	case n < 2:
		w.restart()
	case n < 5: // the clock jumps
		w.Now += int64(OneOf(w.Generator, -time.Hour, time.Hour, 30*24*time.Hour))
	case n < 13:
		w.leader = newLeader(w)
	}
	var entry []*wire.Command
	for size := OneOf(w.Generator, 1, 3, 8, 16, 24, 32); len(entry) < size; {
		c := w.draw()
		if c == nil {
			continue
		}
		entry = append(entry, c)
		if assign, ok := w.leader.planFor(c); ok {
			entry = append(entry, assign)
		}
	}
	w.leader.tick()
	at := OneOf(w.Generator, 0, len(entry))
	w.apply(slices.Insert(entry, at, w.leader.takeUnreliably()...)...)
}

func (w *world) pass(d time.Duration) {
	w.Now += int64(d)
	w.instant = w.instant.Add(d)
}

// apply applies an entry to the ledger and to its twin, and makes all checks.
func (w *world) apply(commands ...*wire.Command) []ledger.Outcome {
	data := wire.EncodeEntry(&wire.Entry{WallNanos: w.Now, Commands: commands})
	if *trace {
		fmt.Printf("entry %d at %s\n", w.state.Applied()+1, core.Stamp(w.Now))
		for _, c := range commands {
			fmt.Printf("  %.600v\n", c)
		}
	}
	w.referee.before(w.state)
	outcomes := applyEncoded(w.state, data)
	for i := range outcomes {
		o := &outcomes[i]
		if *trace {
			fmt.Printf("  %d: %s %.600v\n", i, o.Verdict.GetMessage(), o.Events)
		}
		w.learn(o)
	}
	w.entries++
	w.commands += len(commands)
	if w.log != nil {
		w.log.Steps = append(w.log.Steps, replay.Step{Entry: data})
	} else {
		w.checkTwin(data, outcomes)
		w.checkState()
	}
	w.referee.after(w.state, outcomes)
	w.Members = w.Members[:0]
	for _, m := range w.directory() {
		w.Members = append(w.Members, m.Row)
	}
	if w.leader != nil {
		w.leader.applied(outcomes)
	}
	return outcomes
}

func applyEncoded(s *ledger.State, data []byte) []ledger.Outcome {
	entry, err := wire.DecodeEntry(data)
	if err != nil {
		failf("the entry cannot be read: %v", err)
	}
	outcomes := s.Apply(s.Applied()+1, entry)
	s.TakeMoved()
	return outcomes
}

// learn remembers what later commands may refer to.
func (w *world) learn(o *ledger.Outcome) {
	if o.Verdict != nil || o.Repeated {
		return
	}
	w.accepted++
	w.drawn.add(o.Command.ProtoReflect())
	if a := o.Command.GetAssign(); a != nil {
		w.grants = append(w.grants, &wire.Finish{Task: a.Task, Fence: uint64(o.Fence)})
	}
	for _, t := range changedBy(o) {
		w.Tasks = append(w.Tasks, core.TaskID(t.Id))
	}
	for _, ev := range o.Events {
		if ev.Kind == "task-done" {
			w.ended++
		}
	}
}

// changedBy returns the records that an outcome names.
func changedBy(o *ledger.Outcome) []*wire.Task {
	if o.Task == nil {
		return o.Also
	}
	return append(slices.Clone(o.Also), o.Task)
}

// checkTwin applies an entry to the twin, and checks that it has the same outcomes.
func (w *world) checkTwin(data []byte, outcomes []ledger.Outcome) {
	for i, other := range applyEncoded(w.twin, data) {
		o := &outcomes[i]
		if !proto.Equal(o.Verdict, other.Verdict) || !slices.Equal(o.Events, other.Events) {
			failf("command %d gives %v %v, but on a member that has restarted %v %v", i, o.Verdict, o.Events, other.Verdict, other.Events)
		}
	}
}

// checkState checks the ledger and a restore of it, and decodes a new twin.
func (w *world) checkState() {
	if err := ledger.Check(w.state); err != nil {
		failf("%v", err)
	}
	data := w.state.Encode()
	if !bytes.Equal(w.twin.Encode(), data) {
		failf("the state differs from that of a member that has restarted before this entry")
	}
	w.restore(w.twin, false)
	w.twin = w.decode(data)
	if !bytes.Equal(w.twin.Encode(), data) {
		failf("the state does not decode to itself")
	}
}

func (w *world) decode(data []byte) *ledger.State {
	s, err := ledger.Decode(data)
	if err != nil {
		failf("the state cannot be read back: %v", err)
	}
	s.Shrink(w.bounds)
	return s
}

// restore does to s what hb snapshot restore does, or now and then hb recover --before. It returns the
// state with which the node then starts.
func (w *world) restore(s *ledger.State, paused bool) *ledger.State {
	r := replay.Restore{Now: w.Now, Leader: founder, Paused: paused, GoesBack: w.Chance(10)}
	if w.log != nil {
		w.log.Steps = append(w.log.Steps, replay.Step{Restore: &r})
	}
	r.Apply(s)
	return w.decode(s.Encode())
}

// restart goes on from a restored backup, to which most machines return.
func (w *world) restart() {
	if *trace {
		fmt.Println("restore")
	}
	w.state = w.restore(w.decode(w.state.Encode()), w.Chance(40))
	w.twin = w.decode(w.state.Encode())
	w.leader = newLeader(w)
	var entry []*wire.Command
	for _, m := range w.directory() {
		if m.Row.Id == founder || w.Chance(75) {
			entry = append(entry, w.comeUp(m, true))
		}
	}
	w.apply(entry...)
}

// directory returns the members and workers that have not left.
func (w *world) directory() []*wire.Agreed {
	return slices.DeleteFunc(w.state.Directory().All(), func(m *wire.Agreed) bool { return m.State == directory.Left })
}

// draw returns a command that a node could propose, or nil. Now and then it is one that was proposed before.
func (w *world) draw() *wire.Command {
	if w.Chance(3) {
		return OneOf(w.Generator, w.proposed[max(0, len(w.proposed)-30):]...)
	}
	var c *wire.Command
	switch n := w.Rand.IntN(100); {
	case w.bulky > 0:
		c = w.addBulkySchedules()
	case n < 22:
		c = w.drawTaskRequest()
	case n < 36:
		c = w.drawScheduleRequest()
	case n < 64:
		c = w.drawResult()
	case n < 74:
		c = w.drawStaleProposal()
	case n < 86:
		c = w.drawMemberChange()
	case n < 90:
		c = w.drawLockRequest()
	case n < 95:
		c = w.drawValueRequest()
	default:
		c = w.drawAdministration()
	}
	if c == nil {
		return nil
	}
	w.serial++
	c.Id = w.serial
	if c.Proposer == 0 {
		c.Proposer = founder
	}
	w.proposed = append(w.proposed, c)
	return c
}
