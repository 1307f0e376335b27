package systemd

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hb/netutil/nettest"
)

var (
	deployRounds = flag.Int("deploys", 0, "run the manual's deploy script for `N` rounds")
	deploySeed   = flag.Uint64("deploy-seed", 1, "the `SEED` of the first round of -deploys; each later round adds 1")
)

// deployLimit is how long a script may take. It may wait for another, and each of the two may repeat a
// check for a minute, and wait for a silent machine.
const deployLimit = 4 * time.Minute

// deployHosts returns the names of the machines.
func deployHosts() []string { return []string{"web1", "web2", "web3"} }

// A deployRun is one run of the deploy script.
type deployRun struct {
	name    string // of its directory; unique in the soak
	host    string
	version string
	delay   time.Duration // from the start of the round

	signal      string // TERM or KILL; empty if nobody kills the script
	signalDelay time.Duration

	// The other fields are set when the script has ended.
	exit   int
	output string
	ended  time.Time
	served map[string]string // what each service answered just after the end
	asked  time.Time         // when the last of these answers came
}

// A deployRound is one or two runs of the script, and the faults that hit them.
type deployRound struct {
	runs   []*deployRun
	leader string

	victim     string // loses its power; empty if no machine does
	deathDelay time.Duration
	outage     time.Duration // zero if the victim stays off until the scripts have ended

	died time.Time // set when the victim is off
}

// drawDeployRound returns the round of a seed.
func drawDeployRound(seed uint64) *deployRound {
	luck := rand.New(rand.NewPCG(seed, 0))
	host := func() string { return deployHosts()[luck.IntN(3)] }
	upTo := func(d time.Duration) time.Duration {
		return time.Duration(luck.Int64N(d.Milliseconds())) * time.Millisecond
	}
	run := func(letter string) *deployRun {
		name := fmt.Sprint(seed, letter)
		version := "v" + name
		switch n := luck.IntN(8); {
		case n < 2:
			version += "-broken-" + host()
		case n < 3:
			version += "-sick-" + host()
		}
		return &deployRun{name: name, host: host(), version: version}
	}
	first := run("a")
	r := &deployRound{runs: []*deployRun{first}, leader: host()}

	// A rollout takes about five seconds, and its rollback as long. A check fails for a minute.
	moment := func() time.Duration {
		switch {
		case strings.Contains(first.version, "broken"):
			return upTo(8 * time.Second)
		case strings.Contains(first.version, "sick") && luck.IntN(2) == 0:
			return time.Minute + upTo(8*time.Second)
		}
		return upTo(5 * time.Second)
	}
	if luck.IntN(2) == 0 {
		second := run("b")
		second.delay = upTo(4 * time.Second)
		r.runs = append(r.runs, second)
	}
	if luck.IntN(3) == 0 {
		first.signal = []string{"TERM", "KILL"}[luck.IntN(2)]
		first.signalDelay = moment()
	}
	if luck.IntN(2) == 0 {
		return r
	}

	r.victim = r.leader
	if luck.IntN(2) == 0 {
		r.victim = host()
	}
	r.deathDelay = moment()
	// Most scripts run on a machine that survives, so that they can report.
	for _, run := range r.runs {
		for run.host == r.victim && luck.IntN(10) > 0 {
			run.host = host()
		}
	}
	// Nobody cancels the rollout of a killed script, so the next one may wait until the victim is back.
	secondMayWait := len(r.runs) > 1 && slices.ContainsFunc(r.runs, r.mayKill)
	if secondMayWait || luck.IntN(2) == 0 {
		r.outage = time.Second + upTo(45*time.Second)
	}
	return r
}

// mayKill reports whether a fault of the round is aimed at a script, or at its machine.
func (r *deployRound) mayKill(run *deployRun) bool { return run.signal != "" || run.host == r.victim }

