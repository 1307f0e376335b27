package ledger

import (
	"slices"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// users is a book with one member that defines the task dump. Root and ada are its administrators.
type users struct {
	*book
	ownersOnly bool // of the specs that are made from now on
	tasks      byte // how many were submitted
}

func newUsers(t *testing.T, level core.Features, ownersOnly bool) *users {
	u := &users{book: newBook(t)}
	u.yes(upAt(1, "web1", uint32(core.FeaturesNow)))
	u.yes(raise(uint32(level)))
	u.configure(ownersOnly)
	return u
}

// configure changes owners_only on the member.
func (u *users) configure(ownersOnly bool) {
	u.ownersOnly = ownersOnly
	offer := &wire.Offer{Node: 1, Free: true, OwnersOnly: ownersOnly, Tasks: []*wire.Definition{{Name: "dump"}}}
	u.yes(&wire.Command{Proposer: 1, Body: &wire.Command_Offer{Offer: offer}})
}

// upgrade gives the cluster the present level, and the default of owners_only.
func (u *users) upgrade() {
	u.configure(true)
	u.yes(raise(uint32(core.FeaturesNow)))
	u.reload()
}

func (u *users) spec(user, name string, argv ...string) *wire.Spec {
	return &wire.Spec{Name: name, Argv: argv, By: user, Admin: user == "root" || user == "ada", OwnersOnly: u.ownersOnly}
}

// ask applies a command of the submitter of a spec.
func (u *users) ask(s *wire.Spec, c *wire.Command) Outcome {
	u.Helper()
	c.User = s.By
	c.Admin = s.Admin
	return u.yes(c)
}

// listen adds a schedule of a user for each event. All have the command "tell USER".
func (u *users) listen(user string, events ...string) {
	u.Helper()
	for _, event := range events {
		s := u.spec(user, "tell", "tell", user)
		u.ask(s, onEvent(user+"-"+string(rune('a'+len(u.schedules))), event, s))
	}
}

func (u *users) addJob(name string, s *wire.Spec) {
	u.Helper()
	u.ask(s, setSchedule(schedule(name, s), false))
}

// runJob runs a schedule by hand, as its owner.
func (u *users) runJob(name string, code int32) *wire.Task {
	u.Helper()
	u.tasks++
	sc, _ := u.Schedule(name)
	run := u.ask(sc.Spec, fireByHand(name, u.tasks)).Task
	u.runs(run, exit(code))
	return run
}

func (u *users) run(s *wire.Spec, code int32) {
	u.Helper()
	u.tasks++
	u.runs(u.ask(s, submit(u.tasks, s)).Task, exit(code))
}

// wantHeard runs the tasks that events have made, and compares them with lines like "root failing dump".
func (u *users) wantHeard(want ...string) {
	u.Helper()
	var got []string
	for _, t := range u.QueuedTasks() {
		got = append(got, t.Spec.By+" "+eventVariable(t.Spec, EnvEventKind)+" "+eventVariable(t.Spec, EnvEventName))
		u.runs(t, exit(0))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		u.Fatalf("the schedules have heard %q, want %q", got, want)
	}
	u.reload()
}

func TestAnAdministratorsAlarmHearsTheSchedulesOfAllUsers(t *testing.T) {
	for _, name := range []string{AnyJob, "nightly"} {
		u := newUsers(t, core.FeaturesNow, true)
		for _, user := range []string{"ada", "sue"} {
			u.listen(user, "failing:"+name, "failed:"+name, "overdue:"+name, "recovered:"+name, "succeeded:nightly")
		}
		job := schedule("nightly", u.spec("sam", "sh", "sh"))
		job.OverdueAfterNanos = 1
		u.ask(job.Spec, setSchedule(job, false))
		u.runJob("nightly", 1)
		u.wantHeard("ada failed nightly", "ada failing nightly")
		u.yes(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "nightly", Overdue: true}}})
		u.wantHeard("ada overdue nightly")
		u.runJob("nightly", 0)
		u.wantHeard("ada recovered nightly")
	}
}

func TestAnAlarmWithAUserIgnoresTheJobsOfOrdinaryUsers(t *testing.T) {
	u := newUsers(t, core.FeaturesNow, true)
	alarm := u.spec("root", "repair", "repair")
	alarm.User = "root"
	u.ask(alarm, onEvent("repair", "failing:*", alarm))
	u.addJob("nightly", u.spec("sam", "sh", "sh"))
	u.runJob("nightly", 1)
	u.wantHeard()
}

