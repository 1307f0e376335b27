package membership_test

import (
	"testing"
	"time"

	"hb/core/membership"
)

func TestADialFollowsOnlyAPingThatShouldBeRefused(t *testing.T) {
	for _, c := range []struct {
		name             string
		crashed, refused bool
	}{
		{"a firewall has rejected a connection", false, true},
		{"the machine is silent", true, false},
		{"its host has refused once, and sends no ICMP errors", true, true},
	} {
		l := cluster(t, 1, 5)
		l.silent = true
		judge, victim := l.nodes[0], l.nodes[1]
		if c.crashed {
			l.kill(victim)
		}
		if c.refused {
			l.step(judge, membership.Refused{Addr: victim.addr})
		}
		l.run(100 * time.Millisecond)
		if want := c.crashed && c.refused; judge.dials > 0 != want {
			t.Errorf("%s: %d dials", c.name, judge.dials)
		}
		l.run(10 * time.Second)
		before := judge.dials
		l.run(time.Minute)
		if judge.dials != before || !c.refused && before > 0 {
			t.Errorf("%s: %d dials after 10 s, and %d a minute later", c.name, before, judge.dials)
		}
	}
}

func TestTheNewsOfARefusalMakesOthersDial(t *testing.T) {
	l := cluster(t, 1, 5)
	l.silent = true
	judge, victim := l.nodes[0], l.nodes[1]
	l.kill(victim)
	for range 2 {
		l.step(judge, membership.Refused{Addr: victim.addr})
		l.run(100 * time.Millisecond)
	}
	l.run(300 * time.Millisecond)
	dials := 0
	for _, n := range l.nodes[2:] {
		dials += n.dials
	}
	if dials == 0 {
		t.Error("no other member has dialled, so none can confirm the refusal without an ICMP error")
	}
}
