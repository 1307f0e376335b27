package recovery

import (
	"bytes"
	"errors"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/store"
	"hb/core/wire"
)

// poisoned returns the directory of a member on which the ledger panics at entry 11, because
// the state in its snapshot has applied that index already.
func poisoned(t *testing.T, n uint64, voters ...uint64) *machine {
	t.Helper()
	snapshot := groundSnapshot(t)
	state, err := ledger.Decode(snapshot.Data)
	must(t, err)
	state.Apply(11, nil)
	snapshot.Data = state.Encode()
	snapshot.Metadata.ConfState.Voters = voters
	m := &machine{t, t.TempDir(), n}
	m.open(func(st *store.Store, _ *store.Restored) {
		must(t, st.SaveSnapshot(snapshot, 11, true))
		must(t, st.SaveIdentity(&wire.Identity{Format: 1, Cluster: lab[:], ClusterName: "lab", Node: n, Raft: 100 + n}))
	})
	m.add(2, 11, 15, 15)
	return m
}

// commands writes an entry of term 2, which was proposed at the time at.
func (m *machine) commands(index uint64, at time.Time, commands ...*wire.Command) {
	m.t.Helper()
	m.write(entry(2, index, raftpb.EntryNormal, wire.EncodeEntry(&wire.Entry{WallNanos: at.UnixNano(), Commands: commands})))
}

func planBefore(index uint64, all ...*machine) (*Plan, error) {
	var found []*Survivor
	for _, m := range all {
		found = append(found, m.look())
	}
	return NewPlanBefore(found, index, written.Add(time.Second), luck())
}

// carryBefore recovers to before an index, and returns the state with which the first machine starts.
func carryBefore(t *testing.T, index uint64, all ...*machine) *ledger.State {
	t.Helper()
	p, err := planBefore(index, all...)
	must(t, err)
	_, err = p.Carry(all[0].files(), luck())
	must(t, err)
	return all[0].look().Ledger
}

func TestALogThatCannotBeAppliedIsRefusedWithTheNameOfTheFlag(t *testing.T) {
	for _, voters := range [][]uint64{{101}, {101, 102, 103}} {
		m := poisoned(t, 1, voters...)
		_, plain := tryPlan(false, m)
		_, forced := tryPlan(true, m)
		_, tooLate := planBefore(12, m)
		for _, err := range []error{plain, forced, tooLate} {
			var bug *PanicError
			if !errors.As(err, &bug) {
				t.Fatalf("voters %v: got %v, want a PanicError", voters, err)
			}
			if !strings.Contains(bug.Error(), "log entry 11 (note)") || !strings.Contains(bug.Fault.Hint, "--before 11") || !strings.Contains(bug.Stack, "ledger.(*State).Apply") {
				t.Errorf("voters %v: got %q, hint %q, stack %s; want entry 11, the flag, and a trace through Apply", voters, bug, bug.Fault.Hint, bug.Stack)
			}
		}
	}
}

func TestTheReplayForTheHistoryReportsAPanicAsAnError(t *testing.T) {
	m := poisoned(t, 1, 101)
	var bug *PanicError
	if _, err := Moved(m.files(), 15); !errors.As(err, &bug) {
		t.Errorf("up to entry 15: got %v, want a PanicError", err)
	}
	if _, err := Moved(m.files(), 10); err != nil {
		t.Errorf("up to entry 10: got %v, want no error", err)
	}
}

func TestAnOnlyVoterGoesBackPausedAndKeepsItsOldLog(t *testing.T) {
	m := poisoned(t, 1, 101)
	state := carryBefore(t, 11, m)
	if !state.Paused() || state.Features() < core.FeaturesFullPause || state.Epoch().Number() != 1 {
		t.Errorf("got paused %t, level %d, epoch %v; want a pause at level %d in epoch 1", state.Paused(), state.Features(), state.Epoch(), core.FeaturesFullPause)
	}
	old := (&machine{t, filepath.Join(m.dir, "before-1"), 1}).look()
	if old.Index != 15 || old.Panic == nil {
		t.Errorf("the kept log ends at %d with panic %v, want 15 and the panic", old.Index, old.Panic)
	}
}

func TestGoingBackRefusesAnEntryThatIsNotInTheLog(t *testing.T) {
	m := dataDir(t, 1, 2, 15, 15)
	for index, want := range map[uint64]string{0: "snapshot already includes", 10: "snapshot already includes", 16: "has no entry 16"} {
		_, err := planBefore(index, m)
		if codeOf(err) != core.CodeBadInput || !strings.Contains(err.Error(), want) {
			t.Errorf("before %d: got %v, want %q", index, err, want)
		}
	}
}

func TestFencesCountFromTheEndOfTheLongestOldLog(t *testing.T) {
	p, err := planBefore(12, dataDir(t, 1, 3, 15, 11), dataDir(t, 2, 2, 40, 11))
	must(t, err)
	if want := uint64(40 + firstJump + 999); p.Index != want { // a second, less 15 ns, has passed
		t.Errorf("the epoch begins at %d, want %d", p.Index, want)
	}
	if words := strings.Join(p.Words(written), " "); !strings.Contains(words, "has applied entry 12 without an error") {
		t.Errorf("got %q, want a warning that the entry can be applied", words)
	}
}