func TestTheNamedTasksOfTwoUsersAreTwoJobs(t *testing.T) {
	for _, name := range []string{AnyJob, "dump"} {
		u := newUsers(t, core.FeaturesNow, true)
		u.listen("root", "failing:"+name, "recovered:"+name)
		u.listen("sue", "failing:"+name, "recovered:"+name)
		u.run(u.spec("sam", "dump"), 1)
		u.wantHeard("root failing dump")
		u.run(u.spec("sue", "dump"), 0)
		u.run(u.spec("root", "dump"), 0)
		u.run(u.spec("sam", "dump"), 1)
		u.wantHeard()
		u.run(u.spec("sue", "dump"), 1)
		u.wantHeard("root failing dump", "sue failing dump")
		u.run(u.spec("sam", "dump"), 0)
		u.wantHeard("root recovered dump")
		u.run(u.spec("sue", "dump"), 0)
		u.wantHeard("root recovered dump", "sue recovered dump")
	}
}

func TestAnUnsentAlertIsAboutOneUsersJob(t *testing.T) {
	u := newUsers(t, core.FeaturesNow, true)
	u.listen("root", "failing:dump")
	for _, user := range []string{"sam", "sue"} {
		u.run(u.spec(user, "dump"), 1)
		u.runs(u.QueuedTasks()[0], exit(1))
	}
	u.run(u.spec("sue", "dump"), 0)
	u.now += 60e9
	u.yes(&wire.Command{Body: &wire.Command_Release{Release: &wire.Release{}}})
	if queued := u.QueuedTasks(); len(queued) != 1 || !MayReadTrigger(queued[0], u.task(1)) {
		t.Fatalf("the repeated alerts are %v, want one about sam's task", queued)
	}
	u.wantHeard("root failing dump")
	u.run(u.spec("sam", "dump"), 1)
	u.wantHeard()
}

func TestALateAlertIsCorrectedOnlyByNewsOfTheSameUsersJob(t *testing.T) {
	for user, want := range map[string][]string{"sam": {"root recovered dump"}, "sue": nil} {
		u := newUsers(t, core.FeaturesNow, true)
		u.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
		u.listen("root", "failing:*", "recovered:*")
		u.run(u.spec("sue", "dump"), 1)
		u.wantHeard("root failing dump")
		u.run(u.spec("sam", "dump"), 1)
		id := core.TaskID(u.QueuedTasks()[0].Id)
		fence := u.yes(assignTo(id, 1, 2, 1)).Fence
		u.yes(down(Crash, 2, 1))
		u.yes(&wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: id[:], Fence: uint64(fence)}}})
		u.yes(finishOf(id, u.yes(assignTo(id, 2, 1, 1)).Fence, exit(0)))
		u.run(u.spec(user, "dump"), 0)
		u.wantHeard("root recovered dump")
		u.yes(finishOf(id, fence, exit(0)))
		u.yes(&wire.Command{Body: &wire.Command_Release{Release: &wire.Release{}}})
		u.wantHeard(want...)
	}
}

func TestTheNameOfAScheduleIsNotThatOfACommand(t *testing.T) {
	for _, ownersOnly := range []bool{true, false} {
		u := newUsers(t, core.FeaturesNow, ownersOnly)
		u.addJob("backup", u.spec("root", "backup", "/bin/backup", "--all"))
		u.addJob("verify", u.spec("root", "backup", "/bin/backup", "--verify"))
		u.listen("root", "succeeded:backup", "failed:backup", "failing:backup", "recovered:backup")
		for _, code := range []int32{1, 0} {
			u.run(u.spec("root", "backup", "/bin/backup", "--help"), code)
			u.run(u.spec("root", "backup", "/bin/sh", "-c", "launcher", "backup", "script"), code)
			u.run(u.spec("root", "backup", "/bin/sh", "-c", runLine, "/bin/backup --help"), code)
			u.run(u.spec("sam", "backup", "./backup"), code)
			u.run(u.spec("sam", "backup", "true"), code)
			u.runJob("verify", code)
			u.wantHeard()
		}
		u.run(u.spec("root", "backup", "true"), 0)
		u.wantHeard("root succeeded backup")
		given := submit(100, u.spec("root", "backup", "/bin/backup"))
		given.GetSubmit().NameGiven = true
		u.runs(u.yes(given).Task, exit(0))
		u.wantHeard("root succeeded backup")
		u.runJob("backup", 0)
		u.wantHeard("root succeeded backup")
	}
}

func TestTheNameOfACommandCountsOnlyForItsOwner(t *testing.T) {
	u := newUsers(t, core.FeaturesNow, true)
	u.listen("root", "failed:deploy")
	u.listen("sam", "failed:deploy")
	u.run(u.spec("sam", "deploy", "false"), 1)
	u.wantHeard("sam failed deploy")
	u.addJob("deploy", u.spec("sue", "sh", "sh"))
	u.run(u.spec("root", "deploy", "/bin/deploy"), 1)
	u.wantHeard("root failed deploy")
}

