package systemd

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// A rollout is the hb exec of one script for one version. A script's rollback is a rollout of its own.
type rollout struct{ script, version string }

// An appEvent is a line that a program of testdata/app has logged.
type appEvent struct {
	rollout
	at   time.Time
	host string
	what string // builds, begins, breaks, installed, sick, healthy or serves
}

// isTurn reports whether the install or the check has logged e.
func (e appEvent) isTurn() bool { return e.what != "builds" && e.what != "serves" }

// An appLog is a list of events, the oldest first.
type appLog []appEvent

func parseAppLog(host, text string) (appLog, error) {
	var log appLog
	for line := range strings.Lines(text) {
		e := appEvent{host: host}
		var nanoseconds int64
		_, err := fmt.Sscan(line, &nanoseconds, &e.what, &e.script, &e.version)
		if err != nil {
			return nil, fmt.Errorf("%s has logged %q: %w", host, line, err)
		}
		e.at = time.Unix(0, nanoseconds)
		log = append(log, e)
	}
	return log, nil
}

// where returns the events for which keep is true.
func (log appLog) where(keep func(appEvent) bool) appLog {
	return slices.DeleteFunc(slices.Clone(log), func(e appEvent) bool { return !keep(e) })
}

// turn returns what a machine has logged in its turn of a rollout.
func (log appLog) turn(r rollout, host string) appLog {
	return log.where(func(e appEvent) bool { return e.isTurn() && e.rollout == r && e.host == host })
}

// state returns done, failed or untouched, as hb-jobs(7) defines them, for a turn that has ended.
func (log appLog) state(r rollout, host string) string {
	turn := log.turn(r, host)
	switch {
	case len(turn) == 0:
		return "untouched"
	case turn[len(turn)-1].what == "healthy":
		return "done"
	}
	return "failed"
}

// doneEverywhere reports whether all machines have finished a rollout.
func (log appLog) doneEverywhere(r rollout) bool {
	return !slices.ContainsFunc(deployHosts(), func(host string) bool { return log.state(r, host) != "done" })
}

// servedAt returns the version with which a machine's service had last started at that time.
func (log appLog) servedAt(host string, at time.Time) string {
	version := ""
	for _, e := range log {
		if e.what == "serves" && e.host == host && e.at.Before(at) {
			version = e.version
		}
	}
	return version
}

// A list maps each machine to the state in which hb has named it. A machine that was named twice has
// two states, and so matches no truth.
type list map[string]string

var (
	listLine     = regexp.MustCompile(`(?m)^(done|failed|untouched|unknown): (\S+)$`)
	hostNumbers  = regexp.MustCompile(`(\d)(?:-(\d))?`)
	rollbackLine = regexp.MustCompile(`(?m)^deploy: rolling back to (\S+)$`)
)

// parseLists returns the list of a script's rollout, and that of its rollback if it has begun one.
func parseLists(output string) []list {
	var lists []list
	for _, part := range rollbackLine.Split(output, -1) {
		named := list{}
		for _, line := range listLine.FindAllStringSubmatch(part, -1) {
			for _, numbers := range hostNumbers.FindAllStringSubmatch(line[2], -1) {
				last := max(numbers[1], numbers[2])
				for n := numbers[1][0]; n <= last[0]; n++ {
					named["web"+string(n)] += line[1]
				}
			}
		}
		lists = append(lists, named)
	}
	return lists
}

// A deployJudge compares what the scripts have said with what the machines have logged and serve.
// It never asks hb.
type deployJudge struct {
	// recorded has the versions to which a script may roll back; "" stands for none. There are several if a
	// script has ended between its rollout and the answer of hb set.
	recorded []string

	// The other fields are those of the current round.
	round  *deployRound
	all    appLog // since the soak began
	log    appLog // since the round began
	faults []string
}

func (j *deployJudge) faultf(format string, args ...any) {
	j.faults = append(j.faults, fmt.Sprintf(format, args...))
}

// judge returns the faults of a round after which all rollouts have ended. The round's events begin at
// all[from], and served is what the machines serve now.
func (j *deployJudge) judge(r *deployRound, all appLog, from int, served map[string]string) []string {
	j.round = r
	j.all = all
	j.log = all[from:]
	j.faults = nil

	// Each script builds while it holds the lock, so the builds show the order of the scripts.
	var order []*deployRun
	var locked []time.Time
	for _, e := range j.log.where(func(e appEvent) bool { return e.what == "builds" }) {
		i := slices.IndexFunc(r.runs, func(run *deployRun) bool { return run.name == e.script && run.version == e.version })
		if i >= 0 {
			order = append(order, r.runs[i])
			locked = append(locked, e.at)
		}
	}
	for _, run := range r.runs {
		if !slices.Contains(order, run) && !r.mayKill(run) {
			j.faultf("%s has exited %d before its build", run.name, run.exit)
		}
	}
	j.judgeTurns(order)
	for i, run := range order {
		var next time.Time
		if i+1 < len(order) {
			next = locked[i+1]
		}
		j.judgeRun(run, next)
	}
	for _, host := range deployHosts() {
		if want := all.servedAt(host, time.Now()); served[host] != want {
			j.faultf("%s serves %q, but its log says %q", host, served[host], want)
		}
	}
	return j.faults
}

