package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/files/space"
)

// healthy returns the facts of a, one of three voters.
func healthy() *Facts {
	f := &Facts{Now: time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC), Status: &api.Status{
		ID: "a", Name: "a", Cluster: api.Cluster{ID: new("1")}, Health: "healthy", Members: 3, Uptime: 100,
		Features: api.Features{Cluster: int(core.FeaturesNow)},
	}}
	for _, name := range []string{"a", "b", "c"} {
		f.Members = append(f.Members, api.Member{ID: name, Name: name, Self: name == "a", Status: "alive", Agreed: new("up"), Role: "voter"})
		f.Status.Voters = append(f.Status.Voters, api.Named{ID: &name})
	}
	return f
}

func (f *Facts) down(i int, status, reason string) {
	f.Members[i].Status, f.Members[i].Agreed, f.Members[i].Down = status, new("down"), &api.Down{Reason: reason}
}

// addEphemeralWorker adds a worker with --forget-after that is down.
func (f *Facts) addEphemeralWorker(reason string) {
	f.Members = append(f.Members, api.Member{ID: "w", Name: "w", Role: "worker", Pool: "spot", Ephemeral: true})
	f.down(len(f.Members)-1, "dead", reason)
}

// behindNAT makes this node a follower that no datagram has reached.
func (f *Facts) behindNAT(members int, role, health string) {
	f.Members, f.Status.Members = f.Members[:members], members
	f.Status.Role, f.Status.Health, f.Status.Leader.ID = role, health, new("b")
	f.Members[0].Role, f.Members[0].Address = role, new("192.168.5.2:7117")
}

func (f *Facts) breakLinks(udpOnly bool, pairs ...string) {
	for _, pair := range pairs {
		a, b := pair[:1], pair[1:]
		f.Status.Links = append(f.Status.Links, api.BrokenLink{Between: []api.Named{{ID: &a, Name: &a}, {ID: &b, Name: &b}}, UDPOnly: udpOnly, Text: pair})
	}
}

func (f *Facts) wait(d time.Duration, why string, t api.Task) *Waiting {
	t.ID, t.Name, t.Submitted, t.Waiting = "t1", "df -h", new(f.Now.Add(-d)), &why
	f.Waiting = append(f.Waiting, Waiting{Task: &t})
	return &f.Waiting[0]
}

func (f *Facts) holder(d time.Duration) *api.Task {
	return &api.Task{ID: "t0", Attempts: []api.Attempt{{Started: new(f.Now.Add(-d))}}}
}

// addDisk adds a disk of 100 GiB. The first one holds the data directory.
func (f *Facts) addDisk(dir string, freeBytes, freeInodes int64) {
	usage := space.Usage{Total: space.Amount{Bytes: 100 << 30, Inodes: 2 << 20}, Free: space.Amount{Bytes: freeBytes, Inodes: freeInodes}}
	f.Machine.Disks = append(f.Machine.Disks, Disk{Dir: dir, Usage: usage})
	f.Machine.Free = new(uint64(f.Machine.Disks[0].Free.Bytes))
}

