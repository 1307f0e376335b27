package host

import (
	"bytes"
	"fmt"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestABackupOfTheDensestSchedulesCanBeRead(t *testing.T) {
	const schedules = 100
	state := ledger.New(core.ClusterID{1}, "test")
	entry := &wire.Entry{WallNanos: 1}
	for i := range schedules {
		spec := &wire.Spec{Name: "true", Argv: append([]string{"true"}, make([]string, 8000)...)}
		sc := &wire.Schedule{Name: fmt.Sprint("s", i), Cron: "@daily", Overlap: "skip", CatchUp: "skip", Spec: spec}
		entry.Commands = append(entry.Commands, &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}})
	}
	index := uint64(1)
	state.Apply(index, entry)
	var file bytes.Buffer
	if err := wire.WriteSnapshot(&file, &raftpb.SnapshotMetadata{Index: &index}, state.Version()); err != nil {
		t.Fatal(err)
	}
	s, err := readSnapshot("backup", &file)
	if err != nil {
		t.Fatal(err)
	}
	if got := len(s.Ledger.Schedules()); got != schedules {
		t.Errorf("got %d schedules, want %d", got, schedules)
	}
}
