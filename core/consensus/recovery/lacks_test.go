package recovery

import (
	"testing"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
)

func TestWhichEarlierSnapshotsAreWorthKeeping(t *testing.T) {
	type contents = history.Contents
	for _, c := range []struct {
		name          string
		earlier, next contents
		want          bool
	}{
		{"records have expired", contents{Records: 9}, contents{Records: 5}, false},
		{"records are being fetched", contents{Records: 9}, contents{Records: 12, Fetching: true}, true},
		{"the fetch has advanced", contents{Records: 5, Fetching: true}, contents{Records: 9, Fetching: true}, false},
		{"a second damage during the fetch", contents{Records: 9, Fetching: true}, contents{Fetching: true}, true},
		{"a new loss", contents{Records: 9, LostUntil: 1}, contents{Records: 12, LostUntil: 2}, true},
		{"a known loss", contents{Records: 9, LostUntil: 1}, contents{Records: 5, LostUntil: 1}, false},
		{"the earlier one is empty", contents{Fetching: true}, contents{LostUntil: 1}, false},
	} {
		empty := ledger.New(core.ClusterID{1}, "test")
		earlier, next := &Snapshot{Ledger: empty, Older: c.earlier}, &Snapshot{Ledger: empty, Older: c.next}
		if got := next.LacksMoreThan(earlier); got != c.want {
			t.Errorf("%s: LacksMoreThan = %t, want %t", c.name, got, c.want)
		}
	}
}
