package supervise

import (
	"testing"
	"time"

	"hb/core"
)

// If it left, the tasks of the runner that it has replaced would end.
func TestARelayWaitsForItsFirstDaemon(t *testing.T) {
	for relaying, wantExit := range map[bool]bool{true: false, false: true} {
		m := New(1, Options{Linger: Forever})
		m.Step(1, Went{Relaying: relaying})
		if effects := m.Step(core.Instant(time.Hour), Tick{}); (len(effects) > 0) != wantExit {
			t.Errorf("relaying %v: after an hour, %v", relaying, effects)
		}
	}
}
