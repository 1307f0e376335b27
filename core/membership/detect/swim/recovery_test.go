package swim

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/membership/detect"
	"hb/core/membership/member"
	"hb/core/wire"
)

// accuseAt makes member 3 suspect member 2 at an incarnation.
func (b *bench) accuseAt(incarnation core.Incarnation) {
	b.learn(member.Evidence{Bare: true, Row: member.Row{
		ID: 2, Instance: 1, Incarnation: incarnation, Status: core.Suspect, Accuser: 3, Why: wire.ReasonRefused,
	}})
}

func TestAProbeOfAnOlderIncarnationDoesNotDelayVerifying(t *testing.T) {
	b := among(t, 3)
	b.receive(3, wire.Packet{Kind: wire.KindPing, Nonce: 1, Target: 1})
	b.tell(detect.Missed{ID: 2})
	b.accuseAt(4)
	b.run(time.Second / 2)
	b.receive(3, wire.Packet{Kind: wire.KindPing, Nonce: 1, Target: 1})
	b.run(time.Second / 2)
	if got := b.d.Accusers(2); !slices.Contains(got, 1) {
		t.Errorf("a period later the accusers are %v, want this node among them", got)
	}
}

func TestANewerAccusationIsNoRefutation(t *testing.T) {
	b := among(t, 3)
	b.run(time.Second)
	b.receive(3, wire.Packet{Kind: wire.KindPing, Nonce: 1, Target: 1})
	b.tell(detect.Refused{ID: 2})
	b.tell(detect.Refused{ID: 2})
	b.accuseAt(4)
	b.tell(detect.Refused{ID: 2})
	b.tell(detect.Refused{ID: 2})
	b.run(0)
	if got := b.status(2); got != core.Dead {
		t.Errorf("after two members were refused it is %v, want dead", got)
	}
}

func TestMissedHeartbeatsShortenNoTimeout(t *testing.T) {
	b := among(t, 3)
	b.d.health = 3
	b.tell(detect.Missed{ID: 2})
	if got := b.d.probeOf(2).end.Sub(b.now); got != 4*time.Second {
		t.Errorf("the probe lasts %v, want %v", got, 4*time.Second)
	}
}

func TestOnlyPromptAnswersInARowRestoreHealth(t *testing.T) {
	for lostEvery, want := range map[int]health{checkupPings: maxHealth, checkupPings + 1: 0} {
		b := among(t, 3)
		b.d.health, b.d.next = maxHealth, core.Never
		for n := 1; n <= 20 && b.d.health > 0; n++ {
			ping := b.firstPing()
			if n%lostEvery != 0 {
				b.ack(ping)
			}
		}
		if b.d.health != want {
			t.Errorf("one answer in %d is lost: the multiplier is %d, want %d", lostEvery, b.d.health, want)
		}
	}
}

func TestAProbeThatRestoresHealthEndsAStretchedPeriod(t *testing.T) {
	b := among(t, 3)
	b.d.health, b.d.checkup.next = 1, core.Never
	b.ack(b.firstPing())
	restored := b.now
	b.firstPing()
	if pause := b.now.Sub(restored); pause > time.Second {
		t.Errorf("the next probe comes after %v, want at most a period", pause)
	}
}

func TestANodeThatIsBackExpectsOneOldRefutation(t *testing.T) {
	b := among(t, 3)
	b.receive(3, wire.Packet{Kind: wire.KindPing, Nonce: 1, Target: 1})
	alive := row(2)
	for _, want := range []bool{false, true} {
		b.tell(detect.Refused{ID: 2})
		b.tell(detect.Refused{ID: 2})
		alive.Incarnation++
		b.learn(member.Evidence{Row: alive})
		if got := b.d.peer(2).firewalled; got != want {
			t.Errorf("after refutation %d, refusals are ignored: %t, want %t", alive.Incarnation, got, want)
		}
	}
}

func TestAMemberThatReturnsDuringASuspicionShortensIt(t *testing.T) {
	b := among(t, 3)
	third := row(3)
	third.Status = core.Dead
	b.learn(member.Evidence{Row: third})
	b.accusation(2, 1, wire.ReasonSilent)
	third.Status = core.Alive
	third.Incarnation++
	b.learn(member.Evidence{Row: third})
	b.accusation(2, 3, wire.ReasonSilent)
	for range 3 {
		b.receive(3, wire.Packet{Kind: wire.KindPing, Nonce: 1, Target: 1})
		b.run(time.Second)
	}
	if got := b.status(2); got != core.Dead {
		t.Errorf("three periods after both others accused it, it is %v, want dead", got)
	}
}

func TestADesertedNodeJudgesAlthoughItHearsNobody(t *testing.T) {
	b := among(t, 4)
	b.d = New(detect.Options{Table: b.table, Period: time.Second, Rand: b.d.rand, Now: b.now, Deserted: func() bool { return true }}).(*swim)
	b.run(2 * time.Minute)
	if got := b.table.Living(); got != 1 {
		t.Errorf("%d members count as living, want only this one", got)
	}
}

// The others have judged already, so only this node will confirm the suspicion.
func TestADeathFromAnotherTableNeedsNoFurtherAccuser(t *testing.T) {
	b := among(t, 5)
	b.accusation(2, 3, wire.ReasonHearsay)
	b.accusation(2, 1, wire.ReasonSilent)
	for range 3 {
		b.receive(3, wire.Packet{Kind: wire.KindPing, Nonce: 1, Target: 1})
		b.run(time.Second)
	}
	if got := b.status(2); got != core.Dead {
		t.Errorf("three periods after the news of its death it is %v, want dead", got)
	}
}
