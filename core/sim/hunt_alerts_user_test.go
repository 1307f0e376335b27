package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// eachFailure is the name of the schedule for the event failed:*. Its command always works.
const eachFailure = "each"

// handOnly is the period of a job that runs only when its owner starts it.
const handOnly = 24 * time.Hour

// A jobUser owns the jobs and the channels of an alertHunt, and decides which of their commands work.
// Its requests may get lost, so the history takes them from the log.
type jobUser struct {
	w        *World
	luck     *rand.Rand
	history  *jobHistory
	broken   map[string][]int // the hosts on which a command fails, by its last word
	names    int              // that jobs have got so far
	commands int              // likewise
}

// A jobDefinition is what a user says about a job.
type jobDefinition struct {
	command      string // tells it from all other commands
	runs, period time.Duration
	overdueAfter time.Duration
	overlap      string
	on           string
	all          bool
	once         bool
	noQueue      bool
	skipDown     bool
	retries      uint32
	hook         bool
}

// schedule returns the definition as hb schedule add would send it.
func (d jobDefinition) schedule(name string) *wire.Schedule {
	spec := &wire.Spec{
		Name: name, Argv: []string{Work, d.runs.String(), d.command}, On: d.on, All: d.all, Once: d.once,
		NoQueue: d.noQueue, SkipDown: d.skipDown, Retries: d.retries,
	}
	if d.hook {
		spec.OnFailure = Work
	}
	return &wire.Schedule{
		Name: name, Cron: "@every " + d.period.String(), Overlap: d.overlap, CatchUp: ledger.CatchUpOnce,
		OverdueAfterNanos: int64(d.overdueAfter), Spec: spec,
	}
}

// definitionOf is the inverse of jobDefinition.schedule.
func definitionOf(sc *wire.Schedule) jobDefinition {
	spec := sc.Spec
	work, _ := parseWork(spec)
	period, _ := time.ParseDuration(strings.TrimPrefix(sc.Cron, "@every "))
	return jobDefinition{
		command: commandOf(spec), runs: work.runs, period: period, overdueAfter: time.Duration(sc.OverdueAfterNanos), overlap: sc.Overlap,
		on: spec.On, all: spec.All, once: spec.Once, noQueue: spec.NoQueue, skipDown: spec.SkipDown, retries: spec.Retries, hook: spec.OnFailure != "",
	}
}

func commandOf(spec *wire.Spec) string { return spec.Argv[len(spec.Argv)-1] }

// String returns the definition in the words of the command line.
func (d jobDefinition) String() string {
	words := fmt.Sprintf("'@every %v' --overlap %s", d.period, d.overlap)
	add := func(is bool, flag string) {
		if is {
			words += " " + flag
		}
	}
	add(d.on != "", "--on "+d.on)
	add(d.all, "--all")
	add(d.once, "--once")
	add(d.noQueue, "--no-queue")
	add(d.skipDown, "--skip-down")
	add(d.retries > 0, fmt.Sprint("--retries ", d.retries))
	add(d.overdueAfter > 0, fmt.Sprint("--overdue-after ", d.overdueAfter))
	add(d.hook, "--on-failure hook")
	return fmt.Sprintf("%s -- %s %v", words, d.command, d.runs)
}

// exitCode returns how a process that starts now is going to end.
func (u *jobUser) exitCode(k *child) int32 {
	if slices.Contains(u.broken[commandOf(k.Spec)], k.host) {
		return 3
	}
	return 0
}

// setUp adds the alerts, and then the first jobs. The last channel may be left for later.
func (u *jobUser) setUp() {
	commands := []*wire.Command{setCommand(alertSchedule(eachFailure, "failed", &wire.Spec{Name: eachFailure, Argv: []string{Work, eachFailure}}))}
	for _, channel := range u.history.channels[:oneOf(u.luck, []int{1, 2, 2, 2})] {
		commands = append(commands, u.drawChannel(channel.name))
	}
	for range 2 + u.luck.IntN(3) {
		commands = append(commands, setCommand(u.drawJob().schedule(u.newName())))
	}
	for _, c := range commands {
		u.w.insist(0, tasks.ChangeSchedule{Command: c})
	}
}

