package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/wire"
)

// workersBehindBalancer measures how soon n busy workers are back after the leader's kill, if they
// reach the members only through one load balancer.
func (b *bench) workersBehindBalancer(ctx context.Context, n int) ([]row, error) {
	p, err := b.newPool(ctx, "balanced")
	defer p.end()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	fleet, lead, err := p.busyBehindBalancer(ctx, n)
	if err != nil {
		return nil, err
	}
	term, starts, killed := fleet.terms[0].Load(), fleet.starts.Load(), time.Now()
	if err := cmp.Or(lead.kill(), fleet.awaitAfter(ctx, term)); err != nil {
		return nil, err
	}
	took := time.Since(killed)
	err = sleep(ctx, 2*idleWatch)
	reruns := fleet.starts.Load() - starts
	return []row{
		within(fmt.Sprintf("%d workers behind one balanced address are back after the leader's kill", n), took, 10*time.Second),
		{"… tasks that are run again", strconv.FormatInt(reruns, 10), "0", reruns == 0},
	}, err
}

// busyBehindBalancer starts n workers that reach the members only through a balancer, and gives each a task.
func (p *pool) busyBehindBalancer(ctx context.Context, n int) (fleet *lightFleet, lead *instance, err error) {
	fleet = &lightFleet{terms: make([]atomic.Uint64, n)}
	gateway, err := startBalancer(ctx, p.members, &fleet.balanced)
	if err != nil {
		return nil, nil, err
	}
	filtered := map[string]string{}
	for _, m := range p.members {
		filtered[m.addr], err = filteredPort(ctx)
		if err != nil {
			return nil, nil, err
		}
	}
	fleet.edit = func(st *wire.WorkerStatus) {
		for _, c := range append(st.Members, st.Leader) {
			if c != nil {
				c.Addr = filtered[c.Addr]
			}
		}
	}
	if err := fleet.start(ctx, p.token, gateway); err != nil {
		return nil, nil, err
	}
	if _, err := p.do(ctx, "submit", "--pool", "bench", "--array", fmt.Sprintf("1-%d", n), "--", "sleep", "infinity"); err != nil {
		return nil, nil, err
	}
	err = await(ctx, 20*time.Millisecond, "a task on each worker", func() bool { return fleet.starts.Load() >= int64(n) })
	lead, noLeader := leader(ctx, p.members)
	return fleet, lead, cmp.Or(err, noLeader, sleep(ctx, idleWatch))
}

// startBalancer passes each connection to the next member that accepts it, until ctx ends. It
// counts them, and returns its address.
func startBalancer(ctx context.Context, members []*instance, count *atomic.Int64) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	pass := func(to, from net.Conn) {
		// The wrappers keep it from using splice(2), whose pipes would use up the file descriptors.
		_, _ = io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{from}, make([]byte, 8<<10)) // both ends see what broke
		_ = to.Close()
	}
	serve := func(near net.Conn, turn int) {
		for k := range members {
			if far, err := net.Dial("tcp", members[(turn+k)%len(members)].addr); err == nil {
				go pass(far, near)
				pass(near, far)
				return
			}
		}
		_ = near.Close()
	}
	go func() {
		for turn := 0; ; turn++ {
			near, err := l.Accept()
			if err != nil {
				return
			}
			count.Add(1)
			go serve(near, turn)
		}
	}()
	return l.Addr().String(), nil
}

// filteredPort returns an address that drops all connections, as a firewall does, until ctx ends.
// It is that of a listener whose backlog is full.
func filteredPort(ctx context.Context) (string, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { _ = unix.Close(fd) })
	loopback := [4]byte{127, 0, 0, 1}
	if err := cmp.Or(unix.Bind(fd, &unix.SockaddrInet4{Addr: loopback}), unix.Listen(fd, 0)); err != nil {
		return "", err
	}
	name, err := unix.Getsockname(fd)
	if err != nil {
		return "", err
	}
	addr := netip.AddrPortFrom(netip.AddrFrom4(loopback), uint16(name.(*unix.SockaddrInet4).Port)).String()
	for {
		conn, err := net.DialTimeout("tcp", addr, 200*time.Millisecond)
		if err != nil {
			return addr, nil
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() })
	}
}

// ephemeralStart measures the time from the start of hb node --ephemeral to that of a task which
// waits for it.
func (b *bench) ephemeralStart(ctx context.Context) ([]row, error) {
	p, err := b.newPool(ctx, "ephemeral")
	defer p.end()
	if err != nil {
		return nil, err
	}
	var took []time.Duration
	for k := range 9 {
		d, err := p.firstTask(ctx, p.members[k%len(p.members)])
		if err != nil {
			return nil, err
		}
		took = append(took, d)
	}
	return []row{
		within("hb node --ephemeral, from its start to its first task's", quantile(took, 0.5), time.Second),
		within("… the slowest of 9", quantile(took, 1), time.Second),
	}, nil
}

// firstTask starts an ephemeral worker with one member as its seed, and stops it after one task.
func (p *pool) firstTask(ctx context.Context, seed *instance) (time.Duration, error) {
	id, err := p.do(ctx, "submit", "--pool", "bench", "--", "date", "+%s%N")
	if err != nil {
		return 0, err
	}
	worker := seed.command(p.hb, "node", "--ephemeral", "--seed", seed.addr, "--data", filepath.Dir(seed.data()))
	worker.Env = append(os.Environ(), "HB_JOIN_TOKEN="+p.token)
	began := time.Now()
	if err := worker.Start(); err != nil {
		return 0, err
	}
	_, waitErr := p.do(ctx, "task", "wait", "--timeout", "1m", id)
	printed, logsErr := p.do(ctx, "logs", id)
	nanos, parseErr := strconv.ParseInt(strings.TrimSpace(printed), 10, 64)
	return time.Unix(0, nanos).Sub(began), cmp.Or(waitErr, logsErr, parseErr, worker.Process.Signal(syscall.SIGTERM), worker.Wait())
}
