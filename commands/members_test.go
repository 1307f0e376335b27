package commands

import (
	"slices"
	"testing"
	"time"

	"hb/core/control"
)

func TestATableTellsOfSuspectsAndOfIsolationInWords(t *testing.T) {
	blame, up, down := "suspected by b: no answer\x1b[2J", "up", "down"
	got := doubts(&control.Members{Isolated: true, Members: []control.Member{
		{Name: "a", Status: "alive"},
		{Name: "c", Status: "dead", Blame: &blame},
		{Name: "d", Status: "unreachable", Blame: &blame},
		{Name: "e", Status: "alive", Agreed: &down, Blame: &blame},
		{Name: "f", Status: "alive", Agreed: &up, Blame: &blame},
	}})
	want := []string{
		"this node hears no other member, so what it shows of them is out of date",
		`c is dead: suspected by b: no answer\x1b[2J`,
		`d is unreachable: suspected by b: no answer\x1b[2J`,
		`e is alive, agreed down: suspected by b: no answer\x1b[2J`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

func TestTheLastContactIsShownAsAnAge(t *testing.T) {
	now := time.Unix(1000, 0)
	for age, want := range map[time.Duration]string{-time.Second: "0.0s", 340 * time.Millisecond: "0.3s", 49400 * time.Millisecond: "49s"} {
		if got := contactAge(new(now.Add(-age)), now); got != want {
			t.Errorf("%v: %q, want %q", age, got, want)
		}
	}
}
