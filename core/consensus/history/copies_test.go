package history

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/files/copies"
)

func TestCopiesGiveWayOnlyInNeedAndTheLastOnesLast(t *testing.T) {
	const lastCopy, lastOriginal, shared, plain, spare = 1, 2, 3, 4, 5
	for name, tt := range map[string]struct {
		sweep Sweep
		want  []core.Fence
	}{
		"beyond the share":             {Sweep{}, []core.Fence{plain}},
		"a little is needed":           {Sweep{Urgent: true, Bytes: 4}, []core.Fence{spare}},
		"much is needed":               {Sweep{Urgent: true, Bytes: 1}, []core.Fence{spare, plain, shared, lastCopy}},
		"a margin that is cheap":       {Sweep{Urgent: true, KeepLast: true, Bytes: 3}, []core.Fence{spare, plain}},
		"a margin that costs a result": {Sweep{Urgent: true, KeepLast: true, Bytes: 1}, nil},
	} {
		v := Verdict{Kept: []Output{
			{Fence: lastCopy, Copy: true, Worth: copies.Last},
			{Fence: lastOriginal, Worth: copies.Last},
			{Fence: shared, Copy: true, Worth: copies.Shared},
			{Fence: plain},
			{Fence: spare, Copy: true, Worth: copies.Spare},
		}}
		tt.sweep.Now = int64(2 * time.Hour)
		tt.sweep.giveWay(&v, tt.sweep.Bytes, func(Output) int64 { return 1 })
		var got []core.Fence
		for _, o := range v.Early {
			got = append(got, o.Fence)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v deleted, want %v", name, got, tt.want)
		}
	}
}