// incidents each cause one problem, or none if the code is empty.
var incidents = []struct {
	code, says string
	cause      func(*Facts)
}{
	{"", "", func(*Facts) {}},
	{"", "", func(f *Facts) { f.addEphemeralWorker("shutdown") }},
	{"member-dead", "do nothing: the cluster forgets it by itself", func(f *Facts) { f.addEphemeralWorker("crash") }},
	{"token-expires", "--worker spot", func(f *Facts) { f.Status.ExpiringTokens = []api.ExpiringToken{{ID: "0a1b", Pool: "spot"}} }},
	{"no-commit", "has waited for 9s", func(f *Facts) {
		f.Status.Leader.ID = new("a")
		f.Status.Uncommitted = 9
	}},
	{"disk-reserve", "3072 MiB left on the disk of /data, so a runs no tasks with files", func(f *Facts) { f.addDisk("/data", 3<<30, 1<<20) }},
	{"disk-reserve", "delete about 39900 files", func(f *Facts) { f.addDisk("/data", 50<<30, 100) }},
	{"", "", func(f *Facts) { f.addDisk("/data", 4<<30+1<<20, 1<<20) }},
	{"disk-reserve", "has refused the files of a task", func(f *Facts) {
		f.addDisk("/data", 4<<30+1<<20, 1<<20)
		f.Machine.Refused = f.Now.Add(-time.Second)
	}},
	{"", "", func(f *Facts) {
		f.addDisk("/data", 4<<30+1<<20, 1<<20)
		f.Machine.Refused = f.Now.Add(-time.Hour)
	}},
	{"", "", func(f *Facts) {
		f.addDisk("/data", 50<<30, 1<<20)
		f.Machine.Refused = f.Now
	}},
	{"disk-full", "so a runs no tasks with files", func(f *Facts) { f.addDisk("/data", 500<<20, 1<<20) }},
	{"disk-reserve", "500 MiB left on the disk of /data/work", func(f *Facts) {
		f.addDisk("/data", 50<<30, 1<<20)
		f.addDisk("/data/work", 500<<20, 1<<20)
	}},
	{"disk-reserve", "/data/work is read-only", func(f *Facts) {
		f.addDisk("/data", 50<<30, 1<<20)
		f.addDisk("/data/work", 50<<30, 1<<20)
		f.Machine.Disks[1].ReadOnly = true
	}},
	{"not-in", "critical", func(f *Facts) { f.Status.Cluster.ID = nil }},
	{"isolated", "on a: hb doctor", func(f *Facts) { f.Status.Health, f.Members[1].Status = "isolated", "unreachable" }},
	{"no-quorum", "on c: systemctl start", func(f *Facts) {
		f.Machine.Service = true
		f.Status.Health, f.Status.Plight, f.Members[1].Status, f.Members[2].Status = "no-quorum", new("b and c do not answer"), "dead", "dead"
	}},
	{"no-quorum", "may be fine [find out where, on a: hb doctor]", func(f *Facts) {
		f.Status.Health, f.Status.ToDo = "no-quorum", new("hb recover, as older nodes advise")
		f.breakLinks(false, "ab", "ac")
	}},
	{"isolated", "no UDP arrives at a", func(f *Facts) {
		f.Status.Health, f.Status.Role, f.Status.Leader.ID = "isolated", "voter", new("b")
		f.down(0, "alive", "unsteady")
	}},
	{"isolated", "behind NAT", func(f *Facts) { f.behindNAT(3, "member", "isolated") }},
	{"isolated", "behind NAT", func(f *Facts) { f.behindNAT(3, "voter", "isolated") }},
	{"member-cut", "behind NAT", func(f *Facts) { f.behindNAT(2, "member", "healthy") }},
	{"", "", func(f *Facts) { f.behindNAT(2, "member", "healthy"); f.Status.Uptime = 1 }},
	{"", "", func(f *Facts) { f.behindNAT(2, "member", "healthy"); f.Members[1].LastContact = &f.Now }},
	{"member-dead", "was shut down; 2 of 3 voters work", func(f *Facts) { f.down(2, "dead", "shutdown"); f.Members[2].Blame = new("refused") }},
	{"member-dead", "hb forget c", func(f *Facts) { f.down(2, "dead", "crash"); f.breakLinks(false, "ac") }},
	{"member-dead", "[another member named b runs; if it replaces this one: hb forget c]", func(f *Facts) { f.down(2, "dead", "crash"); f.Members[2].Name = "b" }},
	{"member-dead", "[wait until c is back from its reboot]", func(f *Facts) {
		f.down(2, "dead", "shutdown")
		f.Members[2].Rebooting = true
	}},
	{"member-down", "rebooting: c", func(f *Facts) {
		f.down(2, "suspect", "crash")
		f.Members[2].Rebooting = true
	}},
	{"member-unfit", "tasks the disk of /data is full; ", func(f *Facts) {
		f.Members[2].Tasks.Slots, f.Obstacles = new(0), map[string]string{"c": "the disk of /data is full"}
	}},
	{"schedule-failed", "[a run has not ended yet: hb task show t2]", func(f *Facts) {
		f.Schedules = []api.Schedule{{Task: new("t2"), Overlap: "skip", Failing: true}}
	}},
	{"schedule-failed", "task t2 has failed on b, and has not ended", func(f *Facts) {
		f.Schedules = []api.Schedule{{Failing: true, FailedRun: "t2", FailedOn: []string{"b"}}}
	}},
	{"schedule-failed", "skipped: c has left the cluster", func(f *Facts) {
		f.Schedules = []api.Schedule{{Failing: true, Skipped: 1, SkippedSince: 1, SkipReason: "c has left the cluster"}}
	}},
	{"member-unreachable", "c", func(f *Facts) { f.Members[2].Status = "unreachable" }},
	{"member-cut", "no TCP passes between c and a, b, so c gets no tasks", func(f *Facts) { f.down(2, "alive", "unreachable"); f.breakLinks(false, "ac", "bc") }},
	{"member-cut", "no UDP passes between c and a, b", func(f *Facts) { f.Members[2].Status = "dead"; f.breakLinks(true, "ac", "bc") }},
	{"member-cut", "between c and b", func(f *Facts) { f.Members[2].Blame = new("suspected again and again"); f.breakLinks(true, "bc") }},
	{"member-cut", "firewall", func(f *Facts) {
		f.Members[2].Flapping = 2
		f.breakLinks(true, "bc")
	}},
	{"member-dead", "dead: c", func(f *Facts) { f.down(2, "dead", "unsteady") }},
	{"member-dead", "shut down", func(f *Facts) { f.down(2, "dead", "shutdown") }},
	{"member-dead", "it has no vote", func(f *Facts) { f.Members[2].Status, f.Members[2].Role = "dead", "member" }},
	{"config", "is gone", func(f *Facts) { f.Machine = Machine{ConfigPath: "hb.toml", ConfigFault: "hb.toml"} }},
	{"link-broken", "on c: hb doctor", func(f *Facts) { f.breakLinks(false, "bc") }},
	{"member-down", "stalls", func(f *Facts) { f.down(2, "suspect", "unsteady"); f.breakLinks(false, "ac", "bc") }},
	{"member-down", "c runs, but", func(f *Facts) { f.down(2, "alive", "crash") }},
	{"member-down", "c does not answer", func(f *Facts) { f.down(2, "suspect", "crash") }},
	{"member-impaired", "c lags", func(f *Facts) { f.Status.Impaired = []api.Impaired{{ID: "c", Reason: "lags"}} }},
	{"member-leaving", "", func(f *Facts) { f.Members[2].Tasks.Slots, f.Members[2].Agreed = new(0), new("left") }},
	{"member-unfit", "on c: hb status", func(f *Facts) { f.Members[2].Tasks.Slots, f.Status.Impaired = new(0), []api.Impaired{{ID: "c"}} }},
	{"disk-full", "which takes no new tasks", func(f *Facts) { f.Status.Unfit, f.Machine.Free = "its disk is full", new(uint64(0)) }},
	{"member-name", "another: b", func(f *Facts) { f.Members[2].Name, f.Members[2].Agreed = "b", nil }},
	{"worker-copied", "10.0.0.9", func(f *Facts) { f.Members[1].Copy = &api.WorkerCopy{Address: "10.0.0.9", Seen: f.Now} }},
	{"results-few-copies", "3 results on b have", func(f *Facts) { f.Members[1].FewCopies = &api.ResultSet{Count: 3, Why: "no room"} }},
	{"results-lost", "t1 and 2 more are lost", func(f *Facts) { f.Members[1].LostResults = &api.ResultSet{Count: 3, Tasks: []string{"t1"}} }},
	{"results-not-copied", "3 tasks are only on b", func(f *Facts) { f.Members[1].Uncopied = &api.Uncopied{Tasks: 3, Last: f.Now} }},
	{"definitions-refused", "c defines", func(f *Facts) { f.Members[2].DefinitionsRefused = true }},
	{"clock", "b is 2m behind", func(f *Facts) { f.Status.WrongClocks = []api.WrongClock{{Name: "b", Ahead: -120}} }},
	{"round-trip", "500 ms", func(f *Facts) { f.Status.RoundTrip = 0.5 }},
	{"ephemeral-majority", "[do: this]", func(f *Facts) { f.Status.EphemeralMajority = "workers vote; do: this" }},
	{"zone-majority", "zone x", func(f *Facts) { f.Status.ZoneMajority = &api.ZoneVotes{Zone: "x", Votes: 2} }},
	{"address-fallback", "moved", func(f *Facts) { f.Status.Fallbacks = "moved" }},
	{"pool-share", "pool spot", func(f *Facts) {
		f.Status.FullShares = []api.FullShare{{Pool: "spot", Resource: "queue", Text: "the pool spot has used up its share"}}
	}},
	{"queue-full", "by alice", func(f *Facts) { f.Status.QueueFull = "filled by alice" }},
	{"node-starved", "80%", func(f *Facts) {
		f.Machine.Paused, f.Machine.Sync = 0.8, time.Second
		f.down(0, "alive", "unsteady")
		f.breakLinks(false, "ab")
	}},
	{"node-starved", "note", func(f *Facts) { f.Machine.Late, f.Status.RoundTrip = 100*time.Millisecond, 0.5 }},
	{"disk-slow", "took 1s to sync, last at 2026-03-02", func(f *Facts) { f.Machine.Sync, f.Machine.Synced = time.Second, f.Now }},
	{"disk-full", "critical", func(f *Facts) { f.Machine.Free = new(uint64(1 << 20)) }},
	{"damage", "torn", func(f *Facts) { f.Status.Damage = "torn" }},
	{"credentials-end", "10.0 days", func(f *Facts) { f.Status.Certified = new(f.Now.AddDate(0, 0, 10)) }},
	{"config", "hb.toml:3", func(f *Facts) { f.Machine.ConfigFault = "hb.toml:3" }},
	{"config-reload", "hb config reload", func(f *Facts) { f.Machine = Machine{Reload: []string{"tasks.x"}} }},
	{"config-restart", "systemctl restart", func(f *Facts) { f.Machine = Machine{Service: true, Restart: []string{"node.bind"}} }},
	{"service-limits", "slice", func(f *Facts) { f.Machine = Machine{Service: true, ServiceLimits: []string{"MemoryMax"}} }},
	{"tasks-user", "on a: useradd x", func(f *Facts) { f.Status.Unable = []api.Unable{{Remedy: "useradd x"}} }},
	{"paused", "hb resume --cluster", func(f *Facts) { f.Status.Paused = true }},
	{"task-unplaced", "hb resume c", func(f *Facts) {
		f.wait(time.Hour, "", api.Task{WaitingCause: core.CauseNoMember, Schedule: new("s"), Candidates: []api.Candidate{{Node: "c", Obstacle: core.CauseDrained}}})
		f.Schedules = []api.Schedule{{Name: "s", Task: new("t1"), SkippedSince: 3, Overdue: true}}
	}},
	{"task-unplaced", "on c", func(f *Facts) {
		f.wait(time.Hour, "", api.Task{WaitingCause: core.CauseNoMember, Candidates: []api.Candidate{{Node: "b", Why: new("drained")}, {Node: "c", Obstacle: core.CauseDown}}})
	}},
	{"task-unplaced", "[see what keeps it", func(f *Facts) {
		f.wait(time.Hour, "", api.Task{WaitingCause: core.CauseNoMember, Where: []string{"role=db"}, Candidates: []api.Candidate{{Why: new("not role=db")}}})
	}},
	{"key-wait", `"df -h" (t1) waits`, func(f *Facts) {
		f.wait(time.Hour, "--at-most db: 2 run already", api.Task{WaitingCause: core.CauseAtMost})
	}},
	{"key-wait", "warning", func(f *Facts) { f.wait(time.Hour, "", api.Task{}).Holder = f.holder(time.Hour) }},
	{"key-wait", "note", func(f *Facts) { f.wait(time.Hour, "", api.Task{}).Holder = f.holder(time.Minute) }},
	{"key-wait", "waits for the key", func(f *Facts) { // one problem for all that wait
		f.wait(time.Hour, "", api.Task{}).Holder = f.holder(time.Hour)
		f.wait(time.Hour, "", api.Task{}).Holder = f.holder(time.Hour)
	}},
	{"", "a key whose holder waits behind a batch", func(f *Facts) { f.wait(time.Hour, "", api.Task{}).Holder = &api.Task{} }},
	{"", "a key that is passed on", func(f *Facts) { f.wait(time.Hour, "", api.Task{}).Holder = f.holder(time.Second) }},
	{"", "a batch", func(f *Facts) {
		f.wait(time.Hour, "a has no free slot", api.Task{WaitingCause: core.CauseNoSlot})
		f.Status.Tasks.Assigned, f.Members[0].Stress = 4, new(1000)
	}},
	{"memory-wait", "waits for memory", func(f *Facts) { // one problem for all that wait
		f.wait(time.Hour, "needs 2G mem", api.Task{WaitingCause: core.CauseNoMemory})
		f.wait(time.Hour, "needs 2G mem", api.Task{WaitingCause: core.CauseNoMemory})
	}},
	{"schedule-late", "waits for memory", func(f *Facts) {
		f.wait(time.Hour, "needs 2G mem", api.Task{WaitingCause: core.CauseNoMemory, Schedule: new("s")})
	}},
	{"schedule-late", "no free slot", func(f *Facts) {
		f.wait(time.Hour, "a has no free slot", api.Task{WaitingCause: core.CauseNoSlot, Schedule: new("s")})
	}},
	{"schedule-skipped", "cancel t1", func(f *Facts) { f.Schedules = []api.Schedule{{Task: new("t2"), BusyOn: "c", BusyRun: "t1"}} }},
	{"schedule-skipped", "cancel t2", func(f *Facts) { f.Schedules = []api.Schedule{{Task: new("t2"), SkippedSince: 1}} }},
	{"schedule-skipped", "task show t2", func(f *Facts) { f.Schedules = []api.Schedule{{Task: new("t2"), SkippedSince: 1}} }},
	{"schedule-skipped", "it waits: could not start", func(f *Facts) {
		f.wait(time.Hour, "could not start on a", api.Task{WaitingCause: core.CauseBackoff, Schedule: new("s")})
		f.Schedules = []api.Schedule{{Name: "s", Task: new("t1"), SkippedSince: 1}}
	}},
	{"", "a retried run", func(f *Facts) {
		f.Schedules = []api.Schedule{{SkippedSince: 1, Task: new("t1"), Ended: &api.ScheduleEnd{Task: "t2", Status: api.Succeeded}, Runs: []api.ScheduleRun{{Task: "t1"}}}}
	}},
	{"schedule-failed", "hb schedule run s", func(f *Facts) { f.Schedules = []api.Schedule{{Name: "s", Failing: true, Overdue: true}} }},
	{"schedule-overdue", "hb schedule resume s", func(f *Facts) { f.Schedules = []api.Schedule{{Name: "s", Paused: true, Overdue: true}} }},
	{"schedule-future", "until 2026-03-22", func(f *Facts) {
		f.Schedules = []api.Schedule{{Last: new(f.Now.AddDate(0, 0, 20)), Next: []time.Time{f.Now.AddDate(0, 0, 20)}}}
	}},
	{"", "a rewound schedule", func(f *Facts) {
		f.Schedules = []api.Schedule{{Last: new(f.Now.AddDate(0, 0, 20)), Next: []time.Time{f.Now}}}
	}},
	{"member-fails", "hb drain c", func(f *Facts) { f.Failing = []api.TaskProblem{{Kind: "member-fails", Node: "c"}} }},
	{"member-fails", "note", func(f *Facts) { f.Failing = []api.TaskProblem{{Kind: "member-fails", Unproven: true}} }},
	{"member-flapping", "lost 3 times", func(f *Facts) { f.Members[2].Flapping = 3 }},
	{"credentials-end", "critical", func(f *Facts) { f.Status.Certified = new(f.Now.Add(71 * time.Hour)) }},
	{"credentials-end", "warning", func(f *Facts) { f.Status.Certified = new(f.Now.Add(73 * time.Hour)) }},
	{"task-lost", "show t1", func(f *Facts) { f.Failing = []api.TaskProblem{{Kind: "task-lost", Task: "t1"}} }},
	{"run-stopped", "hb resume b", func(f *Facts) { f.Members[1].StoppedRun = "t1" }},
	{"lock-vacant", "on a, b: no carrier", func(f *Facts) {
		f.Vacant = []api.LockVacancy{{Name: "web", Reasons: map[string]string{"a": "no carrier", "b": "no carrier"}}}
	}},
	{"lock-vacant", "only c", func(f *Facts) { f.Locks = []api.LockRecord{{Name: "db", LastHolder: "c"}} }},
	{"state-machine", "full", func(f *Facts) { f.Status.StateMachines = []api.StateMachine{{Warning: "full"}, {}} }},
	{"not-kept", "are lost", func(f *Facts) { f.Status.Kept = &api.Kept{LostUntil: &f.Now} }},
	{"not-kept", "cannot map", func(f *Facts) { f.Status.Kept = &api.Kept{HistoryFault: "cannot map history.db"} }},
	{"jobs-unchecked", "note", func(f *Facts) { f.Partial = true }},
	{"member-suspect", "note", func(f *Facts) { f.Members[2].Status = "suspect" }},
	{"", "a member not met yet", func(f *Facts) { f.Members[2].Status, f.Status.Uptime = "suspect", 5 }},
	{"stress", "950", func(f *Facts) { f.Members[0].Stress = new(950) }},
	{"member-stress", "b is", func(f *Facts) { f.Members[1].Stress = new(950) }},
	{"too-old", "install hb", func(f *Facts) {
		f.down(2, "alive", "unreachable")
		f.Members[2].Version = new("0.1")
		f.Members[2].TooOld = true
		f.breakLinks(false, "ac", "bc")
	}},
	{"member-dead", "hb 0.1 is too old", func(f *Facts) {
		f.down(2, "dead", "crash")
		f.Members[2].Version = new("0.1")
		f.Members[2].TooOld = true
	}},
	{"versions", "b (hb 0.1)", func(f *Facts) { f.Members[1].Version = new("0.1") }},
	{"schedule-days", "* *", func(f *Facts) { f.Schedules = []api.Schedule{{Cron: new("* *")}} }},
}

