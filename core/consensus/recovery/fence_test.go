package recovery

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
)

var written = time.Unix(0, 1e18) // the last entry of groundSnapshot

func TestASnapshotThatIsRestoredAgainBeginsAboveItsEarlierLife(t *testing.T) {
	var reached uint64
	for _, after := range []time.Duration{time.Second, 2 * time.Second, time.Hour, 40 * 24 * time.Hour} {
		s, err := Inspect("f", file(t))
		must(t, err)
		done, err := s.Restore((&machine{t, t.TempDir(), 0}).files(), written.Add(after), luck())
		must(t, err)
		if done.Index <= reached || core.NewFence(done.Index, 0) >= 1<<53 {
			t.Errorf("after %v the log begins at %d; an earlier life reached %d", after, done.Index, reached)
		}
		reached = done.Index + 900
	}
}

func TestFencesStayExactInAFloatOverManyRecoveries(t *testing.T) {
	s, err := ledger.Decode(groundSnapshot(t).Data)
	must(t, err)
	now := written
	for range 100 {
		now = now.Add(time.Hour)
		s.Begin(s.Epoch().Next(1), beginIndex(s.Epoch(), s.Wall(), s.Applied(), now), 1, 101)
		s.EndMayHaveRun(now.UnixNano())
	}
	if f := core.NewFence(s.Applied(), 0); f >= 1<<53 || len(fenceWarnings(s.Wall(), s.Applied(), now)) > 0 {
		t.Errorf("the fence is %d", f)
	}
}

func TestARestoreWarnsOfAWrongClockAndOfLargeFences(t *testing.T) {
	s, err := Inspect("f", file(t))
	must(t, err)
	for want, now := range map[string]time.Time{"this machine's clock shows": written.Add(-time.Hour), "above 2^53": written.AddDate(200, 0, 0)} {
		if words := strings.Join(s.Words(now), " "); !strings.Contains(words, want) {
			t.Errorf("at %v: %q", now, words)
		}
		if index := beginIndex(s.Ledger.Epoch(), s.Ledger.Wall(), s.Index, now); index < s.Index+firstJump || index >= 1<<43 {
			t.Errorf("at %v the log begins at %d", now, index)
		}
	}
}
