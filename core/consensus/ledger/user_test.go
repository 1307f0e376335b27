package ledger

import (
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

func byRoot(c *wire.Command) *wire.Command {
	c.User, c.Admin, c.Proposer = "root", true, 1
	return c
}

func bySam(c *wire.Command) *wire.Command {
	c.User, c.Proposer = "sam", 1
	return c
}

// ofRoot returns a command that an administrator has submitted, to run as user.
func ofRoot(program, user string) *wire.Spec {
	return &wire.Spec{Name: program, Argv: []string{program}, By: "root", Admin: true, User: user}
}

func onEvent(name, event string, spec *wire.Spec) *wire.Command {
	sc := schedule(name, spec)
	sc.Cron, sc.Event, sc.Overlap = "", event, OverlapAllow
	return setSchedule(sc, true)
}

func TestOnlyAdministratorsSubmitWithAUser(t *testing.T) {
	b := chained(t)
	sams := &wire.Spec{Name: "id", Argv: []string{"id"}, By: "sam", User: "root"}
	hook := ofRoot("page", "")
	hook.Closed = true
	b.no(core.CodeDenied, bySam(submit(1, sams)))
	b.no(core.CodeDenied, byRoot(submit(1, sams)))
	b.no(core.CodeDenied, bySam(submit(1, ofRoot("id", "root")))) // as a retry has it
	b.no(core.CodeDenied, bySam(submit(1, hook)))
	b.no(core.CodeBadInput, byRoot(submit(1, ofRoot("id", "-x"))))
	b.no(core.CodeBadInput, byRoot(submit(1, ofRoot("id", "a\nb"))))
	b.no(core.CodeBadInput, byRoot(submit(1, &wire.Spec{Name: "backup", By: "root", User: "root"})))

	for range 2 { // the second is a repeated request
		b.yes(byRoot(submit(1, ofRoot("id", "postgres"))))
	}
	acts := b.Acts()
	if len(acts) != 1 || acts[0].By != "root@web1" || acts[0].Text != "id submitted with --user postgres" || acts[0].Subject != tid(1).String() {
		t.Errorf("the audit trail is %v", acts)
	}

	old := bookAt(t, core.FeaturesUser-1)
	old.no(core.CodeBusy, byRoot(submit(1, ofRoot("id", "root"))))
}

func TestAKeyDoesNotLeadToATaskWithAUser(t *testing.T) {
	b := chained(t)
	closed := ofRoot("id", "root")
	closed.Key = "k"
	b.yes(byRoot(submit(1, closed)))
	b.no(core.CodeBadInput, bySam(submit(2, &wire.Spec{Name: "id", Argv: []string{"id"}, By: "sam", Key: "k"})))
}

func TestOnlyAdministratorsChangeAScheduleWithAUser(t *testing.T) {
	b := chained(t)
	closed := schedule("rotate", ofRoot("rotate", "root"))
	b.no(core.CodeDenied, bySam(setSchedule(closed, false)))
	b.yes(byRoot(setSchedule(closed, false)))
	harmless := setSchedule(schedule("rotate", spec("true")), true)
	for _, c := range []*wire.Command{
		harmless, dropSchedule("rotate"), pauseSchedule("rotate", true), pauseSchedule("rotate", false), fireByHand("rotate", 1),
		{Body: &wire.Command_ChangeSchedules{ChangeSchedules: &wire.ChangeSchedules{Drop: []string{"rotate"}}}},
		{Body: &wire.Command_ChangeSchedules{ChangeSchedules: &wire.ChangeSchedules{Set: []*wire.SetSchedule{harmless.GetSetSchedule()}}}},
	} {
		b.no(core.CodeDenied, bySam(c))
	}

	// Another user's retry of an older, open run does not count as a run of the schedule.
	retry := submit(2, ofRoot("rotate", ""))
	retry.GetSubmit().Schedule = "rotate"
	if got := b.yes(bySam(retry)).Task.Schedule; got != "" {
		t.Errorf("the retry counts for the schedule %q", got)
	}

	sc, _ := b.Schedule("rotate")
	b.runs(b.yes(fireAt(sc, b.now+1)).Task, exit(0))
	b.yes(byRoot(fireByHand("rotate", 1)))
	var texts []string
	for _, a := range b.Acts() {
		texts = append(texts, a.Text)
	}
	if want := []string{"schedule set with --user root", "rotate submitted with --user root"}; !slices.Equal(texts, want) {
		t.Errorf("the audit trail is %q, want %q", texts, want)
	}
}

func TestNoOtherUserTriggersAScheduleWithAUser(t *testing.T) {
	succeeds := func(c *wire.Command) func(*book) {
		return func(b *book) { b.runs(b.yes(c).Task, exit(0)) }
	}
	through := func(c *wire.Command) func(*book) { // an open schedule of root stands between
		return func(b *book) {
			b.yes(byRoot(onEvent("build", "set:v", ofRoot("make", ""))))
			b.yes(c)
			b.runs(b.lastOf("build"), exit(0))
		}
	}
	byHand := func(sign func(*wire.Command) *wire.Command) func(*book) {
		return func(b *book) {
			b.yes(byRoot(setSchedule(schedule("build", ofRoot("make", "")), false)))
			succeeds(sign(fireByHand("build", 1)))(b)
		}
	}
	byHook := func(sign func(*wire.Command) *wire.Command) func(*book) {
		return func(b *book) {
			failing := ofRoot("false", "")
			failing.OnFailure = "build"
			b.runs(b.yes(sign(submit(1, failing))).Task, exit(1))
			hook, _ := b.Task(FollowUpID(tid(1)))
			b.runs(hook, exit(0))
		}
	}
	for name, tt := range map[string]struct {
		event string
		cause func(*book)
		fires bool
	}{
		"root sets a value":         {"set:v", func(b *book) { b.yes(byRoot(valued(set("v", "1")))) }, true},
		"sam sets it":               {"set:v", func(b *book) { b.yes(bySam(valued(set("v", "1")))) }, false},
		"a task of root":            {"succeeded:build", succeeds(byRoot(submit(1, ofRoot("build", "")))), true},
		"sam's task with that name": {"succeeded:build", succeeds(bySam(submit(1, spec("build")))), false},
		"sam retries root's task":   {"succeeded:build", succeeds(bySam(submit(1, ofRoot("build", "")))), false},
		"root runs a schedule":      {"succeeded:build", byHand(byRoot), true},
		"sam runs root's schedule":  {"succeeded:build", byHand(bySam), false},
		"root starts a chain":       {"succeeded:build", through(byRoot(valued(set("v", "1")))), true},
		"sam starts a chain":        {"succeeded:build", through(bySam(valued(set("v", "1")))), false},
		"the hook of root's task":   {"succeeded:build", byHook(byRoot), true},
		"the hook of sam's retry":   {"succeeded:build", byHook(bySam), false},
		"a member comes up":         {"agreed-up", func(b *book) { b.yes(up(database())) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			b := chained(t)
			b.yes(byRoot(onEvent("deploy", tt.event, ofRoot("deploy", "root"))))
			tt.cause(b)
			if tt.fires {
				b.wantCounts("deploy", 1, 0)
			} else {
				b.wantCounts("deploy", 0, 1)
			}
		})
	}
}

func TestAHookIsClosedButHasNoUser(t *testing.T) {
	b := chained(t)
	failing := ofRoot("false", "root")
	failing.OnFailure = "page"
	b.runs(b.yes(byRoot(submit(1, failing))).Task, &wire.Result{Exit: 1, StdoutTail: []byte("private")})
	hook, _ := b.Task(FollowUpID(tid(1)))
	if !Closed(hook.Spec) || hook.Spec.User != "" || string(hook.Spec.Stdin) != "private" {
		t.Errorf("the hook is %v", hook.Spec)
	}
	if b.task(1).Spec.Closed {
		t.Errorf("the failed task has changed: %v", b.task(1).Spec)
	}
}

func TestWorkersThatMustNotGetAUser(t *testing.T) {
	worker := func(level core.Features, anyTask bool) *wire.Agreed {
		return &wire.Agreed{State: directory.Up, Row: &wire.Row{Name: "w", Pool: "spot", AnyTask: anyTask, Features: uint32(level)}}
	}
	pooled := ofRoot("id", "root")
	pooled.Pool = "spot"
	for _, tt := range []struct {
		spec *wire.Spec
		m    *wire.Agreed
		want string
	}{
		{pooled, worker(core.FeaturesUser, false), ""},
		{pooled, worker(core.FeaturesUser-1, false), "without --user"},
		{ofRoot("id", "root"), worker(core.FeaturesUser, true), "needs --pool"},
	} {
		if got := Objection(tt.spec, tt.m); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%v on %v: objection %q, want %q", tt.spec, tt.m.Row, got, tt.want)
		}
	}
}