func TestOneCauseGivesOneProblem(t *testing.T) {
	untested := slices.Clone(Kinds)
	for _, x := range incidents {
		f := healthy()
		x.cause(f)
		got := Judge(f).Problems
		if len(got) != min(len(x.code), 1) || x.code != "" && (got[0].Code != x.code || got[0].Severity == "" || !strings.Contains(fmt.Sprint(got), x.says)) {
			t.Errorf("got %v, want only %q with %q", got, x.code, x.says)
		}
		untested = slices.DeleteFunc(untested, func(k Kind) bool { return k.Code == x.code })
	}
	if len(untested) > 0 {
		t.Errorf("no incident causes %v", untested)
	}
}

func TestNoMemberIsToBeForgottenWithoutAQuorum(t *testing.T) {
	f := healthy()
	f.Members[1].Status, f.Members[2].Status = "dead", "dead"
	if got := fmt.Sprint(Judge(f).All()); strings.Contains(got, "hb forget") || !strings.Contains(got, "no majority") {
		t.Error(got)
	}
}

func TestManyOfAKindShareALine(t *testing.T) {
	f := healthy()
	f.Status.Paused = true
	for i := range 200 {
		f.Members = append(f.Members, api.Member{ID: fmt.Sprint(i), Name: fmt.Sprint("w", i), Status: "dead"})
	}
	if got := Fold(Judge(f).Problems); len(got) != 2 || got[0].What != "dead: w0 (and 199 more: w[1-199])" {
		t.Errorf("got %v", got)
	}
}

