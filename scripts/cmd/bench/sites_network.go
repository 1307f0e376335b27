package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

const (
	networkRounds = 3
	// networkLimit is how long one list may take.
	networkLimit = 10 * time.Minute
)

// A networkScene is a list whose lines each send a file and fetch a result, between three members.
type networkScene struct {
	name     string
	files    int
	size     int
	isRandom bool   // otherwise the files are logs
	mbit     int    // the rate at which each member can send, or 0 for no limit
	job      string // the command, to which each line adds its file
	suffix   string // of a line's result
	// goal is for hb's time over parallel's. If isCPU is set, it is for its processor time over that of xargs.
	goal  float64
	isCPU bool
	// firstGoal is for the time until the first line starts, or 0. The job must then be sleepingJob.
	firstGoal time.Duration
}

// sleepingJob is a script that takes the seconds to sleep and a file. Its result begins with the time of its start.
const sleepingJob = `#!/bin/sh
{ date +%s%N; sleep "$1"; head -c 100000 "$2"; } >"$2.out"
`

func networkScenes() []networkScene {
	return []networkScene{
		{name: "60 random files of 4 MiB, 2 s a line, 100 Mbit/s", files: 60, size: 4 << 20, isRandom: true, mbit: 100,
			job: `"$SLEEP" 2`, suffix: ".out", goal: 1, firstGoal: 2 * time.Second},
		{name: "60 logs of 4 MiB, 0.5 s a line, 100 Mbit/s", files: 60, size: 4 << 20, mbit: 100,
			job: `"$SLEEP" 0.5`, suffix: ".out", goal: 0.8, firstGoal: 2 * time.Second},
		{name: "1,024 logs of 100 KiB through gzip, 1 Gbit/s", files: 1024, size: 100 << 10, mbit: 1000,
			job: "gzip", suffix: ".gz", goal: 0.35},
		{name: "200 logs of 4 MiB through gzip -1, processor time", files: 200, size: 4 << 20,
			job: "gzip -1", suffix: ".gz", goal: 2, isCPU: true},
	}
}

// A networkRun is what one list has taken.
type networkRun struct {
	took  time.Duration
	first time.Duration // until the first line has started
	cpu   time.Duration // of the command, the nodes and their tasks, but not of sshd
}

// listsOnANetwork measures lists that move files, beside GNU parallel over ssh and beside xargs.
func (b *bench) listsOnANetwork(ctx context.Context) (rows []row, err error) {
	if _, err := exec.LookPath("parallel"); err != nil {
		return []row{{"lists on a network", "not measured: no GNU parallel", "", true}}, nil
	}
	for _, scene := range networkScenes() {
		if !b.parts.MatchString(scene.name) {
			continue
		}
		more, err := b.withMembers(ctx, scene.play)
		rows = append(rows, more...)
		if err != nil {
			return rows, err
		}
	}
	return rows, nil
}

// play runs the scene's list with hb and with the other program, by turns.
func (n networkScene) play(ctx context.Context, s *sites) (rows []row, err error) {
	if err := s.prepareNetwork(ctx, n.mbit); err != nil {
		return nil, err
	}
	withHB := `ls | "$HB" run --each - --send {} --fetch {}` + n.suffix + " -- " + n.job + " {}"
	withOther := fmt.Sprintf("ls | xargs -P %d -n 1 %s", len(s.nodes)*listSlots, n.job)
	if !n.isCPU {
		logins, logOut, err := s.logIn(ctx)
		defer logOut()
		if err != nil {
			return nil, err
		}
		withOther = fmt.Sprintf(`ls | HOME=%s PARALLEL_SSH="$RSYNC_RSH" parallel --will-cite -S %s --trc {}%s %s {}`, s.dir, logins, n.suffix, n.job)
	}
	var ours, others []networkRun
	for seed := range uint64(networkRounds) {
		if err := n.writeFiles(s.work, seed); err != nil { // new ones, so that no member has any of them
			return nil, err
		}
		our, err := n.run(ctx, s, withHB)
		if err != nil {
			return nil, err
		}
		other, err := n.run(ctx, s, withOther) // last, because its gzip deletes the files here
		if err != nil {
			return nil, err
		}
		others = append(others, other)
		ours = append(ours, our)
	}
	return n.rows(medianRun(ours), medianRun(others)), nil
}

