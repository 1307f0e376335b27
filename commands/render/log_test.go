package render

import (
	"testing"

	"hb/core/api"
)

func TestEntryTextLeavesTheCommandOfATaskAlone(t *testing.T) {
	e := &api.Entry{
		Text:     "submit t1: scontrol requeue 7; requeue t2: lost",
		Commands: []api.Command{{Kind: "submit", Task: new("t1")}, {Kind: "requeue", Task: new("t2"), Element: "t0.3"}},
	}
	if got, want := EntryText(e), "submit t1: scontrol requeue 7; take back t0.3: lost"; got != want {
		t.Errorf("EntryText = %q, want %q", got, want)
	}
}