func TestSchedulesFromBeforeTheUpgradeFollowTheNewRules(t *testing.T) {
	u := newUsers(t, core.FeaturesUsersApart-1, false)
	u.listen("root", "failed:*", "succeeded:old")
	u.listen("sam", "failed:*")
	u.listen("sue", "failed:*")
	u.addJob("old", u.spec("sam", "sh", "sh"))
	u.upgrade()
	u.addJob("new", u.spec("sam", "sh", "sh"))
	for _, job := range []string{"old", "new"} {
		u.runJob(job, 1)
		u.wantHeard("root failed "+job, "sam failed "+job)
	}
	u.runJob("old", 0)
	u.wantHeard()
	u.configure(false)
	u.runJob("old", 0)
	u.wantHeard("root succeeded old")
}

func TestAnIncidentOfANamedTaskOutlastsTheUpgrade(t *testing.T) {
	begin := func(ownersOnly bool, heard ...string) *users {
		u := newUsers(t, core.FeaturesUsersApart-1, ownersOnly)
		u.listen("root", "failing:*", "recovered:*")
		u.listen("sam", "failing:*", "recovered:*")
		u.run(u.spec("sam", "dump"), 1)
		u.wantHeard(heard...)
		u.upgrade()
		return u
	}
	u := begin(false, "root failing dump", "sam failing dump")
	u.run(u.spec("sue", "dump"), 0)
	u.run(u.spec("root", "dump"), 0)
	u.wantHeard()
	u.run(u.spec("sue", "dump"), 1)
	u.wantHeard("root failing dump")
	u.run(u.spec("sam", "dump"), 1)
	u.wantHeard()
	u.run(u.spec("sam", "dump"), 0)
	u.wantHeard("root recovered dump", "sam recovered dump")

	u = begin(true, "sam failing dump")
	u.run(u.spec("sam", "dump"), 0)
	u.wantHeard("sam recovered dump")
	u.run(u.spec("sam", "dump"), 1)
	u.wantHeard("root failing dump", "sam failing dump")
}

func TestNoFailureIsHiddenDuringTheUpgrade(t *testing.T) {
	u := newUsers(t, core.FeaturesUsersApart-1, false)
	u.yes(upAt(2, "web2", uint32(core.FeaturesUsersApart-1)))
	u.listen("root", "failing:*")
	u.configure(true)
	job := u.spec("sam", "sh", "sh")
	changes := &wire.ChangeSchedules{Set: []*wire.SetSchedule{{Schedule: schedule("applied", job)}}}
	for _, c := range []*wire.Command{
		setSchedule(schedule("added", job), false),
		{Body: &wire.Command_ChangeSchedules{ChangeSchedules: changes}},
		submit(100, u.spec("sam", "dump")),
	} {
		PostponeOwnersOnly(u.Directory(), c)
		u.ask(job, c)
	}
	u.runs(u.task(100), exit(1))
	u.runJob("added", 1)
	u.runJob("applied", 1)
	u.wantHeard("root failing added", "root failing applied", "root failing dump")

	u.yes(&wire.Command{Proposer: 2, Body: &wire.Command_Offer{Offer: &wire.Offer{Node: 2, OwnersOnly: true}}})
	c := submit(101, job)
	PostponeOwnersOnly(u.Directory(), c)
	if !c.GetSubmit().Spec.OwnersOnly {
		t.Error("a cluster that had owners_only before the upgrade has lost it")
	}
}

func TestEachAdministratorHasOwnKeys(t *testing.T) {
	for _, recent := range []int{100, 0} { // with 0, the keys outlast their tasks
		u := newUsers(t, core.FeaturesUsersApart-1, true)
		u.bounds.recent = recent
		holder := func(user string) core.TaskID {
			s := u.spec(user, "pay", "pay")
			s.Key = "daily"
			u.tasks++
			c := submit(u.tasks, s)
			c.GetSubmit().AbsentAt = u.Applied()
			o := u.ask(s, c)
			if o.Earlier != nil {
				return core.TaskID(o.Earlier.Task)
			}
			if o.Task.Status == Queued {
				u.runs(o.Task, exit(0))
			}
			return core.TaskID(o.Task.Id)
		}
		got := []core.TaskID{holder("ada"), holder("root")}
		u.upgrade()
		got = append(got, holder("root"), holder("ada"), holder("root"))
		if want := []core.TaskID{tid(1), tid(1), tid(3), tid(1), tid(3)}; !slices.Equal(got, want) {
			t.Errorf("with %d recent tasks, the key gave %v, want %v", recent, got, want)
		}
	}
}