// judgeTurns checks that the rollouts came one after another, in the order of their scripts. Within a rollout,
// the machines must take one turn each, and none may follow a turn that has failed.
func (j *deployJudge) judgeTurns(order []*deployRun) {
	var last appEvent
	lastRank := -1
	for _, e := range j.log.where(appEvent.isTurn) {
		i := slices.IndexFunc(order, func(run *deployRun) bool { return run.name == e.script })
		if i < 0 {
			j.faultf("%s runs %v of an earlier round", e.host, e.rollout)
			continue
		}
		rank := 2 * i
		if e.version != order[i].version {
			rank++
		}
		sameRollout := rank == lastRank
		earlierInTurn := j.log.turn(e.rollout, e.host)[0].at.Before(e.at)
		switch {
		case rank < lastRank:
			j.faultf("the rollouts interleave: %s runs %v after %s has run %v", e.host, e.rollout, last.host, last.rollout)
		case e.what == "begins" && earlierInTurn:
			j.faultf("%s installs %v twice", e.host, e.rollout)
		case !sameRollout || e.host == last.host:
		case e.what != "begins":
			j.faultf("the turns of %s and %s overlap in %v", e.host, last.host, e.rollout)
		case last.what != "healthy":
			j.faultf("%s begins %v, although %s has not passed its check", e.host, e.rollout, last.host)
		}
		last = e
		lastRank = rank
	}
}

// judgeRun checks a script's exit code and lists. The following script had the lock at next, which is zero
// if there is none.
func (j *deployJudge) judgeRun(run *deployRun, next time.Time) {
	forward := rollout{run.name, run.version}
	lists := parseLists(run.output)
	killed := j.killed(run)
	if run.exit == 0 {
		if !j.log.doneEverywhere(forward) {
			j.faultf("%s exits 0, but not every machine has passed its check", run.name)
		}
		j.judgeServed(run, run.version, deployHosts(), next)
		j.recorded = []string{run.version}
		return
	}
	if !killed && !j.diedBefore(run.ended) && !strings.Contains(run.version, "-") {
		j.faultf("%s exits %d, although nothing is wrong", run.name, run.exit)
	}
	j.judgeList(run, forward, lists[0])

	old := ""
	if line := rollbackLine.FindStringSubmatch(run.output); line != nil {
		old = line[1]
	}
	if !slices.Contains(j.recorded, old) && (old != "" || !killed) {
		j.faultf("%s rolls back to %q, but the last good version is among %q", run.name, old, j.recorded)
	}
	if old == "" {
		if j.log.doneEverywhere(forward) {
			j.recorded = append(j.recorded, run.version)
		}
		return
	}

	// A rollback that succeeds prints no list.
	back := rollout{run.name, old}
	if len(lists[1]) > 0 || !j.log.doneEverywhere(back) {
		j.judgeList(run, back, lists[1])
	}
	// Only a machine that fails during the rollback may keep it from the others.
	victim := j.round.victim
	stoppedByVictim := lists[0][victim] != "unknown" && slices.Contains([]string{"unknown", "failed"}, lists[1][victim])
	if killed || stoppedByVictim {
		return
	}
	hosts := deployHosts()
	if j.diedBefore(run.ended) {
		hosts = slices.DeleteFunc(hosts, func(host string) bool { return host == victim })
	}
	j.judgeServed(run, old, hosts, next)
}

// diedBefore reports whether a machine has lost its power in this round before that time. It allows a
// second for the round to notice.
func (j *deployJudge) diedBefore(at time.Time) bool {
	return j.round.victim != "" && j.round.died.Before(at.Add(time.Second))
}

// killed reports whether a signal or the loss of its machine has ended a script.
func (j *deployJudge) killed(run *deployRun) bool {
	bySignal := run.exit < 0 || run.exit == 128+15
	return bySignal && j.round.mayKill(run)
}

