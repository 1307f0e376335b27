package runner

import (
	"strings"
	"testing"

	"hb/core/wire"
)

func TestAnAbandonedAttemptEndsBeforeTheNextRunStarts(t *testing.T) {
	b := newBench(t, 8)
	grantIn := func(n int, group uint64) string {
		g := grant(n, 1, n)
		g.Spec.Once = true
		g.LocalKey = &wire.LocalKey{Name: "schedule/backup", Group: group}
		return shape(b.do(Granted{Grant: g})) + shape(b.sync())
	}
	grantIn(1, 1)
	b.do(started(1, 101))
	b.sync()
	b.restart()
	b.do(started(1, 101))
	if got := grantIn(2, 2); !strings.Contains(got, "term") || strings.Contains(got, "exec") {
		t.Fatalf("the next run caused %q, want only the end of the first", got)
	}
	b.do(ended(1, &wire.Result{Cancelled: true}))
	if got := shape(b.sync()); !strings.Contains(got, "exec 2;") {
		t.Fatalf("the end of the first caused %q, want the start of the next", got)
	}
	if got := grantIn(3, 2); !strings.Contains(got, "exec 3;") {
		t.Errorf("another element of that run caused %q, want its start", got)
	}
}
