package commit

import (
	"testing"

	"hb/core/wire"
)

func TestCommandsShareAnEntryButNotesStandAlone(t *testing.T) {
	note := &wire.Command{Body: &wire.Command_Note{Note: &wire.Note{Text: []byte("x")}}}
	other := &wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{}}}
	big := &wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: make([]byte, batchBytes)}}}
	set := func(key string) *wire.Command {
		return &wire.Command{Body: &wire.Command_SetValue{SetValue: &wire.SetValue{Key: key}}}
	}
	for _, c := range []struct {
		batch []*wire.Command
		want  int
	}{
		{[]*wire.Command{set("a"), other, set("b"), set("a")}, 3},
		{[]*wire.Command{note, note}, 1},
		{[]*wire.Command{other, other, note}, 2},
		{[]*wire.Command{other, big}, 1},
		{[]*wire.Command{big, other}, 1},
		{[]*wire.Command{other}, 1},
	} {
		if got := entryLength(c.batch); got != c.want {
			t.Errorf("%d commands: the first entry takes %d, not %d", len(c.batch), got, c.want)
		}
	}
	many := make([]*wire.Command, maxEntryCommands+5)
	for i := range many {
		many[i] = other
	}
	if got := entryLength(many); got != maxEntryCommands {
		t.Errorf("an entry takes %d commands", got)
	}
}