// judgeList checks the states that hb has named for a rollout. Only a killed script may leave a machine out.
func (j *deployJudge) judgeList(run *deployRun, r rollout, named list) {
	for _, host := range deployHosts() {
		truth := j.log.state(r, host)
		turn := j.log.turn(r, host)
		switch state := named[host]; {
		case state == "" && j.killed(run):
		case state == "":
			j.faultf("%s exits %d, and does not name %s, which is %s in %v", run.name, run.exit, host, truth, r)
		case state == "unknown":
			if host != j.round.victim && !j.killed(run) {
				j.faultf("hb calls %s unknown in %v, although it was up all the time", host, r)
			}
		case state != truth:
			j.faultf("hb calls %s %s in %v, but it is %s", host, state, r, truth)
		case len(turn) > 0 && turn[len(turn)-1].at.After(run.ended):
			j.faultf("hb calls %s %s in %v, but its turn went on after the script", host, state, r)
		}
	}
}

// judgeServed checks that the machines served a version when a script ended.
func (j *deployJudge) judgeServed(run *deployRun, version string, hosts []string, next time.Time) {
	// The next script may start before the test has noticed the end of this one. Only the log can tell then.
	overtaken := !next.IsZero() && next.Before(run.asked)
	end := run.ended
	if overtaken && next.Before(end) {
		end = next
	}
	for _, host := range hosts {
		got := j.all.servedAt(host, end)
		isOff := host == j.round.victim && j.diedBefore(run.asked)
		if got == version && !overtaken && !isOff {
			got = run.served[host]
		}
		if got != version {
			j.faultf("%s exits %d, but %s serves %q instead of %s", run.name, run.exit, host, got, version)
		}
	}
}

func TestListsAreParsedInEveryForm(t *testing.T) {
	got := parseLists("done: web[1-2]\nfailed: web3\ndeploy: rolling back to v1\nuntouched: web[1,3]\nweb2: done: web1\nunknown: web2,web3\n")
	want := []list{
		{"web1": "done", "web2": "done", "web3": "failed"},
		{"web1": "untouched", "web2": "unknown", "web3": "untouchedunknown"},
	}
	if !slices.EqualFunc(got, want, maps.Equal) {
		t.Errorf("the lists are %v, want %v", got, want)
	}
}

func TestTheDeployJudgeFindsPlantedFaults(t *testing.T) {
	// turns returns the events of machines that install a version, and pass its check.
	turns := func(version string, hosts ...string) (events []string) {
		for _, host := range hosts {
			for _, what := range []string{"begins", "serves", "installed", "healthy"} {
				events = append(events, host+" "+what+" "+version)
			}
		}
		return events
	}
	const bad = "v2-broken-web2"
	const listed = "done: web1\nfailed: web2\nuntouched: web3\n"
	const rolledBack = "deploy: rolling back to v1\n"
	failure := append(turns(bad, "web1"), "web2 begins "+bad, "web2 breaks "+bad)
	rollback := turns("v1", deployHosts()...)
	whole := slices.Concat(failure, rollback)
	for _, c := range []struct {
		exit   int
		output string
		events []string
		want   string
	}{
		{1, listed + rolledBack, whole, ""},
		{0, "", failure, "not every machine has passed"},
		{1, rolledBack, whole, "does not name web1"},
		{1, "done: web[1-2]\nuntouched: web3\n" + rolledBack, whole, "calls web2 done"},
		{1, "done: web1\nfailed: web2\nunknown: web3\n" + rolledBack, whole, "it was up all the time"},
		{1, listed, failure, `rolls back to ""`},
		{1, listed + rolledBack, slices.Concat(failure, turns("v1", "web2", "web3")), "web1 serves"},
		{1, listed + rolledBack, slices.Concat(whole, turns(bad, "web3")), "interleave"},
		{1, listed + rolledBack, slices.Concat(failure, turns(bad, "web3"), rollback), "web2 has not passed"},
		{1, listed + rolledBack, slices.Concat(whole, turns("v1", "web3")), "twice"},
	} {
		var log appLog
		served := map[string]string{}
		for i, line := range slices.Concat([]string{"web1 builds " + bad}, c.events) {
			words := strings.Fields(line)
			log = append(log, appEvent{rollout{"a", words[2]}, time.Unix(int64(i), 0), words[0], words[1]})
			served[words[0]] = log.servedAt(words[0], time.Now())
		}
		run := &deployRun{name: "a", version: bad, exit: c.exit, output: c.output, ended: time.Now(), served: served}
		judge := &deployJudge{recorded: []string{"v1"}}
		got := strings.Join(judge.judge(&deployRound{runs: []*deployRun{run}}, log, 0, served), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("after %q and %q the faults are %q, want %q", c.output, c.events, got, c.want)
		}
	}
}
