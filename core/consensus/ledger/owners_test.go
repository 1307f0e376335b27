package ledger

import (
	"strings"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// sharedBook returns a ledger of today's level with one member, which runs any command.
func sharedBook(t *testing.T) *book {
	b := newBook(t)
	b.up(1)
	b.features = core.FeaturesNow
	return b
}

// underOwnersOnly returns a command as a user's under owners_only.
func underOwnersOnly(user string, c *wire.Command) *wire.Command {
	c.Proposer, c.User, c.Admin, c.OwnersOnly = 1, user, user == "root", user != "root"
	return c
}

func scheduleBy(user, name, event string) *wire.Command {
	sc := &wire.Schedule{Name: name, Event: event, Overlap: OverlapAllow, CatchUp: CatchUpOnce, Spec: &wire.Spec{Name: name, Argv: []string{"true"}, By: user}}
	return underOwnersOnly(user, &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc, Replace: true}}})
}

func valueBy(user, key string, value []byte) *wire.Command {
	return underOwnersOnly(user, &wire.Command{Body: &wire.Command_SetValue{SetValue: &wire.SetValue{Key: key, Value: value}}})
}

func TestNamedTasksTakeOnlyTheirStartersAndSenders(t *testing.T) {
	b := sharedBook(t)
	offer := &wire.Offer{Node: 1, Free: true, UnknownUsers: []string{"rita"}, Tasks: []*wire.Definition{
		{Name: "report", Args: true, AdminFiles: true}, {Name: "build", AcceptFiles: true}, {Name: "backup", Who: []string{"sue", "@ops"}},
	}}
	b.yes(&wire.Command{Proposer: 1, Body: &wire.Command_Offer{Offer: offer}})
	files := &wire.Blob{Id: make([]byte, blobID)}
	for _, c := range []struct {
		spec *wire.Spec
		hint string
	}{
		{&wire.Spec{Argv: []string{"id"}, By: "rita"}, "create the account rita"},
		{&wire.Spec{Name: "report", By: "rita"}, ""},
		{&wire.Spec{Name: "report", By: "sam", Files: files}, "accept_files = true"},
		{&wire.Spec{Name: "report", By: "ada", Admin: true, Files: files}, ""},
		{&wire.Spec{Name: "report", By: "root", Files: files}, ""},
		{&wire.Spec{Name: "build", By: "sam", Files: files}, ""},
		{&wire.Spec{Name: "build", By: "sam", Args: []string{"x"}}, "args = true"},
		{&wire.Spec{Name: "backup", By: "sue"}, ""},
		{&wire.Spec{Name: "backup", By: "sam", Groups: []string{"ops"}}, ""},
		{&wire.Spec{Name: "backup", By: "ops"}, "who under [tasks.backup]"},
		{&wire.Spec{Name: "backup"}, "who under [tasks.backup]"},
		{&wire.Spec{Argv: []string{"false"}, OnFailure: "backup", By: "sam"}, "who under [tasks.backup]"},
		{&wire.Spec{Argv: []string{"false"}, OnFailure: "backup", By: "sue"}, ""},
	} {
		if v := b.Hopeless(c.spec); (v == nil) != (c.hint == "") || !strings.Contains(v.GetHint(), c.hint) {
			t.Errorf("%v: got %v, want the hint %q", c.spec, v, c.hint)
		}
	}
	b.features = core.FeaturesOwners - 1
	for _, d := range b.Offerable(offer).Tasks {
		if d.AcceptFiles || d.AdminFiles || d.Who != nil {
			t.Errorf("older members would get %v", d)
		}
	}
}

func TestANewMachineRestoresALedgerWithoutItsSecrets(t *testing.T) {
	b := pair(t)
	b.yes(rotation(1, wrapped(1, 2)))
	b.yes(valued(&wire.SetValue{Key: "pw", Value: []byte("sealed"), Generation: 1}))
	b.yes(valued(set("plain", "kept")))
	holder := &wire.Credential{Node: 3, Name: "c", SignKey: key(3), WrapKey: key(103), Certificate: []byte("cert"), Authority: []byte("sealed")}
	b.Succeed([]byte("another ca"), holder, b.authority.Tokens()[0])
	restored, err := Decode(b.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if values := restored.values.All(); len(values) != 1 || values[0].Key != "plain" {
		t.Errorf("the values are %v", values)
	}
}

func TestKeysDoNotCrossOwners(t *testing.T) {
	b := sharedBook(t)
	for i, c := range []struct {
		user       string
		ownersOnly bool
		want       byte
	}{{"sue", false, 1}, {"rita", false, 1}, {"sam", true, 3}, {"sue", true, 1}, {"sam", true, 3}, {"sam", false, 3}, {"root", true, 7}} {
		o := b.yes(submit(byte(i+1), &wire.Spec{Argv: []string{"true"}, Key: "daily", By: c.user, OwnersOnly: c.ownersOnly}))
		if core.TaskID(o.Task.Id) != tid(c.want) {
			t.Errorf("submit %d, %+v, got the task of %s", i+1, c, o.Task.Spec.By)
		}
	}
}

func TestEndsOfTasksDoNotCrossOwners(t *testing.T) {
	b := sharedBook(t)
	b.yes(scheduleBy("root", "prune", "succeeded:backup"))
	for i, c := range []struct {
		spec  *wire.Spec
		fired uint64
	}{{&wire.Spec{By: "sam", OwnersOnly: true}, 0}, {&wire.Spec{By: "ada", Admin: true, OwnersOnly: true}, 1}, {&wire.Spec{By: "sam"}, 2}} {
		c.spec.Name, c.spec.Argv = "backup", []string{"backup"}
		id := tid(byte(i + 1))
		fence := b.out(byte(i+1), c.spec)
		b.yes(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: id[:], Fence: uint64(fence), Result: &wire.Result{}}}})
		if sc, _ := b.Schedule("prune"); sc.Fired != c.fired {
			t.Errorf("after %v the schedule has fired %d times, want %d", c.spec, sc.Fired, c.fired)
		}
	}
}

func TestACommandThatRacesWithANewOwnerIsRefused(t *testing.T) {
	b := sharedBook(t)
	drop := func() *wire.Command {
		return underOwnersOnly("sam", &wire.Command{Body: &wire.Command_DropSchedule{DropSchedule: &wire.DropSchedule{Name: "x"}}})
	}
	b.yes(valueBy("sam", "x", []byte("1")))
	b.yes(valueBy("sam", "x", []byte("2")))
	b.yes(valueBy("root", "x", []byte("3")))
	b.no(core.CodeDenied, valueBy("sam", "x", []byte("4")))
	b.yes(scheduleBy("sam", "x", Drained))
	b.yes(drop())
	b.yes(scheduleBy("root", "x", Resumed))
	b.no(core.CodeDenied, scheduleBy("sam", "x", Drained))
	b.no(core.CodeDenied, drop())
}
