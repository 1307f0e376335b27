package membership_test

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/membership"
	"hb/core/membership/member"
	"hb/core/wire"
)

// A member that was away has missed its own death and the refutation of another. If one correction
// held back the other, it would call the other dead until the next exchange of tables.
func TestAMemberIsCorrectedOnceAboutEachSubject(t *testing.T) {
	l := cluster(t, 1, 3)
	here, away := l.nodes[0], l.nodes[1]
	refuted := here.m.Table().Self()
	refuted.Status = core.Dead
	refuted.Accuser = away.id
	l.step(here, membership.Retag{}) // raises the incarnation
	l.kill(away)
	l.until(time.Minute, "it is dead", func() bool { return here.status(away) == core.Dead })
	l.run(5 * time.Second)

	stale := []*wire.Row{member.ToWire(l.now, away.m.Table().Self()), member.ToWire(l.now, refuted)}
	for _, want := range []int{2, 0} {
		corrections := 0
		for _, effect := range here.m.Step(l.now, membership.Rows{From: away.id, Addr: away.addr, Rows: stale}) {
			if send, ok := effect.(membership.Send); ok && send.ID == away.id {
				corrections++
			}
		}
		if corrections != want {
			t.Errorf("%d corrections were sent, want %d", corrections, want)
		}
	}
}
