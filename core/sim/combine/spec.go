package combine

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// Spec draws the spec of a task. It is well-formed, but it may be one that no member can run.
func (g *Generator) Spec() *wire.Spec {
	s := g.spec(ledger.MaxSpecBytes)
	if s.Items != nil && s.Array%2 == 0 {
		s.LineWeights = wire.WeighLines([]uint64{1, 900, 30, 30}) // longer lists have lines without a weight
		s.LineSizes = wire.MeasureLines(5, []uint64{1, 900, 30, 30})
	}
	if s.Items != nil && s.Array == 5 {
		s.Columns = &wire.Columns{Separator: ",", Names: []string{"name"}}
	}
	if s.All && s.Place == nil && (g.Chance(20) || g.option("drain")) {
		g.addTurns(s)
	}
	if s.All && len(g.Members) > 0 && g.option("among") {
		s.Among = []uint64{OneOf(g, g.Members...).Id, OneOf(g, g.Members...).Id}
		slices.Sort(s.Among)
		s.Among = slices.Compact(s.Among)
		s.Required = []uint64{s.Among[0]}
	}
	if g.option("key") {
		s.Key = OneOf(g, "a", "b", "c", g.word(1000))
	}
	if g.option("at") {
		s.AtNanos = g.Now + int64(OneOf(g, -time.Second, time.Second, 3*time.Second))
		if g.slowExtreme() {
			s.AtNanos = OneOf(g, 1, g.Now+int64(time.Hour), math.MaxInt64)
		}
	}
	if len(g.Tasks) > 0 && g.option("after") {
		s.After = g.prerequisites()
	}
	if len(g.Tasks) > 0 && g.option("after-ended") {
		s.AfterEnded = g.prerequisites()
	}
	if len(s.Argv) > 0 && g.option("here") {
		s.Here, s.Umask = true, OneOf[uint32](g, 0, 0o022, 0o777)
	}
	if len(s.Argv) > 0 && s.Place == nil && g.Environment != nil && g.option("all-env") {
		s.Environment = g.Environment()
	}
	if len(g.Members) > 0 && g.option("avoid") {
		s.Avoid = []uint64{OneOf(g, g.Members...).Id}
	}
	s.Urgent = s.Admin && g.option("urgent")
	s.Closed = s.Admin && s.User == "" && g.option("closed") // as the retry of a hook has it
	if s.Admin && len(s.Argv) > 0 && s.Place == nil && g.option("exec") {
		makeExec(s)
	}
	return s
}

// makeExec turns a command into one of hb exec, and removes the options that such a task cannot have.
func makeExec(s *wire.Spec) {
	s.Exec, s.All, s.Once = true, true, true
	s.On, s.Array, s.Items = "", 0, nil
	if s.Drains() {
		s.Turns = nil
	}
	s.Rerun, s.Retries, s.RetryDelayNanos = false, 0, 0
	s.AtMost, s.Need = nil, nil
	s.After, s.AfterEnded, s.AtNanos = nil, nil, 0
}

// spec draws the options that tasks and schedules share. The spec has about limit bytes at most.
func (g *Generator) spec(limit int) *wire.Spec {
	s := &wire.Spec{By: OneOf(g, g.Users...)}
	s.Admin = len(g.Users) > 0 && s.By == g.Users[0]
	if !s.Admin && s.By != "" && g.option("owners-only") {
		s.OwnersOnly, s.Groups = true, []string{"staff"}
	}
	g.addCommand(s)
	g.addElements(s)
	g.addPlacement(s)
	g.addLimits(s)
	g.addKeys(s)
	g.addData(s)
	if g.Chance(g.Large) {
		g.fill(s, limit)
	}
	return s
}