// String describes what was drawn.
func (r *deployRound) String() string {
	var parts []string
	for _, run := range r.runs {
		parts = append(parts, fmt.Sprintf("%s from %s at %v", run.version, run.host, run.delay))
		if run.signal != "" {
			parts = append(parts, fmt.Sprintf("SIG%s at %v", run.signal, run.signalDelay))
		}
	}
	parts = append(parts, r.leader+" leads")
	switch {
	case r.outage > 0:
		parts = append(parts, fmt.Sprintf("%s is off at %v for %v", r.victim, r.deathDelay, r.outage))
	case r.victim != "":
		parts = append(parts, fmt.Sprintf("%s is off from %v", r.victim, r.deathDelay))
	}
	return strings.Join(parts, ", ")
}

// A deployLab is a cluster with the service of testdata/app, and a batch that fills all slots.
type deployLab struct {
	*lab
	t *testing.T
}

func newDeployLab(t *testing.T) deployLab {
	page, err := os.ReadFile("../../man/hb-jobs.7.md")
	if err != nil {
		t.Fatal(err)
	}
	script, err := findExample(examplesIn(string(page), false), "#!/bin/bash # Usage: ./deploy")
	if err != nil {
		t.Fatal(err)
	}
	l := deployLab{&lab{lan: newLAN(t), machines: map[string]*machine{}}, t}
	l.lan.ip("-n", l.lan.name, "addr", "add", "10.0.0.254/24", "dev", "br0")
	for _, name := range deployHosts() {
		m := switchOn(t, func(root string) {
			install(t, root)
			err := os.CopyFS(filepath.Join(root, "srv/app"), os.DirFS("testdata/app"))
			if err != nil {
				t.Fatal(err)
			}
		})
		l.machines[name] = m
		m.up()
		l.lan.plug(name, m)
		m.sh("cat >/srv/app/deploy <<'END'\n" + script + "\nEND")
		m.sh(`chmod 755 /srv/app/deploy
			systemd-sysusers
			mkdir -p /etc/hb/hb.d
			printf '[node]\nslots = 2\n' >/etc/hb/hb.d/slots.toml
			echo 'nobody none' >/srv/app/installed
			cp /srv/app/app.service /etc/systemd/system
			systemctl add-wants hb-test.target hb app
			systemctl start app`)
	}
	web1 := l.machines["web1"]
	token := web1.sh("hb init --allow-exec 2>/dev/null")
	l.machines["web2"].sh("hb join --allow-exec " + token)
	l.machines["web3"].sh("hb join --allow-exec " + token)
	web1.sh("hb wait members=3 voters=3 leader --timeout 60s")
	web1.sh("hb submit --name batch --array 1-1000 -- sleep 86400")
	return l
}

// served returns the version that each machine serves. It leaves out those that do not answer.
func (l deployLab) served() map[string]string {
	versions := map[string]string{}
	for _, name := range deployHosts() {
		out, err := exec.Command("ip", "netns", "exec", l.lan.name, "curl", "-fs", "--noproxy", "*", "-m", "2", "10.0.0."+name[3:]+":8080").Output()
		if err == nil {
			versions[name] = string(out)
		}
	}
	return versions
}

// events returns what all machines have logged, in the order of their common clock.
func (l deployLab) events() appLog {
	var all appLog
	for name, m := range l.machines {
		events, err := parseAppLog(name, m.sh("cat /var/log/app"))
		if err != nil {
			l.t.Fatal(err)
		}
		all = append(all, events...)
	}
	slices.SortFunc(all, func(a, b appEvent) int { return a.at.Compare(b.at) })
	return all
}

// settle waits until no rollout is open, all services answer, and the batch has all slots.
// A machine that was left drained would get no task of the batch after a loss of power.
func (l deployLab) settle() {
	const open = "hb tasks --name deploy --status queued,held,assigned,running,cancelling -o plain"
	for _, m := range l.machines {
		m.until("hb wait ready members=3 voters=3 leader --timeout 10s")
		var out string
		ended := nettest.Within(deployLimit, func() bool {
			var err error
			out, err = m.try("sh", "-c", open)
			return err == nil && out == ""
		})
		if !ended {
			l.t.Fatalf("a rollout does not end, although all machines are up:\n%s", out)
		}
	}
	for _, m := range l.machines {
		m.until(`test "$(pgrep -cxf 'sleep 86400')" = 2`)
		m.until("curl -fs -m 2 127.0.0.1:8080")
	}
	if members := l.machines["web1"].sh("hb members"); strings.Contains(members, "drain") {
		l.t.Fatalf("a machine is left drained:\n%s", members)
	}
}

