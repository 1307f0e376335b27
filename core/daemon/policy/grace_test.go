package policy

import (
	"testing"
	"time"

	"hb/core/config"
	"hb/core/wire"
)

func TestTheMemberBoundsTheGrace(t *testing.T) {
	conf := config.Config{Tasks: backup()}
	conf.Node.MaxGrace, conf.Tasks["backup"].Grace = time.Minute, time.Hour
	p := New(&Options{Dev: true, Config: conf}, func(bool, string) {})
	for _, tt := range []struct {
		name        string // "" for a command
		asked, want time.Duration
	}{
		{"", 0, 0}, {"", time.Second, time.Second}, {"", time.Hour, time.Minute},
		{"backup", 0, time.Hour}, {"backup", time.Second, time.Second}, {"backup", 2 * time.Hour, time.Hour},
		{"say", time.Minute, 5 * time.Second},
	} {
		spec := &wire.Spec{Name: tt.name, GraceNanos: int64(tt.asked)}
		if tt.name == "" {
			spec.Argv = []string{"true"}
		}
		if e, _, err := ordered(&p, spec); err != nil || e.GraceNanos != int64(tt.want) || (e.Warning != "") != (tt.asked > tt.want) {
			t.Errorf("%v: got %v, %v", tt, e, err)
		}
	}
}