func (g *Generator) addCommand(s *wire.Spec) {
	switch {
	case g.Defined != "" && g.Chance(15):
		s.Name = g.Defined
		if g.option("args") {
			s.Args = []string{"{}", ""}
		}
		return
	case g.CopyTo != "" && g.Files != nil && g.Chance(3):
		s.Name, s.Argv = "copy", []string{"hb", "copy", "--to", g.CopyTo}
		s.Files = g.Files()
		s.Place = &wire.Place{To: g.CopyTo, Owner: OneOf(g, "", "root"), Mode: OneOf[uint32](g, 0, 0o600), Backup: g.option("backup"), Admin: s.Admin}
		return
	}
	s.Name, s.Argv = OneOf(g, "x", "y"), slices.Clone(OneOf(g, g.Commands...))
	if g.extreme() {
		s.Name = OneOf(g, "x,y", ledger.AnyJob, "two\nlines", "a", g.word(300))
	}
	if g.option("env") {
		s.Env = []string{OneOf(g, "A=b", "A=", "A={}", ledger.EnvEventKind+"=failed")}
	}
	if g.option("cwd") {
		s.Cwd = OneOf(g, "/", "/tmp", "/no/such/directory")
	}
	if g.option("escaped") {
		s.Escaped, s.Argv = true, append(s.Argv, wire.Escape("\xff{}"))
	}
}

func (g *Generator) addElements(s *wire.Spec) {
	switch n := g.Rand.IntN(8); {
	case g.option("all"):
		s.All, s.SkipDown = true, g.option("skip-down")
	case n == 0 && s.Place == nil:
		s.Array = uint32(1 + g.Rand.IntN(4))
		if g.slowExtreme() {
			s.Array = 40
		}
	case n == 1 && s.Place == nil && g.Items != nil:
		s.Array = uint32(1 + g.Rand.IntN(8))
		if g.slowExtreme() {
			s.Array = 40
		}
		s.Items = g.Items(s.Array)
	case n <= 3:
		s.All, s.SkipDown = true, g.Chance(40)
	}
	if (s.All || s.Array > 0) && g.Chance(60) || g.extreme() {
		s.Parallel, s.MaxFailures = uint32(g.Rand.IntN(4)), int32(g.Rand.IntN(4)-1)
	}
	if s.Parallel > 0 && g.extreme() {
		s.Parallel, s.MaxFailures = math.MaxUint32, OneOf[int32](g, -1, math.MaxInt32)
	}
}

// addTurns makes a rolling run of a task for all members.
func (g *Generator) addTurns(s *wire.Spec) {
	s.Parallel = max(1, s.Parallel)
	s.Turns = &wire.Turns{Reboot: g.Reboots && g.Chance(40)}
	switch {
	case g.Defined != "" && g.Chance(15):
		s.Turns.Check, s.Turns.Named = []string{g.Defined}, true
	case g.Chance(60):
		s.Turns.Check = slices.Clone(OneOf(g, g.Commands...))
	}
	s.Turns.Bare = s.Turns.Reboot && g.Chance(30)
	s.Turns.Undrained = len(s.Turns.Check) > 0 && !s.Turns.Reboot && g.Chance(50)
	if len(s.Turns.Check) > 0 && s.Files != nil {
		s.Turns.CheckDir = ledger.OwnDirectory
	}
	if g.Prompt { // this also bounds the wait for a member that is down, and the repeats of a check
		s.TimeLimitNanos = int64(5 * time.Second)
	}
}

func (g *Generator) addPlacement(s *wire.Spec) {
	if !s.All && g.option("on") {
		s.On = ledger.OnLeader
		if len(g.Members) > 0 && g.Chance(70) {
			s.On = OneOf(g, g.Members...).Name
		}
	}
	if len(g.Where) > 0 && g.option("where") {
		s.Where = []string{OneOf(g, g.Where...)}
	}
	if len(g.Pools) > 0 && g.option("pool") && g.Chance(50) {
		s.Pool = OneOf(g, g.Pools...)
	}
	if g.option("prefer") {
		s.Prefer = ledger.PreferIdle
	}
	if g.Need != "" && g.option("need") {
		s.Need = []*wire.Amount{{Name: g.Need, Amount: uint64(1 + g.Rand.IntN(2))}}
	}
	if g.option("memory") && g.Chance(50) {
		s.Need = append(s.Need, &wire.Amount{Name: wire.Memory, Amount: wire.LeastMemory})
		slices.SortFunc(s.Need, func(a, b *wire.Amount) int { return strings.Compare(a.Name, b.Name) })
	}
	if g.option("priority") {
		s.Priority = OneOf[int32](g, -1, 1)
	}
	if s.Admin && len(s.Argv) > 0 && s.Place == nil && g.option("user") {
		s.User = "root"
	}
	if g.option("weight") {
		s.Weight = OneOf(g, 0.01, 2)
		if g.extreme() {
			s.Weight = OneOf(g, math.SmallestNonzeroFloat64, 1e9)
		}
	}
	s.NoQueue = g.option("no-queue")
}