// start starts a script and its killer, each after its delay.
func (l deployLab) start(run *deployRun, all *sync.WaitGroup) {
	m := l.machines[run.host]
	dir := "/srv/runs/" + run.name
	m.sh("mkdir -p " + dir + " && cp /srv/app/deploy /srv/app/build " + dir)

	// The commands are made now, so that they cannot reach a later boot of the machine.
	ctx, cancel := context.WithTimeout(l.t.Context(), deployLimit)
	script := m.command(ctx, "env", "-i", "-C", dir, "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "sh", "-c", `echo $$ >pid; exec ./deploy "$0"`, run.version)
	script.WaitDelay = 5 * time.Second
	kill := m.command(ctx, "sh", "-c", fmt.Sprintf("until test -s %[1]s/pid; do sleep 0.01; done; kill -%s $(cat %[1]s/pid)", dir, run.signal))
	all.Go(func() {
		defer cancel()
		<-time.After(run.delay)
		out, _ := script.CombinedOutput()
		run.ended = time.Now()
		run.exit = script.ProcessState.ExitCode()
		run.output = string(out)
		if ctx.Err() != nil {
			l.t.Errorf("the script %s has not ended within %v", run.name, deployLimit)
		}
		run.served = l.served()
		run.asked = time.Now()
	})
	if run.signal == "" {
		return
	}
	all.Go(func() {
		select {
		case <-time.After(run.signalDelay):
			_ = kill.Run() // the script may have ended just now
		case <-ctx.Done():
		}
	})
}

// play runs the scripts and the faults of a round. All machines are on when it returns.
func (l deployLab) play(r *deployRound) {
	l.machines["web1"].until("hb leader transfer " + r.leader)
	var scripts sync.WaitGroup
	for _, run := range r.runs {
		l.start(run, &scripts)
	}
	if r.victim == "" {
		scripts.Wait()
		return
	}
	<-time.After(r.deathDelay)
	l.off(l.t, r.victim)
	r.died = time.Now()
	if r.outage == 0 {
		scripts.Wait()
	}
	<-time.After(r.outage)
	l.on(r.victim)
	scripts.Wait()
}

// The script of hb-jobs(7), as printed, keeps what the page promises.
func TestTheDeployScriptSurvivesFaults(t *testing.T) {
	if *deployRounds == 0 {
		t.Skip("SKIPPED: it takes minutes, so the deploy script is NOT tested under faults here; scripts/soak deploy does that")
	}
	l := newDeployLab(t)
	l.settle()
	judge := &deployJudge{recorded: []string{""}}
	seen := len(l.events())
	for i := range uint64(*deployRounds) {
		seed := *deploySeed + i
		r := drawDeployRound(seed)
		t.Logf("seed %d: %v", seed, r)
		began := time.Now()
		l.play(r)
		for _, run := range r.runs {
			t.Logf("    %s exits %d after %.0f s %v", run.name, run.exit, run.ended.Sub(began).Seconds(), parseLists(run.output))
		}
		l.settle()
		log := l.events()
		faults := judge.judge(r, log, seen, l.served())
		if len(faults) > 0 {
			t.Errorf("seed %d is WRONG:\n%s\n%s", seed, strings.Join(faults, "\n"), r.transcript(log[seen:], began))
		}
		seen = len(log)
	}
}

// transcript returns what the scripts have printed, and what the machines have logged.
func (r *deployRound) transcript(log appLog, began time.Time) string {
	text := ""
	for _, run := range r.runs {
		text += fmt.Sprintf("-- the script %s printed\n%s", run.name, run.output)
	}
	text += "-- the machines logged\n"
	for _, e := range log {
		text += fmt.Sprintf("%7.3f %s %s %s %s\n", e.at.Sub(began).Seconds(), e.host, e.what, e.script, e.version)
	}
	return text
}
