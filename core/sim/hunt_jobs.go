package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/wire"
)

// jobPeriod is the time between two runs of a hunt's schedules.
const jobPeriod = 10 * time.Second

// triggerKey is the value for which a job that is due only once waits.
const triggerKey = "trigger"

// huntJobs are the schedules of a hunt, and the alerts that their owner has got. The job "tick" runs
// anywhere, and in some hunts "everywhere" runs on all members. With alerts there are also "pinned", which runs
// on one member, and "broken", which always fails. In some hunts, "broken" is due only once. TestHuntAlerts
// judges messages far more closely, but has no other clients, no poor equipment, and no alerts with --once.
type huntJobs struct {
	w        *World
	pinnedTo int                   // a host, or -1 without alerts
	mailHost string                // the only member that can send alerts, or ""
	lastTick int64                 // the due time of the latest run of "tick"
	latest   map[string]*wire.Task // the newest alert that was sent, by job
}

func startJobs(w *World, luck *rand.Rand) *huntJobs {
	pinnedTo := oneOf(luck, []int{-1, -1, luck.IntN(w.members())})
	j := &huntJobs{w: w, pinnedTo: pinnedTo, latest: map[string]*wire.Task{}}
	every := "@every " + jobPeriod.String()
	j.add(&wire.Schedule{Name: "tick", Cron: every, Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpAll}, &wire.Spec{Argv: []string{Work, "2s"}})
	if luck.IntN(4) == 0 {
		all := &wire.Spec{Argv: []string{Work, "2s"}, All: true, Once: true, MaxFailures: -1}
		j.add(&wire.Schedule{Name: "everywhere", Cron: every, Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpOnce}, all)
	}
	if pinnedTo < 0 {
		return j
	}
	if luck.IntN(3) == 0 {
		j.mailHost = w.hosts[luck.IntN(w.members())].name
	}
	for _, event := range []string{"failing", "recovered"} {
		mail := &wire.Spec{Argv: []string{Work}, On: j.mailHost, Once: j.mailHost != "", NoQueue: j.mailHost != ""}
		j.add(&wire.Schedule{Name: event, Event: event + ":*", Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpOnce}, mail)
	}
	broken := &wire.Schedule{Name: "broken", Cron: every, Overlap: ledger.OverlapSkip, CatchUp: ledger.CatchUpOnce}
	if luck.IntN(2) == 0 {
		broken.Cron = ""
		broken.Event = ledger.ValueSet + ":" + triggerKey
		w.after(huntTime/5+time.Duration(luck.Int64N(int64(huntTime/2))), func() { j.trigger(luck) })
	}
	j.add(broken, &wire.Spec{Argv: []string{Work, "exit=3"}})
	pinned := &wire.Spec{Argv: []string{Work, "4s"}, On: w.hosts[pinnedTo].name, Once: true}
	j.add(&wire.Schedule{Name: "pinned", Cron: every, Overlap: ledger.OverlapSkip, CatchUp: ledger.CatchUpOnce}, pinned)
	return j
}

func (j *huntJobs) add(sc *wire.Schedule, spec *wire.Spec) {
	spec.Name = sc.Name
	sc.Spec = spec
	j.w.insist(0, tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}}})
}

// trigger sets the value of triggerKey, and tries until that has succeeded.
func (j *huntJobs) trigger(luck *rand.Rand) {
	w := j.w
	if _, isSet := w.referee.ledger.Values().Get(triggerKey); isSet {
		return
	}
	if _, waits := w.referee.ledger.Schedule("broken"); waits {
		w.Ask(luck.IntN(w.members()), values.Set{Command: &wire.SetValue{Key: triggerKey}})
	}
	w.after(time.Second, func() { j.trigger(luck) })
}

// checkRun checks a run that a schedule has just made.
func (j *huntJobs) checkRun(run *wire.Task) {
	const invariant = "no due run is dropped"
	if run.Schedule == "tick" {
		if gap := time.Duration(run.DueNanos - j.lastTick); j.lastTick != 0 && gap != jobPeriod {
			j.w.fail(invariant, "two runs of tick are due %v apart", gap)
		}
		j.lastTick = run.DueNanos
	}
	for _, m := range run.Missing {
		row := j.w.rowOf(j.w.hostOfNode(m.Node))
		if row.Reason == ledger.Restart && m.Why == directory.Down {
			j.w.fail(invariant, "%s leaves out %s (%s), which has announced its restart", run.Schedule, m.Name, m.Why)
		}
	}
}

// applied checks new runs, and records the alerts that may have been sent.
func (j *huntJobs) applied(o *ledger.Outcome) {
	if o.Command.GetFire() != nil && o.Verdict == nil && o.Task != nil {
		j.checkRun(o.Task)
	}
	alert := o.Task
	if alert.GetStatus() != ledger.Succeeded && alert.GetStatus() != ledger.Unknown {
		return
	}
	for _, job := range []string{"tick", "pinned", "broken"} {
		before := j.latest[job]
		if !slices.Contains(alert.Spec.Env, "HB_EVENT_NAME="+job) || alert.Order <= before.GetOrder() {
			continue
		}
		if job == "broken" && before.GetStatus() == ledger.Succeeded {
			j.w.fail("one incident sends one alert", "%q follows %q for a job that always fails", alert.Schedule, before.Schedule)
		}
		j.latest[job] = alert
	}
}

// isCalledFailing reports whether the last alert about a job has said that it fails.
func (j *huntJobs) isCalledFailing(job string) bool { return j.latest[job].GetSchedule() == "failing" }

// wrongAlert describes a job whose last alert is not true of a sound cluster, or returns "".
func (j *huntJobs) wrongAlert() string {
	if j.pinnedTo >= 0 && !j.isCalledFailing("broken") {
		return "no alert says that the job broken fails"
	}
	for _, job := range []string{"tick", "pinned"} {
		if j.isCalledFailing(job) {
			return "no alert says that the job " + job + " has recovered"
		}
	}
	return ""
}
