package cluster

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"hb/commands/call"
	"hb/commands/cluster/web"
	"hb/core"
	"hb/core/api"
	"hb/core/linux"
)

// runSharedWeb is hb web --listen.
func runSharedWeb(c *call.Call) error {
	path, isSocket := strings.CutPrefix(c.String("listen"), "unix:")
	switch {
	case !isSocket || path == "" || path[0] == '@': // an abstract socket has no permissions
		return call.Usagef("--listen %s: expected unix:PATH", c.String("listen")).
			WithHint("the page has no login of its own, so it is shared only through a reverse proxy")
	case c.IsSet("port"):
		return call.Usagef("--listen and --port exclude each other")
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	caller, err := call.Ask(c, func(ctx context.Context) (*api.Caller, error) { return web.CheckReader(ctx, cl) })
	if err != nil {
		return err
	}
	if caller.Right != "read" {
		c.Warn("the user "+caller.User+" may also submit tasks, which the page does not need", "hb-operations(7) shows how to give it only the right to read")
	}
	listener, err := listenPrivately(path, c.String("group"))
	if err != nil {
		return err
	}
	defer listener.Close()
	ctx, cancel := c.WaitContext()
	defer cancel()
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	cl = web.ReaderClient(cl, call.RequestTimeout)
	site := web.New(cl, call.RequestTimeout)
	site.Share(cl)
	c.Console().Notef("hb: serving the page on %s", path)
	return servePage(ctx, site, listener)
}

// listenPrivately listens on a socket that only this user can open, and the group unless it is "".
func listenPrivately(path, group string) (net.Listener, error) {
	err := removeStaleSocket(path)
	if err != nil {
		return nil, err
	}
	umask := syscall.Umask(0o177)
	listener, err := net.Listen("unix", path)
	syscall.Umask(umask)
	if err != nil {
		return nil, core.Faultf(core.CodeIO, "cannot listen on %s: %v", path, linux.Errno(err))
	}
	if group == "" {
		return listener, nil
	}
	err = openToGroup(path, group)
	if err != nil {
		_ = listener.Close()
		return nil, core.Faultf(core.CodeIO, "cannot give %s to the group %s: %v", path, group, linux.Errno(err)).
			WithHint("this user must be in that group")
	}
	return listener, nil
}

func openToGroup(path, group string) error {
	gid, err := strconv.Atoi(group)
	if err != nil {
		found, err := linux.FindGroup(group)
		if err != nil {
			return linux.LookupError("group", group, err)
		}
		gid, err = strconv.Atoi(found.Gid)
		if err != nil {
			return err
		}
	}
	err = os.Lchown(path, -1, gid)
	if err != nil {
		return err
	}
	return os.Chmod(path, 0o660)
}

// removeStaleSocket removes a socket on which nobody listens. It returns an error if path is anything else.
func removeStaleSocket(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return nil // Listen says what is wrong, if anything is
	}
	if info.Mode().Type() != fs.ModeSocket {
		return core.Faultf(core.CodeNo, "%s exists, and is no socket", path)
	}
	conn, err := net.Dial("unix", path)
	if err == nil {
		_ = conn.Close()
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return core.Faultf(core.CodeNo, "%s is in use", path)
	}
	return os.Remove(path)
}