// drawChannel returns the command that adds the three alerts of a channel. It replaces none.
func (u *jobUser) drawChannel(name string) *wire.Command {
	runs := oneOf(u.luck, []string{"100ms", "100ms", "3s"})
	retries := oneOf(u.luck, []uint32{0, 0, 2})
	changes := &wire.ChangeSchedules{}
	for _, event := range alertEvents() {
		spec := &wire.Spec{Name: name, Argv: []string{Work, runs, name}, Retries: retries}
		changes.Set = append(changes.Set, &wire.SetSchedule{Schedule: alertSchedule(name+"-"+event, event, spec)})
	}
	return &wire.Command{Body: &wire.Command_ChangeSchedules{ChangeSchedules: changes}}
}

func alertSchedule(name, event string, spec *wire.Spec) *wire.Schedule {
	return &wire.Schedule{Name: name, Event: event + ":*", Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpOnce, Spec: spec}
}

func setCommand(sc *wire.Schedule) *wire.Command {
	return &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc, Replace: true}}}
}

func (u *jobUser) newName() string {
	u.names++
	return fmt.Sprint("job", u.names)
}

// newCommand returns a command, which may be broken from the start.
func (u *jobUser) newCommand() string {
	u.commands++
	command := fmt.Sprint("command", u.commands)
	if u.luck.IntN(5) == 0 {
		u.broken[command] = u.drawHosts()
	}
	return command
}

// drawHosts returns one host, or all.
func (u *jobUser) drawHosts() []int {
	if u.luck.IntN(3) == 0 {
		return []int{u.luck.IntN(len(u.w.hosts))}
	}
	return u.allHosts()
}

func (u *jobUser) allHosts() (hosts []int) {
	for i := range u.w.hosts {
		hosts = append(hosts, i)
	}
	return hosts
}

func (u *jobUser) drawJob() jobDefinition {
	const s = time.Second
	d := jobDefinition{
		command: u.newCommand(),
		runs:    oneOf(u.luck, []time.Duration{s / 10, s / 10, 2 * s, 13 * s, 24 * s}),
		period:  oneOf(u.luck, []time.Duration{10 * s, 10 * s, 20 * s, 30 * s, 30 * s, handOnly}),
		overlap: oneOf(u.luck, []string{ledger.OverlapSkip, ledger.OverlapSkip, ledger.OverlapAllow, ledger.OverlapAllow, ledger.OverlapQueue}),
		hook:    u.luck.IntN(2) == 0,
	}
	if d.overlap == ledger.OverlapQueue { // the queue must not grow without end
		d.runs = min(d.runs, d.period/5)
	}
	d.overdueAfter = u.drawOverdueAfter()
	u.drawPlace(&d)
	return d
}

func (u *jobUser) drawOverdueAfter() time.Duration {
	return oneOf(u.luck, []time.Duration{0, 0, 0, 0, 70 * time.Second, 70 * time.Second, 150 * time.Second, time.Hour})
}

// drawPlace draws where a job runs, and the options that depend on that.
func (u *jobUser) drawPlace(d *jobDefinition) {
	place := u.luck.IntN(3)
	d.on = ""
	if place == 0 {
		d.on = oneOf(u.luck, u.w.hosts).name
	}
	d.all = place == 1
	d.once = d.on != "" || d.all || u.luck.IntN(2) == 0
	d.noQueue = d.once && !d.all && u.luck.IntN(2) == 0
	d.skipDown = d.all && u.luck.IntN(2) == 0
	d.retries = 0
	if !d.once {
		d.retries = u.luck.Uint32N(3)
	}
}