func (g *Generator) addLimits(s *wire.Spec) {
	s.Rerun = g.option("rerun")
	s.Once = g.option("once") || (s.On != "" || s.All) && !s.Rerun
	if !s.Once && g.option("retries") {
		s.Retries = uint32(1 + g.Rand.IntN(2))
		if g.slowExtreme() {
			s.Retries = math.MaxUint32
		}
		if g.Chance(30) {
			s.RetryDelayNanos = min(g.duration(time.Second), int64(ledger.MaxDelay))
		}
	}
	if g.option("time-limit") {
		s.TimeLimitNanos = g.duration(3 * time.Second)
	}
	if g.option("grace") {
		s.GraceNanos = g.duration(time.Second)
	}
	if len(s.Argv) > 0 && s.Place == nil && g.option("signal") {
		s.Signal = OneOf(g, ledger.Signals()...)
	}
	if !g.Prompt && g.option("keep") { // a client that waits for a task would find no record
		s.KeepNanos = g.duration(time.Second)
	}
	for range 2 { // twice as often as other options, because hooks matter most when two meet
		if len(g.Hooks) > 0 && g.option("on-failure") {
			s.OnFailure = OneOf(g, g.Hooks...)
			break
		}
	}
}

func (g *Generator) addKeys(s *wire.Spec) {
	if g.option("exclusive") {
		s.Exclusive = OneOf(g, "k", "k", "schedule/a", g.word(ledger.MaxKeyBytes))
	}
	if !g.option("at-most") {
		return
	}
	s.AtMost = []*wire.Amount{{Name: OneOf(g, "db", "db", "schedule/a"), Amount: uint64(1 + g.Rand.IntN(2))}}
	if g.extreme() {
		s.AtMost = nil
		for i := range wire.MaxAmounts {
			s.AtMost = append(s.AtMost, &wire.Amount{Name: fmt.Sprintf("key%02d", i), Amount: 1_000_000})
		}
	}
}

func (g *Generator) addData(s *wire.Spec) {
	if s.Place != nil {
		return
	}
	if g.Files != nil && g.option("send") {
		s.Files = g.Files()
	}
	if g.option("stdin") {
		s.Stdin = []byte("input\n")
	} else if g.Input != nil && g.option("input") {
		s.Input = g.Input()
	}
	if g.option("fetch") {
		s.Fetch = &wire.FetchPlan{Paths: []string{"out:{}"}, Exclude: []string{"*.tmp"}, SentNanos: g.Now, Waited: g.Chance(50)}
	}
	s.NoTruncate = g.option("no-truncate")
	s.Replicate = g.option("replicate")
}

// fill makes a spec almost as large as the limit allows, with its densest or its longest content.
func (g *Generator) fill(s *wire.Spec, limit int) {
	const reserved = 4000 // for the options that are drawn later
	room := limit - reserved - proto.Size(s)
	words := &s.Argv
	if len(s.Argv) == 0 {
		words = &s.Args
	}
	switch g.Rand.IntN(4) {
	case 0:
		*words = append(*words, make([]string, room/3)...)
	case 1:
		*words = append(*words, strings.Repeat("{}", room/2))
	case 2:
		*words = append(*words, slices.Repeat([]string{"{}"}, room/5)...)
	default:
		s.Stdin, s.Input = make([]byte, room), nil
	}
}

// prerequisites draws the tasks for --after or --after-ended. One may be named twice.
func (g *Generator) prerequisites() (ids [][]byte) {
	n := 1 + g.Rand.IntN(2)
	if g.extreme() {
		n = 30
	}
	for range n {
		id := g.RecentTask()
		ids = append(ids, id[:])
	}
	return ids
}

// duration returns usual in nanoseconds, or at times the shortest or the longest duration.
func (g *Generator) duration(usual time.Duration) int64 {
	switch {
	case g.slowExtreme():
		return math.MaxInt64 - int64(time.Hour) // the API takes seconds, which are rounded
	case g.extreme():
		return int64(time.Microsecond)
	}
	return int64(usual)
}

// word returns a short word, or at times one of so many bytes.
func (g *Generator) word(longest int) string {
	if g.extreme() {
		return strings.Repeat("w", longest)
	}
	return "w"
}
