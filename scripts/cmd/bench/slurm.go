package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// slurmConf follows Slurm's High Throughput Computing Administration Guide. It leaves out
// task/affinity, because the nodes share their processors. It has no scheduling delays: those of
// the guide's example suit thousands of slots, and would fill these only every 20 seconds.
const slurmConf = `ClusterName=bench
SlurmctldHost=localhost
SlurmctldPort=6810-6813
SlurmUser=root
AuthInfo=socket=%[1]s/munge
StateSaveLocation=%[1]s
SlurmdSpoolDir=%[1]s/%%n
SlurmctldPidFile=%[1]s/ctld.pid
SlurmdPidFile=%[1]s/%%n.pid
SlurmctldLogFile=%[1]s/log
SlurmdLogFile=%[1]s/log
SlurmctldDebug=error
SlurmdDebug=error
AccountingStorageType=accounting_storage/none
JobAcctGatherType=jobacct_gather/none
JobCompType=jobcomp/none
MinJobAge=5
PriorityType=priority/basic
SchedulerType=sched/builtin
SchedulerParameters=batch_sched_delay=0,sched_min_interval=0
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
ProctrackType=proctrack/pgid
TaskPlugin=task/none
MpiDefault=none
SlurmdParameters=config_overrides
NodeName=n[1-%[2]d] NodeHostname=localhost Port=[6821-682%[2]d] CPUs=%[3]d
PartitionName=all Nodes=ALL Default=YES
`

// slurmUnavailable returns why Slurm cannot run here, or "".
func slurmUnavailable() string {
	for _, program := range []string{"munged", "slurmctld", "slurmd", "sbatch"} {
		if _, err := exec.LookPath(program); err != nil {
			return program + " is not installed"
		}
	}
	if os.Getenv("HB_OWN_NETWORK") == "" || os.Geteuid() != 0 {
		return "it needs root, and the private network of scripts/bench"
	}
	return ""
}

// slurm is a Slurm cluster on this machine.
type slurm struct {
	dir    string
	env    string // selects the cluster
	exited sync.WaitGroup
}

// start runs the daemons until ctx ends, and waits until they take jobs.
func (s *slurm) start(ctx context.Context, parent string) (err error) {
	if s.dir, err = os.MkdirTemp(parent, "slurm"); err != nil {
		return err
	}
	in := func(name string) string { return filepath.Join(s.dir, name) }
	s.env = "SLURM_CONF=" + in("slurm.conf")
	err = errors.Join(
		ip("address replace 127.0.0.2/8 dev lo\n"), // with 127.0.0.1 alone, Slurm's getaddrinfo finds no IPv4
		os.WriteFile(in("slurm.conf"), fmt.Appendf(nil, slurmConf, s.dir, batchMembers, batchSlots), 0o644),
		os.WriteFile(in("key"), []byte(rand.Text()+rand.Text()), 0o600))
	if err != nil {
		return err
	}
	daemons := [][]string{
		{"munged", "-F", "--force", "--num-threads=10", "--socket=" + in("munge"), "--key-file=" + in("key"), "--pid-file=" + in("munge.pid"), "--seed-file=" + in("seed")},
		{"slurmctld", "-D"},
	}
	for n := range batchMembers {
		daemons = append(daemons, []string{"slurmd", "-D", "-N", fmt.Sprint("n", n+1)})
	}
	for _, args := range daemons {
		cmd := s.command(ctx, args...)
		if err := cmd.Start(); err != nil {
			return err
		}
		s.exited.Go(func() { _ = cmd.Wait() }) // it is killed
	}
	return s.waitUntilIdle(ctx)
}

func (s *slurm) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), s.env), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (s *slurm) waitUntilIdle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err := await(ctx, 200*time.Millisecond, "Slurm's nodes are idle", func() bool {
		out, _ := s.command(ctx, "sinfo", "-h", "-N", "-o", "%t").Output()
		return strings.Count(string(out), "idle\n") == batchMembers
	})
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(s.dir, "log"))
		return fmt.Errorf("%w: %s", err, log)
	}
	return nil
}
