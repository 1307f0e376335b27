package client

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/linux/platform"
	"hb/core/text/shellwords"
)

// unreached says why no socket could be connected to, each by its path.
type unreached struct {
	paths []string
	errs  []error
}

// Error names every path that was tried, and what was wrong with it.
func (u *unreached) Error() string {
	if len(u.paths) == 0 {
		return "the client was given no socket"
	}
	var parts []string
	for i, path := range u.paths {
		parts = append(parts, path+": "+reason(path, u.errs[i]))
	}
	return strings.Join(parts, "; ")
}

// maxSocketPath is the length of the longest path of a socket on Linux.
const maxSocketPath = 107

// reason says in words what connecting to a socket met with.
func reason(path string, err error) string {
	switch {
	case len(path) > maxSocketPath:
		return fmt.Sprintf("the path of a socket may have %d bytes, but this one has %d", maxSocketPath, len(path))
	case isOtherFile(path):
		return "not a socket"
	case errors.Is(err, syscall.ENOENT):
		return "no such socket"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the socket exists, but the node does not run"
	case errors.Is(err, syscall.EACCES):
		return "permission denied"
	case errors.Is(err, syscall.EAGAIN):
		return "a node runs, but accepts no connections"
	}
	var errno syscall.Errno
	if errors.As(err, &errno) {
		return errno.Error()
	}
	return err.Error()
}

// isOtherFile reports whether path exists and is not a socket.
func isOtherFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().Type() != os.ModeSocket
}

// opensWithin is how long a node that starts may take to give its socket, and the directory
// that systemd made for it, to their group. Until then both are root's alone.
const opensWithin = 5 * time.Second

// opens reports whether a socket that keeps us out may only not be open yet.
func opens(socket string, now time.Time) bool {
	stat := innermost(socket)
	if stat == nil || stat.Gid != 0 {
		return false
	}
	age := now.Sub(time.Unix(stat.Ctim.Unix()))
	return age >= 0 && age < opensWithin
}

// innermost is what this user may see of a socket: itself, or else its directory; nil: neither.
func innermost(socket string) *platform.Inode {
	for _, path := range []string{socket, filepath.Dir(socket)} {
		if info, err := os.Stat(path); err == nil {
			return platform.Stat(info)
		}
	}
	return nil
}

// noNode is the error for people. Being kept out is another thing than finding
// nobody, or a node that has not opened its socket yet.
func (c *Client) noNode(u *unreached) *core.Fault {
	for i, err := range u.errs {
		if errors.Is(err, syscall.EACCES) && !opens(u.paths[i], time.Now()) {
			return core.Faultf(core.CodeDenied, "you may not use the node's socket: %v", u).WithHint("%s", admittance(u.paths[i]))
		}
	}
	fault := core.Faultf(core.CodeNoNode, "no node answers: %v", u)
	if len(u.paths) == 1 && isOtherFile(u.paths[0]) {
		inside := filepath.Join(u.paths[0], "hb.sock")
		if _, err := os.Stat(inside); err == nil {
			return fault.WithHint("name the socket in that directory: --socket %s", shellwords.Quote(inside))
		}
		return fault.WithHint("name the node's socket with --socket or HB_SOCKET")
	}
	how := "start one with hb node"
	if c.Starting != nil {
		how = c.Starting()
	}
	return fault.WithHint("%s; if a node runs, name its socket with --socket or HB_SOCKET", how)
}

// admittance says how to be let in to a socket: as a member of its group, which
// its directory has too.
func admittance(socket string) string {
	stat := innermost(socket)
	if stat == nil || stat.Gid == 0 || stat.Mode&0o070 == 0 {
		return "only root and the user who runs the node may use it, so try sudo"
	}
	group := groupName(strconv.Itoa(int(stat.Gid)))
	return fmt.Sprintf("join the group %s (usermod -aG %s YOU, then log in again), or use sudo", group, shellwords.Quote(group))
}

// Connect gives a connection to the node itself, for whoever speaks to it by other means.
func (c *Client) Connect() (net.Conn, error) {
	conn, err := c.dial()
	if u := new(unreached); errors.As(err, &u) {
		return nil, c.noNode(u)
	}
	return conn, err
}

// missingNode returns an error if no node has ever answered c and none is listening now.
func (c *Client) missingNode() error {
	if c.met.Load() {
		return nil
	}
	conn, err := c.Connect()
	if isCode(err, core.CodeNoNode) {
		return err
	}
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return nil
}

// dial connects to the first socket that lets us. That takes no time worth a deadline:
// when too many wait to be let in, the kernel says so at once.
func (c *Client) dial() (net.Conn, error) {
	if c.Dial != nil {
		return c.Dial()
	}
	var u unreached
	for _, path := range c.sockets {
		conn, err := dialNamed(path)
		if err == nil {
			if c.Dialed != nil {
				c.Dialed(conn)
			}
			return conn, nil
		}
		u.paths, u.errs = append(u.paths, path), append(u.errs, err)
	}
	return nil, &u
}

// dialNamed connects to a socket from one that is named with api.ClientSocketPrefix. Only Linux has such
// names, and a sandbox may forbid them. The node takes a client without one for a proxy, which is safe.
func dialNamed(path string) (*net.UnixConn, error) {
	node := &net.UnixAddr{Name: path, Net: "unix"}
	if runtime.GOOS != "linux" {
		return net.DialUnix("unix", nil, node)
	}
	own := &net.UnixAddr{Name: api.ClientSocketPrefix + rand.Text(), Net: "unix"}
	conn, err := net.DialUnix("unix", own, node)
	if failed, ok := errors.AsType[*os.SyscallError](err); ok && failed.Syscall == "bind" {
		return net.DialUnix("unix", nil, node)
	}
	return conn, err
}
