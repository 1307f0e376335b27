package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"hb/core"
	"hb/core/linux"
	"hb/netutil"
)

// givenByManager says whether systemd made a directory for this process
// (RuntimeDirectory=).
func givenByManager(dir string) bool {
	return slices.Contains(filepath.SplitList(os.Getenv("RUNTIME_DIRECTORY")), dir)
}

// openSocket opens the local socket for those who may use it.
func (d *daemon) openSocket() *core.Fault {
	if d.socket != nil { // since the node had to wait
		return nil
	}
	o := &d.options
	gate, fault := openGate(o, d.logger.line)
	if fault != nil {
		return fault
	}
	d.gate.Store(&gate)
	l, err := newLasting(o.Config.Node.Socket, func() (*net.UnixListener, error) {
		who := netutil.Unix{Socket: 0o600, Dir: 0o700, Group: d.gate.Load().group, Given: givenByManager(filepath.Dir(o.Config.Node.Socket))}
		if who.Group >= 0 {
			who.Socket, who.Dir = 0o660, 0o750
		}
		return netutil.ListenUnix(o.Config.Node.Socket, who)
	})
	switch {
	case err == nil:
		d.socket = l
		gate.openDir(o.Config.Node.Socket)
		return nil
	case errors.Is(err, netutil.ErrSocketHeld):
		return core.Faultf(core.CodeBusy, "cannot create the socket %v", err).
			WithHint("hb status --socket %s shows which node uses it; choose another socket with --socket", o.Config.Node.Socket)
	case errors.Is(err, fs.ErrPermission) && strings.HasPrefix(o.Config.Node.Socket, "/run/user/"):
		return core.Faultf(core.CodeDenied, "cannot create the socket %s: %v", o.Config.Node.Socket, linux.Errno(err)).
			WithHint("without a login session a user has no directory there: run loginctl enable-linger, or export HB_SOCKET=~/hb.sock for the node and all commands")
	case errors.Is(err, fs.ErrPermission):
		return core.Faultf(core.CodeDenied, "cannot create the socket %s: %v", o.Config.Node.Socket, linux.Errno(err)).
			WithHint("choose another with --socket")
	}
	return core.Faultf(core.CodeIO, "cannot create the socket: %v", err).WithHint("choose another with --socket")
}

// judgeBy has a gate judge from now on, and gives the socket to its group, which may
// have been made, or taken away, since the socket was.
func (d *daemon) judgeBy(now *gate) {
	before := d.gate.Swap(now)
	if l := d.callers.listener.Load(); l != nil {
		l.Rejudge()
	}
	if before.group == now.group {
		now.takeBack(d.options.Config.Node.Socket)
		now.openDir(d.options.Config.Node.Socket)
		return
	}
	path, mode := d.options.Config.Node.Socket, fs.FileMode(0o600)
	var err error
	if now.group >= 0 {
		mode = 0o660
		err = os.Chown(path, -1, now.group) // first: the mode opens it to whatever group it has
	}
	if err == nil {
		err = os.Chmod(path, mode)
	}
	switch {
	case err != nil:
		d.logger.line(true, fmt.Sprintf("this node cannot change the group of its socket: %v", err))
	case now.group < 0:
		d.logger.line(false, "only root and the user who runs the node may now use its socket")
	default:
		d.logger.line(false, fmt.Sprintf("the group %s may now use this node's socket", d.options.Config.Socket.Group))
		now.openDir(path)
	}
}

// takeBack gives the socket and the directory that systemd has made for it to their group
// again: before systemd runs what reloads a service, it gives both to the service's user.
func (g *gate) takeBack(socket string) {
	dir := filepath.Dir(socket)
	if g.group < 0 || !givenByManager(dir) {
		return
	}
	for _, path := range []string{socket, dir} {
		if err := os.Chown(path, -1, g.group); err != nil {
			g.log(true, fmt.Sprintf("this node cannot change the group of its socket: %v", err))
		}
	}
}

// openDir sees to it that the socket's group gets to it through a directory that was
// there before, as after a first start without the group. One that is there for the
// socket alone, and for nobody else, is given to the group; else it says what stands
// in the way. It also says when strangers could put a socket of their own in the
// place of ours.
func (g *gate) openDir(socket string) {
	dir := filepath.Dir(socket)
	info, err := os.Stat(dir)
	if err != nil {
		return
	}
	mode := info.Mode()
	if mode.Perm()&0o002 != 0 && mode&fs.ModeSticky == 0 {
		g.log(true, fmt.Sprintf("any user can replace this node's socket, because everybody may write to %s", dir))
	}
	stat, is := info.Sys().(*syscall.Stat_t)
	if g.group < 0 || !is || mode.Perm()&0o001 != 0 || int(stat.Gid) == g.group && mode.Perm()&0o010 != 0 {
		return
	}
	private := mode.Perm()&0o070 == 0 || int(stat.Gid) == os.Getegid() || int(stat.Gid) == g.group
	if int(stat.Uid) == g.owner && private && holdsOnly(dir, filepath.Base(socket)) {
		err := os.Chown(dir, -1, g.group)
		if err == nil {
			err = os.Chmod(dir, mode.Perm()|0o050)
		}
		if err == nil {
			g.log(false, fmt.Sprintf("the group of the socket may now enter its directory, %s", dir))
			return
		}
	}
	g.log(true, fmt.Sprintf("the group of this node's socket cannot enter its directory; to change that: chgrp %d %s; chmod g+rx %s", g.group, dir, dir))
}

// holdsOnly says whether a directory has one entry, and no other.
func holdsOnly(dir, name string) bool {
	list, err := os.ReadDir(dir)
	return err == nil && len(list) == 1 && list[0].Name() == name
}
