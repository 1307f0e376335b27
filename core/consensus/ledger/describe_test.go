package ledger

import (
	"strings"
	"testing"

	"hb/core/wire"
	"hb/core/wire/wiretest"
)

func TestADescriptionNamesTheSubjectAndWhoAsked(t *testing.T) {
	b := newBook(t)
	b.up(1)
	name := b.directory.NameOf(1)
	secret := &wire.Command{Proposer: 1, User: "root", Body: &wire.Command_SetValue{SetValue: &wire.SetValue{Key: "db", Value: []byte("swordfish")}}}
	crash := down(Crash, 1, 1)
	crash.Proposer = 1
	for want, c := range map[string]*wire.Command{
		"set_value db by root@" + name:          secret,
		"member_down " + name + " from " + name: crash,
		"submit " + tid(1).String() + " (a b)":  {Body: submit(1, spec("a\nb", "--password=x")).Body},
		"cancel 07":                             {Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: []byte{7}}}},
		"drain " + name + " (resume)":           {Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 1}}},
		"drop_schedule nightly":                 {Body: &wire.Command_DropSchedule{DropSchedule: &wire.DropSchedule{Name: "nightly"}}},
		"unknown":                               {},
	} {
		if got := b.Describe(c); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheFaultOfAPanicIsOneShortLineForAnyEntry(t *testing.T) {
	b := newBook(t)
	e := &wire.Entry{}
	for _, m := range wiretest.EachBody(&wire.Command{}) {
		e.Commands = append(e.Commands, m.(*wire.Command))
	}
	got := b.PanicFault(7, e, strings.Repeat("x", 5000)+"\nmore").Message
	if !strings.Contains(got, "log entry 7 (") || !strings.Contains(got, " more): xxx") || strings.Contains(got, "\n") || len(got) > 1000 {
		t.Errorf("got %q, want one line of at most 1000 bytes that names the entry and counts the other commands", got)
	}
}