// act makes one random change.
func (u *jobUser) act() {
	j := oneOf(u.luck, u.history.jobs)
	if u.luck.IntN(6) == 0 {
		u.toggleChannel(oneOf(u.luck, u.history.channels))
		return
	}
	if j.removed != 0 {
		u.send(setCommand(j.definition().schedule(j.name)))
		return
	}
	if j.paused && u.luck.IntN(2) == 0 {
		u.togglePause(j)
		return
	}
	if j.definition().period == handOnly && u.luck.IntN(2) == 0 {
		u.runByHand(j)
		return
	}
	oneOf(u.luck, []func(*jobRecord){
		u.toggleJob, u.toggleJob, u.toggleJob, u.toggleJob, u.toggleJob, u.toggleJob,
		u.edit, u.edit, u.edit, u.togglePause, u.runByHand, u.remove, u.importAgain,
	})(j)
}

// send sends a change to a random member, and to another if that one is down.
func (u *jobUser) send(c *wire.Command) {
	for _, host := range u.luck.Perm(len(u.w.hosts)) {
		if !u.w.Ask(host, tasks.ChangeSchedule{Command: c}).Lost {
			return
		}
	}
}

// toggleJob breaks a job's command, heals it, or moves its fault to other machines.
func (u *jobUser) toggleJob(j *jobRecord) {
	command := j.definition().command
	if u.broken[command] != nil && u.luck.IntN(4) > 0 {
		delete(u.broken, command)
		j.tell(u.w.now, "%s is repaired", command)
		return
	}
	u.broken[command] = u.drawHosts()
	j.tell(u.w.now, "%s breaks on %s", command, u.history.hostNames(u.broken[command]))
}

// toggleChannel breaks a channel on all machines, for a while or until the next call, or heals it. It adds
// one that does not exist yet.
func (u *jobUser) toggleChannel(c *jobRecord) {
	if c.added == forever {
		u.send(u.drawChannel(c.name))
		return
	}
	if u.broken[c.name] != nil {
		u.healChannel(c)
		return
	}
	u.broken[c.name] = u.allHosts()
	c.outages = append(c.outages, span{u.w.now, forever})
	c.tell(u.w.now, "%s breaks", c.name)
	if u.luck.IntN(3) > 0 {
		u.w.after(time.Duration(5+u.luck.IntN(90))*time.Second, func() { u.healChannel(c) })
	}
}

func (u *jobUser) healChannel(c *jobRecord) {
	if u.broken[c.name] == nil {
		return
	}
	delete(u.broken, c.name)
	c.outages[len(c.outages)-1].end = u.w.now
	c.tell(u.w.now, "%s is repaired", c.name)
}

func (u *jobUser) edit(j *jobRecord) {
	d := j.definition()
	switch u.luck.IntN(4) {
	case 0:
		d.command = u.newCommand()
	case 1:
		d.overdueAfter = u.drawOverdueAfter()
	case 2:
		u.drawPlace(&d)
	case 3:
		if d.on != "" {
			d.on = oneOf(u.luck, u.w.hosts).name
		} else {
			d.overdueAfter = u.drawOverdueAfter()
		}
	}
	u.send(setCommand(d.schedule(j.name)))
}

func (u *jobUser) togglePause(j *jobRecord) {
	u.send(&wire.Command{Body: &wire.Command_PauseSchedule{PauseSchedule: &wire.PauseSchedule{Name: j.name, On: !j.paused}}})
}

func (u *jobUser) runByHand(j *jobRecord) {
	id := u.w.mintTask()
	u.send(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: j.name, Task: id[:]}}})
}

func (u *jobUser) remove(j *jobRecord) {
	u.send(&wire.Command{Body: &wire.Command_DropSchedule{DropSchedule: &wire.DropSchedule{Name: j.name}}})
}

// importAgain gives a job a new command and a new name in one step, as the import of an edited crontab does.
func (u *jobUser) importAgain(j *jobRecord) {
	d := j.definition()
	d.command = u.newCommand()
	changes := &wire.ChangeSchedules{Drop: []string{j.name}, Set: []*wire.SetSchedule{{Schedule: d.schedule(u.newName()), Replace: true}}}
	u.send(&wire.Command{Body: &wire.Command_ChangeSchedules{ChangeSchedules: changes}})
}
