package disk

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/consensus/history"
	"hb/core/daemon/service/servicetest"
)

func TestDamageToTheLogPrevailsAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, _ := servicetest.NewEnv(t, nil)
		m := NewMonitor(env, t.TempDir())
		m.Record("a segment is lost")
		for _, want := range []string{"a segment is lost", history.FileName} {
			m.RecordHistory(history.FileName + " is torn")
			if got := m.Status(true); !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
			<-time.After(damageShown + time.Second)
		}
	})
}