func TestTheMostSevereComesFirst(t *testing.T) {
	f := healthy()
	f.Members[2].Status, f.Status.Paused, f.Locks = "suspect", true, []api.LockRecord{{Name: "db"}}
	if got := Judge(f).Problems; len(got) != 3 || got[0].Severity != api.Critical || got[2].Severity != api.Note {
		t.Error(got)
	}
}

func TestAScheduleThatOverlapsStillCountsAsFailed(t *testing.T) {
	f := healthy()
	f.Schedules = []api.Schedule{{Task: new("t2"), SkippedSince: 1, Failing: true}}
	if got := Judge(f).All(); len(got) != 2 || got[0].Code != "schedule-failed" {
		t.Error(got)
	}
}

func TestTheWarningAboutAnOnlyCopyOutlastsItsMachine(t *testing.T) {
	f := healthy()
	f.Status.Features.Cluster = 11
	f.Members = append(f.Members, api.Member{Name: "w", Status: "left", Uncopied: &api.Uncopied{Tasks: 1, Last: f.Now}})
	if got := Judge(f).Problems; len(got) == 0 || got[0].Code != "results-not-copied" || got[0].Severity != api.Warning {
		t.Errorf("got %v, want the warning results-not-copied", got)
	}
}

func TestADeadWorkerMayOnlyBeTooOld(t *testing.T) {
	f := healthy()
	f.addEphemeralWorker("crash")
	f.Members[3].TooOld = true
	if got := Judge(f).Problems; len(got) != 2 || got[0].Code != "member-dead" || got[1].Code != "too-old" {
		t.Errorf("got %v, want member-dead and too-old", got)
	}
}
