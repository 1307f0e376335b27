package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"hb/commands/call"
	"hb/commands/doctor"
	"hb/core"
	"hb/core/client"
	"hb/core/config"
	"hb/core/consensus/store"
	"hb/core/enroll"
	"hb/core/trust/pki"
)

const (
	// pauseFile is locked while hb init or hb join changes a data directory. Meanwhile no node
	// starts there, and one that runs gives the directory up when it gets SIGHUP.
	pauseFile = "pause.lock"
	// pauseLimit is how long a node may take for that.
	pauseLimit = 20 * time.Second
	// pauseTries is how often a node is asked that does not answer, as when it starts or ends.
	pauseTries = 60
)

// isPaused reports whether a process has locked the pauseFile of a data directory.
func isPaused(data string) bool {
	f, err := os.Open(filepath.Join(data, pauseFile))
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
}

// A localNode is the [enroll.LocalNode] of a data directory.
type localNode struct {
	data, socket string
	lock         *os.File // the pauseFile, from Pause until resume
	signalled    bool     // Pause has asked a running node to stop
}

func newLocalNode(data string, conf *config.Config) *localNode {
	return &localNode{data: data, socket: cmp.Or(conf.Node.Socket, config.DefaultSocket(os.Getuid(), os.Getenv))}
}

// client returns a client of the node and the epoch of its log, or nil unless the node that
// answers is that of the data directory.
func (n *localNode) client(ctx context.Context) (cl *client.Client, epoch *string) {
	ctx, cancel := context.WithTimeout(ctx, call.RequestTimeout)
	defer cancel()
	own, err := pki.Load(n.data)
	if err != nil {
		return nil, nil
	}
	cl = client.New(n.socket)
	status, err := cl.Status(ctx)
	if err != nil || status.ID != own.Identity.Node.String() {
		return nil, nil
	}
	return cl, status.Cluster.Epoch
}

// Ready implements [enroll.LocalNode].
func (n *localNode) Ready(ctx context.Context) bool {
	cl, _ := n.client(ctx)
	return cl != nil && cl.Wait(ctx, []string{"ready"}) == nil
}

// Log implements [enroll.LocalNode].
func (n *localNode) Log(ctx context.Context) *enroll.LogSummary {
	cl, epoch := n.client(ctx)
	if cl == nil || epoch == nil {
		return nil
	}
	all, err := cl.Members(ctx)
	if err != nil {
		return nil
	}
	log := &enroll.LogSummary{Members: map[core.NodeID]string{}}
	var number, random uint64
	_, _ = fmt.Sscanf(*epoch, "%d-%x", &number, &random) // the first epoch is just 0
	log.Epoch = core.Epoch(number<<48 | random)
	for _, m := range all.Members {
		if id, err := strconv.ParseUint(m.ID, 16, 64); err == nil && m.Agreed != nil && m.Address != nil {
			log.Members[core.NodeID(id)] = *m.Address
		}
	}
	return log
}

// Pause implements [enroll.LocalNode]. The pause lasts until resume, or the end of the process.
func (n *localNode) Pause(ctx context.Context) (err error) {
	if n.lock == nil {
		if n.lock, err = os.OpenFile(filepath.Join(n.data, pauseFile), os.O_RDWR|os.O_CREATE, 0o644); err != nil {
			return fileFault(filepath.Join(n.data, pauseFile), err)
		}
	}
	// The cluster may have let the machine in by now, so this goes on when the caller's time is up.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pauseLimit)
	defer cancel()
	for unanswered := 0; ctx.Err() == nil && unanswered < pauseTries; <-time.After(50 * time.Millisecond) {
		if errors.Is(unix.Flock(int(n.lock.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) {
			continue
		}
		if _, err := store.ReadOnly(n.data); !errors.Is(err, core.CodeError(core.CodeBusy)) {
			return err
		}
		if n.signalled = n.signalled || n.reload(ctx); !n.signalled {
			unanswered++
		}
	}
	return core.Faultf(core.CodeBusy, "this command must change %s, but another process uses it", n.data).
		WithHint("stop the node (systemctl stop hb), and run this command again")
}

// resume lets the node go on, with the hb.toml that is there now.
func (n *localNode) resume() {
	if n.lock != nil {
		_ = n.lock.Close() // nothing was written
		n.lock = nil
	}
}

// reload sends SIGHUP to the node, and reports whether it could.
func (n *localNode) reload(ctx context.Context) bool {
	cl, _ := n.client(ctx)
	pid := doctor.ProcessAt([]string{n.socket})
	return cl != nil && pid > 0 && unix.Kill(pid, unix.SIGHUP) == nil
}
