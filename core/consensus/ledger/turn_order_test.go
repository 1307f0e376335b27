package ledger

import (
	"fmt"
	"slices"
	"testing"

	"hb/core"
)

func TestElementsFollowTheListOrTheNames(t *testing.T) {
	b := chained(t) // 1 is web1
	b.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
	b.yes(upAt(3, "db", uint32(core.FeaturesNow)))
	for i, c := range []struct{ among, want []uint64 }{{nil, []uint64{3, 1, 2}}, {[]uint64{2, 3, 1}, []uint64{2, 3, 1}}} {
		s := spec("true")
		s.All = true
		s.Among = c.among
		s.Key = fmt.Sprint(i)
		b.yes(submit(byte(1+i), s))
		var got []uint64
		for _, e := range b.Elements(tid(byte(1 + i))) {
			got = append(got, e.Target)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("--on %v: got %v, want %v", c.among, got, c.want)
		}
		b.yes(submit(byte(11+i), WithoutTurnOrder(s))) // for its key, this is the same task
	}
}
