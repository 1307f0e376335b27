package handover

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/daemon/handover/archive"
	"hb/core/node/status"
	"hb/core/wire"
)

// keepResults records n tasks of a machine that has departed. Every second one has a copy on a member.
// It returns the names of the others.
func (f *fixture) keepResults(n int, origin core.NodeID) (lost []string) {
	var records []*wire.Task
	for fence := uint64(1); fence <= uint64(n); fence++ {
		result := &wire.Result{Copies: 2}
		t := &wire.Task{
			Id: binary.BigEndian.AppendUint64(make([]byte, 8), fence), Spec: &wire.Spec{Replicate: true},
			Result: result, Status: ledger.Succeeded, EndedNanos: time.Now().UnixNano(),
			Attempts: []*wire.Attempt{{Fence: fence, Node: uint64(origin), Result: result}},
		}
		records = append(records, t)
		if fence%2 == 0 {
			lost = append(lost, ledger.Name(t))
			continue
		}
		var stored bytes.Buffer
		if err := archive.Store(&stored, archiveOf(f, 100), core.Fence(fence)); err != nil {
			f.Fatal(err)
		}
		f.writeFile(f.members[fence%3].store.path(membersPool, core.Fence(fence)), stored.Bytes())
	}
	f.records.Store(&records)
	return lost
}

// BenchmarkForget measures the search for the results that are lost with a member. The copies are
// files, and the records are in memory. Ten times as many should cost at most twelve times as much.
func BenchmarkForget(b *testing.B) {
	for _, n := range []int{3000, 30_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			f := newIdleFixture(b)
			departed := status.MemberView{ID: 7}
			want := f.keepResults(n, departed.ID)
			b.ReportAllocs()
			for b.Loop() {
				lost, err := f.members[0].LostWith(b.Context(), departed)
				if err != nil || !slices.Equal(lost.Tasks, want) {
					b.Fatalf("got %d names, %v; want those of the %d lost results", len(lost.Tasks), err, len(want))
				}
			}
		})
	}
}

func TestForgetNamesAResultWhoseOtherCopyIsDamaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newIdleFixture(t)
		departed := status.MemberView{ID: 7}
		f.keepResults(1, departed.ID)
		path := f.members[1].store.path(membersPool, 1)
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		data[len(data)/2] ^= 1
		f.writeFile(path, data)
		if lost, err := f.members[0].LostWith(t.Context(), departed); err != nil || lost.Count != 1 {
			t.Errorf("got %d lost results, %v; want 1", lost.Count, err)
		}
	})
}
