package ledger

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// as is a command that a user of a member asked for.
func as(user string, member uint64, c *wire.Command) *wire.Command {
	c.User, c.Proposer = user, member
	return c
}

// crewed is a ledger with three members, web1 to web3.
func crewed(t *testing.T) *book {
	b := newBook(t)
	b.up(3)
	b.features = core.FeaturesNow
	return b
}

func drainOf(node uint64, on bool) *wire.Command {
	return &wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: node, On: on}}}
}

func TestARecordSaysWhoAskedForIt(t *testing.T) {
	b := crewed(t)
	b.yes(as("alice", 1, submit(1, spec("true"))))
	if by := b.task(1).By; by != "alice@web1" {
		t.Errorf("the task is by %q", by)
	}
	b.yes(submit(2, spec("true")))
	if by := b.task(2).By; by != "" {
		t.Errorf("a task that nobody asked for is by %q", by)
	}
	array := spec("true")
	array.Array = 2
	b.yes(as("bob", 2, submit(3, array)))
	if by := b.kid(3, 2).By; by != "bob@web2" {
		t.Errorf("an element is by %q", by)
	}
	b.yes(as("carol", 3, cancel(2)))
	if why := b.task(2).Reason; why != "cancelled by carol@web3" {
		t.Errorf("the task ended: %s", why)
	}
	b.yes(as("alice", 1, &wire.Command{Body: &wire.Command_SetValue{SetValue: &wire.SetValue{Key: "k", Value: []byte("v")}}}))
	if v, _ := b.values.Get("k"); v.By != "alice@web1" {
		t.Errorf("the value is by %q", v.By)
	}
}

func TestWhatAScheduleMakesIsByWhomItIsUnlessSomebodyAsksForIt(t *testing.T) {
	b := crewed(t)
	failing := schedule("backup", spec("tar"))
	failing.Spec.OnFailure = "mail"
	b.yes(as("alice", 1, setSchedule(failing, false)))
	sc, _ := b.Schedule("backup")
	due := b.yes(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "backup", Order: sc.Order, AtNanos: sc.LastNanos + 1}}})
	if due.Task.By != "alice@web1" {
		t.Errorf("what was due is by %q", due.Task.By)
	}
	b.yes(as("bob", 2, &wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: due.Task.Id}}}))
	id := tid(9)
	asked := b.yes(as("bob", 2, &wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "backup", Task: id[:]}}}))
	if asked.Task.By != "bob@web2" {
		t.Errorf("what was asked for is by %q", asked.Task.By)
	}
	b.yes(finish(9, b.again(9, 1), exit(1)))
	if t2, ok := b.Task(FollowUpID(id)); !ok || t2.By != "bob@web2" {
		t.Errorf("what runs after the failure is %v", t2)
	}
}