func TestGoingBackEndsOnceTasksEvenWithTheLogsOfAllVoters(t *testing.T) {
	submit := func(id core.TaskID, at int64) *wire.Command {
		return &wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: &wire.Spec{Name: "pay", Argv: []string{"pay"}, Once: true, AtNanos: at}}}}
	}
	open, due, lost := core.TaskID{15: 1}, core.TaskID{15: 2}, core.TaskID{15: 3}
	var all []*machine
	for n := uint64(1); n <= 3; n++ {
		m := dataDir(t, n, 2, 11, 11)
		m.commands(12, written, submit(open, 0), submit(due, written.Add(time.Minute).UnixNano()))
		m.commands(13, written.Add(time.Hour), submit(lost, 0)) // later than this machine's clock
		all = append(all, m)
	}
	state := carryBefore(t, 13, all...)
	for _, id := range []core.TaskID{open, due} {
		if task, _ := state.Task(id); task.GetStatus() != ledger.Unknown {
			t.Errorf("task %v is %q, want unknown", id, task.GetStatus())
		}
	}
	if task, ok := state.Task(lost); ok {
		t.Errorf("got %v, want no task of an entry that is given up", task)
	}
}

func TestALossListsTheMachinesThatComeBack(t *testing.T) {
	key := func(b byte) []byte { return bytes.Repeat([]byte{b}, 32) }
	token := func(b byte) []byte { return []byte{0, 0, 0, 0, b} }
	create := func(b byte, uses uint32) *wire.Command {
		return &wire.Command{Body: &wire.Command_CreateToken{CreateToken: &wire.CreateToken{Id: token(b), Hash: key(b), TtlNanos: int64(time.Hour), Uses: uses}}}
	}
	admit := func(node uint64, name string, by byte, replace bool) *wire.Command {
		c := &wire.Admit{Node: node, Name: name, Token: token(by), Hash: key(by), SignKey: key(9), WrapKey: key(9), Replace: replace}
		return &wire.Command{Body: &wire.Command_Admit{Admit: c}}
	}
	forget := func(node uint64, lapsed bool) *wire.Command {
		return &wire.Command{User: "root", Body: &wire.Command_Forget{Forget: &wire.Forget{Node: node, Lapsed: lapsed}}}
	}
	state := ledger.New(lab, "lab")
	state.Trust([]byte("authority"), &wire.Credential{Node: 1, Name: "n1", SignKey: key(1), WrapKey: key(1)}, &wire.JoinToken{Id: token(0), Hash: key(0)})
	for _, o := range state.Apply(1, &wire.Entry{WallNanos: written.UnixNano(), Commands: []*wire.Command{
		create(1, 0), create(2, 0), create(3, 1), create(4, 0), create(5, 0),
		admit(2, "stolen", 1, false), admit(3, "lapsed", 4, false), admit(4, "replaced", 4, false),
	}}) {
		if o.Verdict != nil {
			t.Fatal(o.Verdict)
		}
	}
	data := wire.EncodeEntry(&wire.Entry{Commands: []*wire.Command{
		forget(2, false), forget(3, true),
		{User: "root", Body: &wire.Command_RevokeToken{RevokeToken: &wire.RevokeToken{Id: token(2)}}},
		admit(5, "replaced", 3, true),
		admit(6, "brief", 5, false), forget(6, false),
	}})
	first, second := uint64(2), uint64(3)
	loss := lossOf(state, []*raftpb.Entry{{Index: &first, Data: data}, {Index: &second, Data: []byte{0xff}}}, 2, nil)

	if want := []Machine{{2, "stolen"}, {4, "replaced"}}; !reflect.DeepEqual(loss.Removed, want) {
		t.Errorf("Removed is %v, want %v", loss.Removed, want)
	}
	if want := []Machine{{5, "replaced"}}; !reflect.DeepEqual(loss.Joined, want) {
		t.Errorf("Joined is %v, want %v", loss.Joined, want)
	}
	words := strings.Join(loss.words(), "\n")
	for _, want := range []string{"entries 2 to 3", "2 admit, 3 forget, 1 revoke_token", "1 entries that cannot be read", "revoke_token 0000000002 by root@"} {
		if !strings.Contains(words, want) {
			t.Errorf("got %q, want %q in it", words, want)
		}
	}
}

func TestASecondRecoveryGoesBackIntoTheLogThatTheFirstHasKept(t *testing.T) {
	m := poisoned(t, 1, 101)
	first := carryBefore(t, 11, m)
	if _, err := planBefore(11, m); err == nil {
		t.Fatal("the new log alone reaches back")
	}
	second := carryBefore(t, 11, m, &machine{t, filepath.Join(m.files().Path(""), "before-1"), 1})
	if second.Epoch().Number() != first.Epoch().Number()+1 || second.Applied() <= first.Applied() {
		t.Errorf("got epoch %v at entry %d, want one after epoch %v at entry %d", second.Epoch(), second.Applied(), first.Epoch(), first.Applied())
	}
}

func TestTheLogThatARejoinHasSetAsideCanBeRead(t *testing.T) {
	m := poisoned(t, 1, 101)
	want, err := Look(m.files())
	if err != nil {
		t.Fatal(err)
	}
	st, _, err := store.Open(m.files())
	if err != nil {
		t.Fatal(err)
	}
	err = st.SetAside()
	if err != nil {
		t.Fatal(err)
	}
	aside := &machine{t, filepath.Join(m.files().Path(""), "aside-1"), 1}
	got, err := Look(aside.files())
	if err != nil || got.Void || got.Snapshot != want.Snapshot || got.Index != want.Index {
		t.Errorf("got %+v, %v; want the entries %d to %d", got, err, want.Snapshot, want.Index)
	}
}
