package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"hb/core/sim/balance"
)

// A balanceJob is the program that both schedulers run in a scenario. All members are on this
// machine, so the program itself is slower, or fails, according to $HB_NODE.
type balanceJob struct {
	balance.Scenario
	dir   string
	slots int // of each member
}

// faultyMember is the name of the member that has the scenario's fault.
const faultyMember = "n3"

func newBalanceJob(under string, s balance.Scenario) (*balanceJob, error) {
	dir, err := os.MkdirTemp(under, "job")
	if err != nil {
		return nil, err
	}
	j := &balanceJob{s, dir, balance.ScenarioSlots}
	return j, errors.Join(os.Mkdir(filepath.Dir(j.program()), 0o755), os.WriteFile(j.program(), []byte(j.script()), 0o755), j.writeStat(1))
}

func (j *balanceJob) program() string { return filepath.Join(j.dir, "bin", "job") }

// lines returns the argument of each task: MILLISECONDS:EXIT.
func (j *balanceJob) lines() (lines []string) {
	for i, seconds := range j.Seconds {
		lines = append(lines, fmt.Sprintf("%.0f:%d", 1000*seconds, j.Exit(i)))
	}
	return lines
}

func (j *balanceJob) script() string {
	text := fmt.Sprintf("#!/bin/bash\ncd %q\nms=${1%%:*}\n", j.dir)
	for i := range balance.ScenarioMembers {
		text += fmt.Sprintf("[ $HB_NODE = n%d ] && ((ms *= %g))\n", i+1, j.Slowness(i))
	}
	faults := map[balance.Fault]string{
		balance.Missing: "exit 127", // for parallel; hb's member does not see this file
		balance.Fails:   "exit 1",
		balance.Hangs:   "exec sleep 60",
		balance.TurnsSlow: fmt.Sprintf("read t <began && ((t = ${EPOCHREALTIME/[.,]} - t, t >= %d && t < %d && (ms *= %d)))",
			balance.SlowFrom.Microseconds(), balance.SlowUntil.Microseconds(), balance.SlowBy),
	}
	if fault := faults[j.Fault]; fault != "" {
		text += "[ $HB_NODE = " + faultyMember + " ] && " + fault + "\n"
	}
	if j.Computes { // until it has had that much processor time
		text += "while read -a stat </proc/$$/stat && ((10 * (stat[13] + stat[14]) < ms)); do :; done\n"
	} else {
		text += "sleep ${ms}e-3\n"
	}
	return text + "echo >>done\nexit ${1#*:}\n"
}

// prepare sets up a node. The faulty one may get mounts of its own.
func (j *balanceJob) prepare(i *instance) {
	i.flags = []string{"--slots", strconv.Itoa(j.slots)}
	mounts := map[balance.Fault]string{balance.Busy: `--bind "$0/stat" /proc/stat`, balance.Missing: `-t tmpfs none "$0/bin"`}
	if mount := mounts[j.Fault]; mount != "" && i.name == faultyMember {
		i.instead = append([]string{
			"unshare", "--mount", "sh", "-c", "mount " + mount + ` && exec "$@"`, j.dir,
			i.hb, "node", "--dev", "--name", i.name, "--bind", i.addr, "--data", i.data(), "--socket", i.socket(), "--seed", i.seed,
		}, i.flags...)
	}
}

// reportBusy advances the /proc/stat of a busy member until ctx ends.
func (j *balanceJob) reportBusy(ctx context.Context) {
	for n := 2; j.Fault == balance.Busy && j.writeStat(n) == nil; n++ {
		select {
		case <-ctx.Done():
			return
		case <-time.After(250 * time.Millisecond):
		}
	}
}

// writeStat overwrites the job's stat file in place, so that a reader never finds it empty.
func (j *balanceJob) writeStat(seconds int) error {
	f, err := os.OpenFile(filepath.Join(j.dir, "stat"), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "cpu  %d 0 0 %d 0 0 0 0 0 0\n", 90*seconds, 10*seconds)
	return errors.Join(err, f.Close())
}
