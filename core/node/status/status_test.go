package status

import (
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/placement"
	"hb/core/membership/member"
	"hb/core/node/part/parttest"
	"hb/core/wire"
)

// A fixture is a Part on member 1 of four, and its Host.
type fixture struct {
	*parttest.Cluster
	part  *Part
	log   fakeLog
	links []*wire.BrokenLink
	asked map[core.NodeID]uint64 // the nonce of the last AskPosition
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Cluster: parttest.New(4, nil), log: fakeLog{first: 1}, asked: map[core.NodeID]uint64{}}
	f.part = New(f.Env, f, Options{})
	f.OnApplied = f.part.Applied
	f.OnAdvance = func() {
		f.part.Advance()
	}
	f.Screen = func(c *wire.Command) { t.Errorf("the part has proposed %v", c) }
	return f
}

func (f *fixture) Log() Log                                 { return &f.log }
func (f *fixture) AskPosition(id core.NodeID, nonce uint64) { f.asked[id] = nonce }
func (f *fixture) Health() string                           { return "healthy" }
func (f *fixture) HealthReport() *wire.Health               { return &wire.Health{Links: f.links} }
func (f *fixture) BrokenLinks() []*wire.BrokenLink          { return f.links }
func (f *fixture) Obstacle() string                         { return "" }
func (f *fixture) DiskStalled() bool                        { return false }
func (f *fixture) Load() core.Load                          { return core.Load{} }
func (f *fixture) OfferCommitted() bool                     { return true }
func (f *fixture) Certificate() (int64, string, string)     { return 0, "", "" }
func (f *fixture) Doubt(core.NodeID) string                 { return "" }

func (f *fixture) Contact(member.Row) (time.Duration, core.Instant, bool) { return -1, 0, false }

// A fakeLog has the empty entries from first to last, all applied.
type fakeLog struct {
	first, last               uint64
	doubtful, void, witnesses []core.RaftID
}

func (l *fakeLog) FirstIndex() uint64                 { return l.first }
func (l *fakeLog) LastIndex() uint64                  { return l.last }
func (l *fakeLog) SnapshotIndex() uint64              { return l.first - 1 }
func (l *fakeLog) Applied() uint64                    { return l.last }
func (l *fakeLog) EntryAt(index uint64) *raftpb.Entry { return &raftpb.Entry{Index: &index} }
func (l *fakeLog) Settled() bool                      { return false }
func (l *fakeLog) Standings() []placement.Standing    { return nil }
func (l *fakeLog) Doubtful() []core.RaftID            { return l.doubtful }
func (l *fakeLog) Void() []core.RaftID                { return l.void }
func (l *fakeLog) Witnesses() []core.RaftID           { return l.witnesses }

func (f *fixture) ask(q Request) uint64 {
	id := f.Open("")
	f.part.Handle(id, q)
	f.Settle()
	return id
}

func (f *fixture) down(id core.NodeID, reason string) {
	f.Apply(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{uint64(id)}, Instances: []uint32{1}, Reason: reason}}})
}

// answer returns the last reply to a request, which must be a T.
func answer[T any](t *testing.T, f *fixture, id uint64) T {
	t.Helper()
	body, done := f.Answer(id)
	v, ok := body.(T)
	if !ok {
		t.Fatalf("answer %+v (complete: %t), want a %T", body, done, v)
	}
	return v
}

func TestGetSumsUpTheNode(t *testing.T) {
	f := newFixture(t)
	f.Leader, f.links = 2, []*wire.BrokenLink{{A: 1, B: 3}}
	f.Pass(time.Second)
	v := answer[View](t, f, f.ask(Get{}))
	if v.Name != "n1" || v.Role != "voter" || v.Leader.Name != "n2" || v.Uptime != time.Second || v.MembersAlive != 4 ||
		!slices.Equal(v.Voters, []core.NodeID{1, 2, 3}) || len(v.Faults.Links) != 1 {
		t.Errorf("view %+v", v)
	}
}

func TestFiguresCountOnlyTasksThatEndedSinceTheStart(t *testing.T) {
	f := newFixture(t)
	for _, ended := range []int64{f.View.Wall() - 1, f.View.Wall()} {
		task := &wire.Task{Final: 1, Status: ledger.Cancelled, EndedNanos: ended}
		f.part.Applied(&ledger.Outcome{Fence: 1, Task: task, Also: []*wire.Task{task}})
		f.part.Applied(&ledger.Outcome{Fence: 2, Task: task}) // a late result
	}
	f.part.CountRefused("garbage")
	f.down(4, ledger.Crash)
	v := answer[FiguresView](t, f, f.ask(GetFigures{}))
	if v.Status.Work.Ended[ledger.Cancelled] != 1 || v.Refused["garbage"] != 1 || v.Believed["alive"] != 4 || v.Agreed[directory.Up] != 3 {
		t.Errorf("figures %+v", v)
	}
}

func TestGetMembersSelectsByIDOrName(t *testing.T) {
	f := newFixture(t)
	for want, q := range map[string]GetMembers{"n1n2n3n4": {Agreed: true}, "n3": {Called: "n3"}, "n2n4": {Of: []core.NodeID{4, 9, 2}}} {
		got := ""
		for _, m := range answer[MembersView](t, f, f.ask(q)).Members {
			got += m.Name
		}
		if got != want {
			t.Errorf("%+v lists %s, want %s", q, got, want)
		}
	}
}

func TestFindNeedsAnIDOrAUniqueName(t *testing.T) {
	v := MembersView{Members: []MemberView{{ID: 1, Name: "a", Status: core.Left}, {ID: 2, Name: "a"}, {ID: 3, Name: "b"}, {ID: 4, Name: "b"}}}
	for word, want := range map[string]core.NodeID{"a": 2, core.NodeID(1).String(): 1, "b": 0, "c": 0} {
		if got, fault := v.Find(word); got != want || (fault != nil) != (want == 0) {
			t.Errorf("Find(%q) = %v, %v, want %v", word, got, fault, want)
		}
	}
}

func TestASurveyEndsAtItsDeadlineWithItsOwnAnswers(t *testing.T) {
	f := newFixture(t)
	id := f.ask(GetPositions{})
	f.part.HandlePosition(2, &wire.Position{Nonce: f.asked[2], Commit: 50})
	f.part.HandlePosition(3, &wire.Position{Nonce: f.asked[3] + 1, Commit: 60})
	f.Pass(surveyTimeout)
	v := answer[PositionsView](t, f, id)
	var answered []bool
	for _, m := range v.Members {
		answered = append(answered, m.OK)
	}
	if v.Commit != 50 || !slices.Equal(answered, []bool{true, true, false, false}) {
		t.Errorf("positions %+v", v)
	}
}

func TestGetVotersShowsTheLeadersReasons(t *testing.T) {
	f := newFixture(t)
	f.Leader = 3
	id := f.ask(GetVoters{})
	f.part.HandlePosition(2, &wire.Position{Nonce: f.asked[2]})
	f.part.HandlePosition(3, &wire.Position{Nonce: f.asked[3], Settled: true, Standings: []*wire.Standing{{Raft: 2, Why: "lags"}}})
	f.Settle()
	v := answer[VotersView](t, f, id)
	var got []string
	for _, m := range v.Members {
		got = append(got, m.Name+" "+m.Why)
	}
	want := []string{"n3 votes", "n1 votes", "n2 lags", "n4 stands by: all places are taken"}
	if !v.Known || !v.Settled || v.Voting != 3 || !slices.Equal(got, want) {
		t.Errorf("voters %q in %+v", got, v)
	}
}
