package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/cluster/web"
	"hb/commands/render"
	"hb/core"
	"hb/core/client"
	"hb/core/text/shellwords"
	"hb/netutil"
)

// webIdleTimeout is how long hb web runs without an open page. It allows for a phone that suspends
// its browser.
const webIdleTimeout = time.Hour

// WebCommand returns the command hb web.
func WebCommand() *cli.Command {
	return &cli.Command{
		Name:  "web",
		Usage: "show the cluster on a page in your browser",
		Description: `Opens a page in your browser that shows the cluster. The page says what is wrong
and what to do about it. It has a timeline of up to 24 hours. It also shows
events, schedules, locks, pools, running lists, and tasks with their output. For
each member you see its load over the last hour, and which other members it can
reach.

Each schedule, list, task and member has a page with its own URL. All pages are
read-only. They show only what you could also see with other hb commands.
Without a majority, they show what this node knows, as with --stale, and say so.

Every page refreshes itself, and keeps your focus, selection and filter. If the
node stops or hangs, the page keeps what it shows, and marks that as old. It
recovers within seconds once the node answers again.

hb web serves the page on 127.0.0.1 until you press ^C. It also exits when no
browser has had the page open for an hour. If hb cannot start a browser (no
xdg-open, or no display), it just prints a link to the page. The link works only
once, so only the first browser that opens it gets access. If the link is opened
again, the first browser loses access too, and hb prints a new link on your
terminal.

You can also view the page on a phone, or on a machine without hb. On that
device, use ssh to forward a port, as in the last example. Then open the link
there.

A DASHBOARD FOR A TEAM

With --listen unix:PATH, hb serves the page on a Unix socket, and runs until you
stop it. Visitors need no one-time link. The page has no login of its own, so
put a reverse proxy with TLS and a login in front of the socket.
hb-operations(7) has a systemd unit and a configuration for nginx.

By default, only the user who runs hb web can open the socket. To let the proxy
open it, name the proxy's group with --group. The user who runs hb web must be
in that group, too.

Every visitor sees the cluster with the rights of the user who runs hb web. hb
therefore refuses --listen if that user is an administrator.

Examples:

    hb web

    hb --via alice@web1 web

    ssh -t -L 8080:127.0.0.1:8080 alice@web1 hb web --port 8080`,
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "port", Usage: "serve the page on `PORT` (default: a free one)"},
			&cli.StringFlag{Name: "listen", Usage: "serve the page permanently on the socket `unix:PATH`, for a reverse proxy"},
			&cli.StringFlag{Name: "group", Usage: "with --listen: let users in the group `NAME` open the socket; give the proxy's group, like www-data"},
			&cli.BoolFlag{Name: "no-browser", Usage: "only print the link"},
		},
		Action: call.PlainAction(0, runWeb),
	}
}

func runWeb(c *call.Call) error {
	if c.IsSet("listen") {
		return runSharedWeb(c)
	}
	if c.IsSet("group") {
		return call.Usagef("--group is for --listen")
	}
	port := c.Int("port")
	if port < 0 || port > 65535 {
		return call.Usagef("--port %d: must be from 1 to 65535", port)
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	if err := c.WithNode(func(ctx context.Context, _ *client.Client) error { _, err := cl.Status(ctx); return err }); err != nil {
		return err
	}
	limit := call.RequestTimeout
	if !c.IsSet("timeout") { // which says how long the page is served
		if limit, err = c.Timeout(call.RequestTimeout); err != nil {
			return err
		}
	}
	listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		return core.Faultf(core.CodeNo, "%v", err).WithHint("without --port a free one is taken")
	}
	ctx, cancel := c.WaitContext()
	defer cancel()
	site := web.New(cl, cmp.Or(limit, time.Hour))
	site.Patience, site.Closed = webIdleTimeout, cancel
	site.Again = func(link string) {
		fmt.Fprintf(c.Stderr, "hb: the link was used twice, so it no longer works; use this new one:\n%s\n", link)
	}
	if err := offerPage(c, site.Open(listener.Addr().String()), listener.Addr()); err != nil {
		return err
	}
	return servePage(ctx, site, listener)
}

// servePage serves a site until ctx ends.
func servePage(ctx context.Context, site *web.Site, listener net.Listener) error {
	server := &http.Server{Handler: site, ReadHeaderTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(netutil.Persistent{Listener: listener}); !errors.Is(err, http.ErrServerClosed) {
		return core.Faultf(core.CodeIO, "%v", err)
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return core.Faultf(core.CodeTimeout, "the page was served for as long as --timeout says")
	}
	return nil
}

// offerPage prints the link to the page, and opens it where that is possible.
func offerPage(c *call.Call, link string, at net.Addr) error {
	var err error
	if c.IsJSON() {
		err = render.JSON(c.Stdout, struct {
			Schema string `json:"schema"`
			Link   string `json:"link"`
		}{"hb.web/1", link})
	} else {
		_, err = fmt.Fprintln(c.Stdout, link)
	}
	if err != nil {
		return err
	}
	say := func(format string, args ...any) {
		if !c.Quiet {
			fmt.Fprintf(c.Stderr, format, args...)
		}
	}
	browser, err := exec.LookPath("xdg-open")
	display := os.Getenv("DISPLAY") != "" || os.Getenv("WAYLAND_DISPLAY") != ""
	switch {
	case err == nil && display && !c.Bool("no-browser"):
		open := exec.Command(browser, link)
		open.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // ^C is for hb, not for a browser that was not open yet
		if open.Start() == nil {
			go open.Wait()
			say("hb: the page opens in your browser; ^C here ends it\n")
			return nil
		}
	case os.Getenv("SSH_CONNECTION") != "":
		_, port, _ := net.SplitHostPort(at.String())
		say("hb: open this link in a browser; ^C here ends the page\nhint: to open it where you sit, run there: ssh -N -L %s THIS-MACHINE\n", shellwords.Quote(port+":"+at.String()))
		return nil
	}
	say("hb: open this link in a browser; ^C here ends the page\n")
	return nil
}
