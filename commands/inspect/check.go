package inspect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/cmdline"
	"hb/commands/inspect/check"
	"hb/commands/render"
	"hb/core"
	"hb/core/client"
	"hb/core/config"
	"hb/core/files/space"
	"hb/core/problems/gather"
)

// CheckCommand returns the command hb check.
func CheckCommand() *cli.Command {
	return &cli.Command{
		Name:  "check",
		Usage: "report the cluster's health to Nagios, Icinga or Prometheus",
		Description: `Prints one line in the format of monitoring plugins, and exits 0 (OK), 1
(WARNING), 2 (CRITICAL) or 3 (UNKNOWN), never with another code:

    HB WARNING - dead: c; lab: 2 of 3 members alive, leader b | alive=2;;;0;3 dead=1;0;;0 ...

The result is CRITICAL if no node answers within five seconds (--timeout). It is
also CRITICAL if the node belongs to no cluster, is cut off from all other
members, or has no leader that a majority confirms. Many monitoring systems kill
a plugin after ten seconds, so keep --timeout below that. The result is UNKNOWN
if a flag is wrong, or if your user has no access to the node's socket.

The line names the same problems as hb status. -v adds their codes, causes and
remedies. hb-problems(7) lists the problems with their severities. A problem
with the severity "note" does not change the exit code.

The line also names the warnings that other machines have about themselves, such
as a full disk. That of a member is at most a WARNING here, and none if your
ranges accept that member's figure. A stricter range applies only to this
machine. The warning of a worker is a note, whatever your ranges are.

To make a note count as a warning, give --warning CODE=0, where CODE is the
problem's code. To stop hb from warning about a problem, give --warning CODE=
with nothing after the equals sign.

hb check also measures the following figures. With --warning and --critical you
set the allowed range of a figure. If the figure is outside that range, the
result is WARNING or CRITICAL:

` + figureList() + `
` + strings.Join(render.Fill([]string{check.DefaultsText()}, 80), "\n") + `

Ranges are written as for other monitoring plugins, and say what is allowed:

    10       0 to 10
    10:20    10 to 20
    10:      10 or more
    ~:10     10 or less
    @10:20   everything except 10 to 20

To remove a default range, put nothing after the equals sign. For example,
"--warning dead=" turns off the warning about dead members. If you add
"--critical dead=1", two or more dead members are critical.

--prometheus prints the same figures for node_exporter's textfile collector. The
node can also serve more detailed metrics itself (see [metrics] in hb.toml). But
only hb check can report that the node is down.

hb check follows the conventions of monitoring plugins. A timeout without a unit
is in seconds, and -V prints the version. Both --help and -V exit with code 3.

Examples:

    hb check --warning queued=100 --critical spare=1:`,
		Flags: []cli.Flag{
			&cli.DurationFlag{Name: "timeout", Aliases: []string{"t"}, Usage: "wait at most `SECONDS` for the node (default: 5)"},
			&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "also print each problem and each figure on a line of its own"},
			&cli.StringSliceFlag{Name: "warning", Aliases: []string{"w"}, Usage: "warn if a figure is outside this range: `FIGURE=RANGE`, like queued=100; may be repeated"},
			&cli.StringSliceFlag{Name: "critical", Aliases: []string{"c"}, Usage: "be critical if a figure is outside this range: `FIGURE=RANGE`, like spare=1:; may be repeated"},
			&cli.StringSliceFlag{Name: "lock", Usage: "be critical unless the lock `NAME` is held, and warn unless a standby is ready; may be repeated"},
			&cli.BoolFlag{Name: "prometheus", Usage: "print metrics for the textfile collector of node_exporter"},
		},
		Action: call.PlainAction(0, runCheck),
	}
}

func figureList() (text string) {
	for name, help := range check.Figures {
		text += fmt.Sprintf("    %-13s%s\n", name, strings.Join(render.Fill([]string{help}, 63), "\n"+strings.Repeat(" ", 17)))
	}
	return text
}

