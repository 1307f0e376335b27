package web

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hb/core/api"
)

// drawn returns the timeline after the second 100 of events that are lines of second|kind|subject|detail.
func drawn(t *testing.T, lines ...string) string { return drawnWith(t, nil, lines...) }

// drawnWith is like drawn, for a cluster that has these locks now.
func drawnWith(t *testing.T, locks []api.LockRecord, lines ...string) string {
	var events []api.Event
	for _, line := range lines {
		words := strings.Split(line, "|")
		at, err := time.ParseDuration(words[0] + "s")
		if err != nil {
			t.Fatal(err)
		}
		events = append(events, api.Event{Time: time.Unix(0, 0).Add(at), Kind: words[1], Subject: words[2], Detail: words[3]})
	}
	var b strings.Builder
	for _, lane := range timeline(events, locks, time.Unix(100, 0)) {
		b.WriteString(lane.Name + ":")
		for _, s := range lane.Spans {
			to := ""
			if s.To != nil {
				to = fmt.Sprint(s.To.Unix())
			}
			fmt.Fprintf(&b, " %s %d-%s", s.State, s.From.Unix(), to)
		}
		b.WriteString("\n")
	}
	return b.String()
}

func TestTheTimelineShowsEachStateFromItsBeginningToItsEnd(t *testing.T) {
	got := drawn(t,
		"1|leader|a|term 1", "2|agreed-down|old|crash", "3|agreed-up|old|", "50|lock-acquired|web|on a",
		"110|agreed-down|a|crash", "110|lock-lost|web|on a: the lease has expired", "111|leader|b|term 2", "112|lock-acquired|web|on b", "120|agreed-up|a|",
		"130|link-down|a|the link between a and b is down, and c relays for them", "131|link-down|a|the link between a and c passes no UDP",
		"140|link-up|a|the link between a and b is no longer reported broken",
		"150|health|b|no-quorum", "160|health|b|healthy", "161|leader|b|term 3", "170|schedule-failed|backup|failed: exit 3, task x", "180|schedule-recovered|backup|",
	)
	want := `leader: ok 1-111 ok 111- bad 150-160
a: bad 110-120
links: warn 130-140 warn 131-
lock web: ok 50-110 bad 110-112 ok 112-150 warn 150-160 ok 160-
schedule backup: bad 170-180
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestTheTimelineClaimsNothingAcrossAGap(t *testing.T) {
	if got, want := drawn(t, "110|agreed-down|a|crash", "150|gap|b|"), "a: bad 110-150\nunknown: off 100-150\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestManyMembersShareALaneAndTheWorstHaveTheirOwn(t *testing.T) {
	lines := []string{"110|agreed-down|z|crash"}
	for i := range 50 {
		lines = append(lines, fmt.Sprintf("120|agreed-down|m%d|restart", i))
	}
	got := strings.Split(drawn(t, lines...), "\n")
	if len(got) != lanesEach+2 || got[0] != "m0: off 120-" || got[lanesEach-1] != "z: bad 110-" || !strings.HasPrefix(got[lanesEach], "47 more members:") {
		t.Errorf("got %.40q", got)
	}
}

func TestTheHolderOfALockIsUnknownWithoutAMajority(t *testing.T) {
	got := drawn(t, "110|lock-acquired|web|on a", "120|health|a|no-quorum", "130|health|a|isolated")
	if want := "lock web: ok 110-120 warn 120-130 warn 130-\n"; !strings.Contains(got, want) {
		t.Errorf("got\n%swant the lane %s", got, want)
	}
}

func TestNoLaneStaysRedAfterItsTroubleHasEnded(t *testing.T) {
	const lost = "|lock-lost|db|on a: the lease has expired"
	taken := []api.LockRecord{{Name: "db", Sessions: []api.LockSession{{Held: true, Since: time.Unix(125, 0)}}}}
	for name, c := range map[string]struct {
		locks  []api.LockRecord
		events []string
		want   string
	}{
		"a lock that no service holds":   {nil, []string{"110" + lost, "120" + lost}, "lock db: bad 110-110 bad 120-120\n"},
		"a service without a successor":  {nil, []string{"110|lock-acquired|db|on a", "120" + lost}, "lock db: ok 110-120 bad 120-\n"},
		"a successor that is no service": {taken, []string{"110|lock-acquired|db|on a", "120" + lost}, "lock db: ok 110-120 bad 120-125\n"},
		"a forgotten member":             {nil, []string{"110|member-impaired|a|is slow", "120|agreed-down|a|forgotten"}, "a: warn 110-120\n"},
		"a removed schedule":             {nil, []string{"110|schedule-failed|s|failed", "120|schedule-removed|s|"}, "schedule s: bad 110-120\n"},
	} {
		if got := drawnWith(t, c.locks, c.events...); !strings.Contains(got, c.want) {
			t.Errorf("%s: got\n%swant the lane %s", name, got, c.want)
		}
	}
}