// prepareNetwork gives each member listSlots slots, and limits the rate at which it sends unless mbit is 0.
func (s *sites) prepareNetwork(ctx context.Context, mbit int) error {
	for _, i := range s.nodes {
		if err := s.restartWithSlots(ctx, i, listSlots); err != nil {
			return err
		}
		if mbit == 0 {
			continue
		}
		err := i.run(func() error {
			_, err := script{}.run(ctx, s.work, fmt.Sprintf("tc qdisc add dev eth0 root tbf rate %dmbit burst 32kb latency 50ms", mbit))
			return err
		})
		if err != nil {
			return err
		}
	}
	if _, err := s.shell(ctx, `"$HB" leader --is-self || "$HB" leader transfer `+s.near.name+`; "$HB" run --all -- true`); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.dir, "sleep"), []byte(sleepingJob), 0o755)
}

// logIn starts sshd on the other two members, and opens a connection to each that further commands share. It
// returns the slots of all three as parallel's -S takes them. The caller must call logOut, also after an error.
func (s *sites) logIn(ctx context.Context) (logins string, logOut func(), err error) {
	var masters []*exec.Cmd
	logOut = func() {
		for _, master := range masters {
			_ = master.Process.Kill() // it fails only if ssh has ended
			_ = master.Wait()
		}
	}
	config := s.ssh.path("config")
	text, err := os.ReadFile(config)
	if err != nil {
		return "", logOut, err
	}
	text = fmt.Appendf(text, "ControlPath %s\nConnectionAttempts 10\n", s.ssh.path("%h"))
	if err := os.WriteFile(config, text, 0o600); err != nil {
		return "", logOut, err
	}
	logins = fmt.Sprintf("%d/:", listSlots)
	for _, i := range s.nodes[1:] {
		master, err := s.connectTo(ctx, i)
		if master != nil {
			masters = append(masters, master)
		}
		if err != nil {
			return "", logOut, err
		}
		logins += fmt.Sprintf(",%d/%s", listSlots, i.host.addr)
	}
	return logins, logOut, nil
}

// connectTo starts sshd on a member, and returns the ssh that holds the shared connection to it.
func (s *sites) connectTo(ctx context.Context, i *instance) (*exec.Cmd, error) {
	// The hosts share their files, so each needs a home of its own in place of root's.
	home := s.ssh.path("home-" + i.name)
	if err := os.Mkdir(home, 0o700); err != nil {
		return nil, err
	}
	err := i.run(func() error {
		return s.ssh.serve(i.host.addr, "-o", "SetEnv=HOME="+home, "-o", `ForceCommand=cd && eval "$SSH_ORIGINAL_COMMAND"`)
	})
	if err != nil {
		return nil, err
	}
	master := exec.Command("ssh", "-F", s.ssh.path("config"), "-M", "-N", i.host.addr)
	master.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := s.near.run(master.Start); err != nil {
		return nil, err
	}
	return master, await(ctx, trialPoll, "ssh to log in", func() bool {
		_, err := os.Stat(s.ssh.path(i.host.addr))
		return err == nil
	})
}

