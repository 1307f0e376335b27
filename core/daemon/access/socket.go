package access

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"hb/core"
	"hb/core/config"
	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/linux"
	"hb/core/text/shellwords"
	"hb/netutil"
)

// Options configures a Socket and its Rights.
type Options struct {
	Config config.Config
	Dev    bool // only root and the node's user have rights
	// AttemptPID returns an attempt's process ID, or 0, and whether it is on this member.
	AttemptPID func(core.Fence) (pid int, here bool)
}

// A Socket is the listener of the local API. It is safe for concurrent use.
type Socket struct {
	env      service.Env
	options  Options
	listener *recreatingListener
	rights   atomic.Pointer[Rights]
	limiter  atomic.Pointer[control.Listener] // nil before Limit
	refusals refusalLog
}

// isRuntimeDir reports whether systemd made a directory for this process
// (RuntimeDirectory=).
func isRuntimeDir(dir string) bool {
	return slices.Contains(filepath.SplitList(os.Getenv("RUNTIME_DIRECTORY")), dir)
}

// Listen creates the socket.
func Listen(env service.Env, o *Options) (*Socket, *core.Fault) {
	s := &Socket{env: env, options: *o}
	rights, fault := NewRights(o, s.env.Log)
	if fault != nil {
		return nil, fault
	}
	s.rights.Store(&rights)
	l, err := newRecreatingListener(o.Config.Node.Socket, func() (*net.UnixListener, error) {
		who := netutil.Unix{Socket: 0o600, Dir: 0o700, Group: s.rights.Load().group, Given: isRuntimeDir(filepath.Dir(o.Config.Node.Socket))}
		if who.Group >= 0 {
			who.Socket, who.Dir = 0o660, 0o750
		}
		return netutil.ListenUnix(o.Config.Node.Socket, who)
	})
	switch {
	case err == nil:
		s.listener = l
		rights.shareDir(o.Config.Node.Socket)
		return s, nil
	case errors.Is(err, netutil.ErrSocketHeld):
		return nil, core.Faultf(core.CodeBusy, "cannot create the socket %v", err).
			WithHint("hb status --socket %s shows which node uses it; choose another socket with --socket", shellwords.Quote(o.Config.Node.Socket))
	case errors.Is(err, fs.ErrPermission) && strings.HasPrefix(o.Config.Node.Socket, "/run/user/"):
		return nil, core.Faultf(core.CodeDenied, "cannot create the socket %s: %v", o.Config.Node.Socket, linux.Errno(err)).
			WithHint("without a login session a user has no directory there: run loginctl enable-linger, or export HB_SOCKET=~/hb.sock for the node and all commands")
	case errors.Is(err, fs.ErrPermission):
		return nil, core.Faultf(core.CodeDenied, "cannot create the socket %s: %v", o.Config.Node.Socket, linux.Errno(err)).
			WithHint("choose another with --socket")
	}
	return nil, core.Faultf(core.CodeIO, "cannot create the socket: %v", err).WithHint("choose another with --socket")
}

// Limit returns the listener for server, which identifies each caller; see control.Limit.
func (s *Socket) Limit(server *http.Server, clients, sessions int) net.Listener {
	l := control.Limit(server, s.listener, clients, s.identify)
	l.Sessions = sessions
	s.limiter.Store(l)
	return l
}

// Close closes and removes the socket.
func (s *Socket) Close() error { return s.listener.Close() }

// GroupMissing reports whether the socket's group did not exist when the rights were resolved.
func (s *Socket) GroupMissing() bool { return s.rights.Load().missingGroup != "" }

// GroupCreated reports whether that group exists now.
func (s *Socket) GroupCreated() bool { return s.rights.Load().groupCreated() }

// SetRights applies new rights, also to open connections, and updates the socket's group and mode.
func (s *Socket) SetRights(next *Rights) {
	before := s.rights.Swap(next)
	if l := s.limiter.Load(); l != nil {
		l.Rejudge()
	}
	if before.group == next.group {
		next.restoreGroup(s.options.Config.Node.Socket)
		next.shareDir(s.options.Config.Node.Socket)
		return
	}
	path, mode := s.options.Config.Node.Socket, fs.FileMode(0o600)
	var err error
	if next.group >= 0 {
		mode = 0o660
		err = os.Chown(path, -1, next.group) // first: the mode opens it to whatever group it has
	}
	if err == nil {
		err = os.Chmod(path, mode)
	}
	switch {
	case err != nil:
		s.env.Log(true, fmt.Sprintf("this node cannot change the group of its socket: %v", err))
	case next.group < 0:
		s.env.Log(false, "only root and the user who runs the node may now use its socket")
	default:
		s.env.Log(false, fmt.Sprintf("the group %s may now use this node's socket", s.options.Config.Socket.Group))
		next.shareDir(path)
	}
}

// restoreGroup gives the socket and its runtime directory back to the socket's group. systemd
// resets their ownership before each reload.
func (r *Rights) restoreGroup(socket string) {
	dir := filepath.Dir(socket)
	if r.group < 0 || !isRuntimeDir(dir) {
		return
	}
	for _, path := range []string{socket, dir} {
		if err := os.Chown(path, -1, r.group); err != nil {
			r.log(true, fmt.Sprintf("this node cannot change the group of its socket: %v", err))
		}
	}
}

// shareDir lets the socket's group enter a directory that holds only the socket. For any other
// that the group cannot enter, it logs what to do. It also warns if every user can replace the
// socket.
func (r *Rights) shareDir(socket string) {
	dir := filepath.Dir(socket)
	info, err := os.Stat(dir)
	if err != nil {
		return
	}
	mode := info.Mode()
	if mode.Perm()&0o002 != 0 && mode&fs.ModeSticky == 0 {
		r.log(true, fmt.Sprintf("any user can replace this node's socket, because everybody may write to %s", dir))
	}
	stat, is := info.Sys().(*syscall.Stat_t)
	if r.group < 0 || !is || mode.Perm()&0o001 != 0 || int(stat.Gid) == r.group && mode.Perm()&0o010 != 0 {
		return
	}
	private := mode.Perm()&0o070 == 0 || int(stat.Gid) == os.Getegid() || int(stat.Gid) == r.group
	if int(stat.Uid) == r.owner && private && holdsOnly(dir, filepath.Base(socket)) {
		err := os.Chown(dir, -1, r.group)
		if err == nil {
			err = os.Chmod(dir, mode.Perm()|0o050)
		}
		if err == nil {
			r.log(false, fmt.Sprintf("the group of the socket may now enter its directory, %s", dir))
			return
		}
	}
	r.log(true, fmt.Sprintf("the group of this node's socket cannot enter its directory; to change that: chgrp %d %s; chmod g+rx %[2]s", r.group, shellwords.Quote(dir)))
}

// holdsOnly reports whether a directory has one entry, and no other.
func holdsOnly(dir, name string) bool {
	list, err := os.ReadDir(dir)
	return err == nil && len(list) == 1 && list[0].Name() == name
}