// checkTimeout is the default timeout of hb check. Nagios kills a plugin after ten seconds and
// discards its output.
const checkTimeout = 5 * time.Second

func runCheck(c *call.Call) error {
	limits := check.DefaultLimits()
	for flag, level := range map[string]check.State{"warning": check.Warning, "critical": check.Critical} {
		for _, word := range c.StringSlice(flag) {
			if err := limits.Set(level, word); err != nil {
				return err
			}
		}
	}
	ctx, cl, done, err := c.ConnectWithin(checkTimeout)
	if err != nil {
		return err
	}
	defer done()
	s, err := collectCheck(ctx, c, cl, limits)
	if err != nil {
		if why := call.WhyEnded(c); why != "" && errors.Is(err, core.CodeError(core.CodeNoNode)) {
			err = fmt.Errorf("%w; %s", err, why)
		}
		s = check.Failed(err)
	}
	switch {
	case c.Bool("prometheus"):
		_, err = c.Stdout.Write(s.Prometheus())
	case c.IsJSON():
		err = render.JSON(c.Stdout, s)
	case c.Format == "plain":
		_, err = fmt.Fprintf(c.Stdout, "%s\t%s\n", s.Status, render.Safe(s.Summary))
	default:
		text := s.Line()
		if c.Bool("verbose") {
			text += s.Details()
		}
		_, err = fmt.Fprintln(c.Stdout, text)
	}
	if err != nil {
		return err
	}
	return call.Exit(s.Code)
}

// collectCheck asks the node, and applies the limits.
func collectCheck(ctx context.Context, c *call.Call, cl *client.Client, limits check.Limits) (*check.Result, error) {
	list, err := gather.List(ctx, cl, gather.Confirmed)
	if err != nil {
		return nil, err
	}
	members, err := cl.Members(ctx)
	if err != nil {
		return nil, err
	}
	s := (&check.Facts{List: list, Members: members.All(), Disk: freeDiskMiB(c), Now: time.Now()}).Apply(limits)
	if c.IsSet("lock") && list.Status.Leader.ID != nil {
		locks, err := cl.Locks(ctx)
		if err != nil {
			return nil, err
		}
		s.Require(locks, c.StringSlice("lock"))
	}
	return s, nil
}

// freeDiskMiB returns the free space of the data directory's file system, or a negative number if
// it is unknown.
func freeDiskMiB(c *call.Call) float64 {
	sockets, err := c.Sockets()
	if err != nil {
		return -1
	}
	conf := config.New()
	if path, _ := c.ConfigPath(); path != "" {
		conf, _ = config.Load(path)
	}
	data := conf.Node.Data
	for _, uid := range []int{os.Getuid(), 0} {
		if data == "" && slices.Contains(sockets, config.DefaultSocket(uid, os.Getenv)) {
			if _, err := os.Stat(config.DefaultSocket(uid, os.Getenv)); err == nil {
				data = config.DefaultData(uid, os.Getenv)
			}
		}
	}
	u, err := space.Of(data)
	if err != nil || u.Total.Bytes == 0 {
		return -1
	}
	return float64(u.Free.Bytes) / (1 << 20)
}

// CheckExitCode maps the exit code of hb check to those of Nagios: a usage error or a failure of hb
// is UNKNOWN, and is printed on stdout. Other commands keep their code.
func CheckExitCode(line cmdline.Line, stdout io.Writer, err error, code int) int {
	switch {
	case len(line.Path) == 0 || line.Path[0].Name != "check":
		return code
	case err == nil && (line.Help || line.Version): // nothing was checked
		return int(check.Unknown)
	case code <= int(check.Unknown):
		return code
	}
	fmt.Fprintln(stdout, (&check.Result{Status: check.Unknown.String(), Summary: err.Error()}).Line())
	return int(check.Unknown)
}