func TestTheLedgerRemembersWhatWasDoneToTheClusterAndByWhom(t *testing.T) {
	b := crewed(t)
	deed := &wire.Command{Body: &wire.Command_Deed{Deed: &wire.Deed{Subject: "web1", Text: "tagged zone=a"}}}
	for _, c := range []*wire.Command{
		as("alice", 1, drainOf(2, true)),
		as("alice", 1, drainOf(2, true)), // changes nothing
		drainOf(3, true),                 // the leader's own
		as("bob", 3, drainOf(2, false)),
		as("bob", 3, deed),
		as("alice", 1, setSchedule(schedule("backup", spec("tar")), false)),
		as("alice", 1, setSchedule(schedule("backup", spec("tar")), false)), // the same
		as("bob", 3, &wire.Command{Body: &wire.Command_PauseSchedule{PauseSchedule: &wire.PauseSchedule{Name: "backup", On: true}}}),
		as("bob", 3, submit(1, spec("true"))), // done to nothing of the cluster's
	} {
		b.yes(c)
	}
	want := []string{
		"drained web2 by alice@web1", "resumed web2 by bob@web3", "admin web1 tagged zone=a by bob@web3",
		"admin backup schedule set by alice@web1", "admin backup schedule paused by bob@web3",
	}
	var got []string
	for _, a := range b.Acts() {
		ev := EventOf(a)
		got = append(got, ev.Kind+" "+ev.Subject+" "+ev.Detail)
	}
	if !slices.Equal(got, want) {
		t.Errorf("remembered is\n%s\nwanted\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestACommandThatComesTwiceIsRememberedOnce(t *testing.T) {
	b := crewed(t)
	c := as("alice", 1, &wire.Command{Id: 77, Body: &wire.Command_SetVoters{SetVoters: &wire.SetVoters{Target: 5}}})
	b.yes(c)
	if again := b.yes(proto.CloneOf(c)); len(again.Events) > 0 {
		t.Errorf("it is told again: %v", again.Events)
	}
	if n := len(b.Acts()); n != 1 {
		t.Errorf("%d acts are remembered", n)
	}
}

func TestTheOldestActsGoFirst(t *testing.T) {
	b := crewed(t)
	for i := range KeepActs + 3 {
		b.yes(as("alice", 1, drainOf(2, i%2 == 0)))
	}
	acts := b.Acts()
	if len(acts) != KeepActs || acts[len(acts)-1].Index != b.Applied() {
		t.Errorf("%d acts are kept, the last of entry %d of %d", len(acts), acts[len(acts)-1].Index, b.Applied())
	}
}

func TestAUserThatIsNoLineIsRefused(t *testing.T) {
	b := crewed(t)
	b.no(core.CodeBadInput, as("alice\nroot", 1, drainOf(2, true)))
	b.no(core.CodeBadInput, as(strings.Repeat("a", maxUserBytes+1), 1, drainOf(2, true)))
	b.no(core.CodeBadInput, as("alice", 1, &wire.Command{Body: &wire.Command_Deed{Deed: &wire.Deed{Subject: "web1"}}}))
	if m, _ := b.directory.Member(2); m.Drained {
		t.Error("it is done all the same")
	}
}

func TestTasksAreFoundByWhomTheyAre(t *testing.T) {
	b := crewed(t)
	b.yes(as("alice", 1, submit(1, spec("true"))))
	b.yes(as("alice", 2, submit(2, spec("true"))))
	b.yes(as("alice@corp", 2, submit(3, spec("true"))))
	b.yes(submit(4, spec("true")))
	for by, want := range map[string]int{"": 4, "alice": 2, "alice@web2": 1, "alice@corp": 1, "alice@corp@web2": 1, "web1": 0, "bob": 0} {
		if page, _, _ := b.Page(Query{By: by}); len(page) != want {
			t.Errorf("by %q are %d tasks, wanted %d", by, len(page), want)
		}
	}
}

func TestWhatSomebodyDoesToAMemberIsOneEvent(t *testing.T) {
	b := crewed(t)
	down := func(reason string, node uint64) *wire.Command {
		return &wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{node}, Instances: []uint32{1}, Reason: reason}}}
	}
	forget := &wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: 2, Instance: 1}}}
	for _, c := range []struct {
		does *wire.Command
		want Event
	}{
		{as("alice", 1, drainOf(2, true)), Event{"drained", "web2", "by alice@web1"}},
		{as("alice", 1, drainOf(2, false)), Event{"resumed", "web2", "by alice@web1"}},
		{down("crash", 2), Event{"agreed-down", "web2", "crash"}},
		{as("alice", 1, forget), Event{"agreed-down", "web2", "forgotten"}},
		{as("alice", 3, down("left", 3)), Event{"agreed-down", "web3", "left"}},
	} {
		if o := b.yes(c.does); !slices.Equal(o.Events, []Event{c.want}) {
			t.Errorf("the events are %v, and not only %v", o.Events, c.want)
		}
	}
	if n := len(b.Acts()); n != 4 {
		t.Errorf("%d deeds are remembered of 4", n)
	}
}
