package lifecycle

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/node/part/parttest"
	"hb/core/wire"
)

// A fixture is a Part on member 1, and its Host. Proposals to member 2 are committed only
// by commitSent.
type fixture struct {
	*parttest.Cluster
	part      *Part
	busy      bool         // tasks run here
	unsynced  bool         // their journal waits for the disk
	readUntil core.Instant // results are being read

	calls   []string // of the Host methods that change something, except ReportLoad
	stopped bool
}

func newFixture(members int, leader core.NodeID) *fixture {
	f := &fixture{Cluster: parttest.New(members, nil)}
	f.Leader, f.part = leader, New(f.Env, f)
	f.OnAdvance = func() {
		if !f.stopped {
			f.part.StepAside()
			f.part.Advance()
		}
	}
	return f
}

func (f *fixture) HandOver(to core.RaftID) {
	f.calls = append(f.calls, fmt.Sprint("hand over ", uint64(to)))
}
func (f *fixture) StopTasks(restart bool) {
	f.calls = append(f.calls, fmt.Sprint("stop tasks ", restart))
}
func (f *fixture) TasksBusy() bool           { return f.busy }
func (f *fixture) TasksUnsynced() bool       { return f.unsynced }
func (f *fixture) HoldsOnly(core.Fence) bool { return false }

func (f *fixture) NeededUntil() core.Instant {
	if f.busy {
		return core.Never
	}
	return f.readUntil
}
func (f *fixture) ResultsRead()   { f.readUntil = f.Now.Add(time.Second) }
func (f *fixture) ReportLoad()    {}
func (f *fixture) AnnounceLeave() { f.calls = append(f.calls, "announce") }
func (f *fixture) SetAside()      { f.calls = append(f.calls, "set aside") }
func (f *fixture) Stop()          { f.stopped = true }
func (f *fixture) Stopped() bool  { return f.stopped }

func (f *fixture) ask(q Request) uint64 {
	id := f.Open("")
	f.part.Handle(id, q)
	f.Settle()
	return id
}

// commitSent acts as leader 2: it confirms the reads and commits the proposals that were
// sent to it, until no more come.
func (f *fixture) commitSent() {
	for f.Settle(); len(f.Frames) > 0; f.Settle() {
		sent := f.Frames[0]
		f.Frames = f.Frames[1:]
		if m := sent.GetReadIndex(); m != nil {
			f.Commit.HandleReadIndexed(&wire.ReadIndexed{Id: m.Id, Index: f.Ledger.Applied(), Term: f.Term, Leader: 2})
		} else if m := sent.GetPropose(); m != nil {
			f.Apply(m.Command)
		}
	}
}

func (f *fixture) member(id core.NodeID) *wire.Agreed {
	m, _ := f.Ledger.Directory().Member(id)
	return m
}

func (f *fixture) wantCalls(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(f.calls, want) {
		t.Errorf("calls %q, want %q", f.calls, want)
	}
}

// wantAnswer checks that a request is "open", was answered "ok", or failed with a message
// that contains want.
func (f *fixture) wantAnswer(t *testing.T, id uint64, want string) {
	t.Helper()
	got := "open"
	if body, ok := f.Answer(id); ok {
		got = "ok"
		if fault, failed := body.(*core.Fault); failed {
			got = fault.Message
		}
	}
	if !strings.Contains(got, want) {
		t.Errorf("request %d: %q, want %q", id, got, want)
	}
}

func TestResumeClusterProposesOnlyIfTheClusterIsPaused(t *testing.T) {
	f := newFixture(3, 1)
	f.Ledger.Pause()
	f.wantAnswer(t, f.ask(ResumeCluster{}), "ok")
	f.wantAnswer(t, f.ask(ResumeCluster{}), "ok")
	if f.Ledger.Paused() || len(f.Committed) != 1 {
		t.Errorf("paused: %t, committed %v", f.Ledger.Paused(), f.Committed)
	}
}