// writeFiles writes the scene's input, over that of the last round.
func (n networkScene) writeFiles(dir string, seed uint64) error {
	source := rand.NewChaCha8([32]byte{byte(seed)})
	contents := make([]byte, n.size)
	for k := range n.files {
		if n.isRandom {
			_, _ = source.Read(contents) // it cannot fail
		} else {
			contents = appendLog(contents[:0], rand.New(source), n.size)
		}
		if err := os.WriteFile(n.path(dir, k), contents, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (n networkScene) path(dir string, k int) string {
	return filepath.Join(dir, fmt.Sprintf("%04d.log", k))
}

// appendLog fills b up to size bytes with lines like those of a web server.
func appendLog(b []byte, random *rand.Rand, size int) []byte {
	const format = `192.0.2.%d - - [05/Jan/2027:10:%02d:%02d +0000] "GET /shop/item/%d HTTP/1.1" 200 %d "-" "Mozilla/5.0 (X11; Linux x86_64)"` + "\n"
	for line := 0; len(b) < size; line++ {
		b = fmt.Appendf(b, format, random.IntN(250), line/6000%60, line/100%60, random.IntN(5000), random.IntN(9000))
	}
	return b[:size]
}

// run runs one list, and deletes its results. It fails if one is missing.
func (n networkScene) run(ctx context.Context, s *sites, command string) (r networkRun, err error) {
	syscall.Sync() // earlier writes must not count
	before, err := takenWithTasks(s.nodes)
	if err != nil {
		return r, err
	}
	began := time.Now()
	r.took, r.cpu, err = s.shellWithin(ctx, networkLimit, "SLEEP="+filepath.Join(s.dir, "sleep")+"; "+command)
	if err != nil {
		return r, err
	}
	after, err := takenWithTasks(s.nodes)
	if err != nil {
		return r, err
	}
	r.cpu += after - before
	r.first = r.took
	for k := range n.files {
		result := n.path(s.work, k) + n.suffix
		if n.firstGoal > 0 {
			started, err := startOf(result)
			if err != nil {
				return r, err
			}
			r.first = min(r.first, started.Sub(began))
		}
		if err := os.Remove(result); err != nil {
			return r, err
		}
	}
	return r, nil
}

// startOf returns the time at the beginning of a result of sleepingJob.
func startOf(result string) (time.Time, error) {
	text, err := os.ReadFile(result)
	if err != nil {
		return time.Time{}, err
	}
	var nanoseconds int64
	_, err = fmt.Fscanln(bytes.NewReader(text), &nanoseconds)
	return time.Unix(0, nanoseconds), err
}

// takenWithTasks returns the processor time of nodes, of their runners, and of the tasks that have ended.
func takenWithTasks(nodes []*instance) (sum time.Duration, err error) {
	const tick = 10 * time.Millisecond // the unit of /proc/PID/stat
	for _, i := range nodes {
		for _, pid := range i.withChildren() {
			process, err := procfs.NewProc(pid)
			if err != nil {
				return 0, err
			}
			stat, err := process.Stat()
			if err != nil {
				return 0, err
			}
			sum += time.Duration(stat.UTime+stat.STime)*tick + time.Duration(stat.CUTime+stat.CSTime)*tick
		}
	}
	return sum, nil
}

// medianRun returns the median of each figure.
func medianRun(runs []networkRun) networkRun {
	var took, first, cpu []time.Duration
	for _, r := range runs {
		took = append(took, r.took)
		first = append(first, r.first)
		cpu = append(cpu, r.cpu)
	}
	return networkRun{took: quantile(took, 0.5), first: quantile(first, 0.5), cpu: quantile(cpu, 0.5)}
}

// rows judges hb's run against that of the other program.
func (n networkScene) rows(ours, other networkRun) []row {
	compare := func(ours time.Duration, program string, other time.Duration) row {
		ratio := ours.Seconds() / other.Seconds()
		measured := fmt.Sprintf("%s, %s %s (%.2f ×)", short(ours), program, short(other), ratio)
		return row{n.name, measured, fmt.Sprintf("≤ %.2f ×", n.goal), ratio <= n.goal}
	}
	if n.isCPU {
		return []row{compare(ours.cpu, "xargs", other.cpu)}
	}
	rows := []row{compare(ours.took, "parallel", other.took)}
	if n.firstGoal > 0 {
		measured := fmt.Sprintf("%s, parallel %s", short(ours.first), short(other.first))
		rows = append(rows, row{"… until the first line starts", measured, "≤ " + short(n.firstGoal), ours.first <= n.firstGoal})
	}
	return rows
}
