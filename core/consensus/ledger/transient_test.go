package ledger

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

func TestAMemberFlapsFromItsThirdOutageUntilItHasBeenUpForAnHour(t *testing.T) {
	for _, level := range []core.Features{core.FeaturesOutages - 1, core.FeaturesOutages} {
		b := newBook(t)
		b.features = level
		start := func(instance uint32, addr string) {
			b.yes(up(&wire.Row{Id: 1, Name: "a", Addr: addr, Instance: instance, Features: uint32(core.FeaturesNow)}))
		}
		want := func(when string, flaps bool) {
			t.Helper()
			if m, _ := b.Member(1); (FlapsUntil(m) > b.now) != (flaps && level >= core.FeaturesOutages) {
				t.Errorf("at level %d, %s: %v", level, when, m)
			}
		}
		start(1, "")
		b.yes(down(Crash, 1, 1))
		b.later(2 * time.Hour) // time in which it is down does not calm it
		start(1, "")
		start(2, "") // a restart that nobody has noticed
		start(2, "10.0.0.1:7117")
		want("after two outages and a new address", false)
		b.yes(down(Shutdown, 1, 2))
		start(3, "")
		b.yes(&wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 1, On: true}}})
		b.later(59 * time.Minute)
		want("after three", true)
		start(4, "")
		b.later(59 * time.Minute)
		want("after four", true)
		b.later(time.Minute)
		want("after an hour", false)
		start(5, "")
		start(6, "")
		want("after two more", false)
	}
}
