package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// sites is a cluster on both ends of a cable. The leader and a second member are at the near end. The
// third member, which also runs sshd, and a worker are at the far end. All hosts use cubic.
type sites struct {
	lane
	hosts             []*host
	near, far, worker *instance
	ssh               *machines
	work              string // the directory in which commands run
}

// withSites sets the sites up, calls measure, and removes them.
func (b *bench) withSites(ctx context.Context, measure func(context.Context, *sites) ([]row, error)) ([]row, error) {
	return b.withMembers(ctx, func(ctx context.Context, s *sites) ([]row, error) {
		err := errors.Join(
			s.far.run(func() error { return s.ssh.serve(s.far.host.addr) }),
			s.restartWithSlots(ctx, s.far, 16),
		)
		if err != nil {
			return nil, err
		}
		return measure(ctx, s)
	})
}

// withMembers is withSites without sshd, and with the default number of slots.
func (b *bench) withMembers(ctx context.Context, measure func(context.Context, *sites) ([]row, error)) (rows []row, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &sites{lane: lane{cast: cast{program: "hb"}}}
	s.ssh, err = b.sshMachines(0, "rsync", "tc")
	if s.ssh == nil {
		return []row{{"transfers between sites", "not measured: no ssh, rsync or tc, or not root", "", true}}, err
	}
	defer s.ssh.end()
	s.hosts, err = newHosts(4)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, removeHosts(s.hosts)) }()
	if err := s.onEachHost("route change 10.77.0.0/16 dev eth0 congctl cubic\n"); err != nil {
		return nil, err
	}
	err = s.setUp(ctx, b, s.hosts[:3])
	defer func() {
		s.end()
		err = errors.Join(err, os.RemoveAll(s.dir))
	}()
	if err != nil {
		return nil, err
	}
	s.near = s.nodes[0]
	s.far = s.nodes[2]
	s.work = filepath.Join(s.dir, "work")
	if err := os.Mkdir(s.work, 0o755); err != nil {
		return nil, err
	}
	return measure(ctx, s)
}

// onEachHost carries out commands of ip(8) on all hosts.
func (s *sites) onEachHost(lines string) (err error) {
	for _, h := range s.hosts {
		err = errors.Join(err, h.within(func() error { return ip(lines) }))
	}
	return err
}

// startWorker starts the worker, in the pool far. The caller must kill it.
func (s *sites) startWorker(ctx context.Context) error {
	token, err := s.words(ctx, s.near, "token", "create", "--worker", "far", "--socket", s.near.socket())
	if err != nil {
		return err
	}
	dir := filepath.Join(s.dir, "w")
	h := s.hosts[3]
	s.worker = &instance{name: "w", dir: dir, addr: h.addr + ":7117", config: filepath.Join(dir, "hb.toml"), hb: s.hb, host: h, user: nobody}
	s.worker.client = s.worker.newClient()
	if _, err := s.credentials(ctx, s.worker, "join", strings.TrimSpace(token), s.near.addr); err != nil {
		return err
	}
	return s.worker.start()
}

// shell times a command on the leader's host. $FAR is the name of the far member, and $SSH logs in there.
func (s *sites) shell(ctx context.Context, command string) (time.Duration, error) {
	took, _, err := s.shellWithin(ctx, 3*time.Minute, command)
	return took, err
}

// shellWithin is shell with a time limit. It also returns the processor time of the command and its children.
func (s *sites) shellWithin(ctx context.Context, limit time.Duration, command string) (took, cpu time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var said strings.Builder
	ssh := "ssh -F " + s.ssh.path("config")
	cmd := exec.CommandContext(ctx, "sh", "-ec", command)
	cmd.Dir = s.work
	cmd.Stderr = &said
	cmd.WaitDelay = time.Second
	cmd.Env = append(os.Environ(), "HB="+s.hb, "HB_SOCKET="+s.near.socket(), "FAR="+s.far.name,
		"FAR_HOST="+s.far.host.addr, "RSYNC_RSH="+ssh, "SSH="+ssh+" "+s.far.host.addr)
	began := time.Now()
	if err := s.near.run(cmd.Run); err != nil {
		return 0, 0, fmt.Errorf("%s: %w: %s", command, err, &said)
	}
	return time.Since(began), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}
