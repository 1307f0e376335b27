package locks

import (
	"cmp"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/core"
	"hb/core/api"
	"hb/core/text/shellwords"
)

// LockCommand returns the command hb lock.
func LockCommand() *cli.Command {
	return &cli.Command{
		Name:        "lock",
		Usage:       "run a command while holding a cluster-wide lock",
		UsageText:   "hb lock NAME [-n] [-w DURATION] [-E CODE] -- CMD...\nhb lock NAME [--service] [--address ADDRESS/BITS@INTERFACE]... [--check COMMAND] [--standby COMMAND] [--ready COMMAND] [--prefer NODE] [-- CMD...]\nhb lock NAME --move NODE [--force]\nhb lock NAME --forget\nhb lock --list",
		ArgsUsage:   "NAME",
		Description: lockHelp,
		Flags: call.GroupFlags([][2]string{
			{"The lock", "nonblock wait conflict-exit-code lease"},
			{"A service", "service address check standby standby-timeout ready check-interval check-timeout prefer"},
			{"Administration", "list move force forget"},
		}, []cli.Flag{
			&cli.BoolFlag{Name: "nonblock", Aliases: []string{"n"}, Usage: "do not wait for the lock"},
			&cli.StringFlag{Name: "wait", Aliases: []string{"w"}, Usage: "wait at most `DURATION` for the lock (a plain number means seconds)"},
			&cli.IntFlag{Name: "conflict-exit-code", Aliases: []string{"E"}, Value: 1, Usage: "exit with `CODE` if the lock is not free (default: 1)"},
			&cli.DurationFlag{Name: "lease", Usage: "if this machine fails, the lock becomes free after `DURATION`: 2s to 10s (default: 10s, with --address 2.5s)"},
			&cli.StringFlag{Name: "standby", Usage: "run `COMMAND`, split at spaces, until this machine has the lock"},
			&cli.DurationFlag{Name: "standby-timeout", Usage: "kill the standby if it still runs `DURATION` after SIGTERM (default: 30s)"},
			&cli.BoolFlag{Name: "list", Usage: "list the locks that are held, who holds them, and who waits for them"},
			serviceFlag(),
			&cli.StringSliceFlag{Name: "address", Usage: "while this machine holds the lock, give it `ADDRESS/BITS@INTERFACE`; can be repeated"},
			&cli.StringFlag{Name: "check", Usage: "release the lock when `COMMAND` fails twice in a row"},
			&cli.StringFlag{Name: "ready", Usage: "take the lock over only if `COMMAND` was succeeding on this machine when the previous holder stopped"},
			&cli.StringFlag{Name: "move", Usage: "have the holder hand the lock over to the waiter on the member `NODE`"},
			&cli.BoolFlag{Name: "force", Usage: "with --move: even if NODE is not ready, and may lack data"},
			&cli.BoolFlag{Name: "forget", Usage: "reset an unused lock that had --ready, so that any member can get it again"},
			&cli.DurationFlag{Name: "check-interval", Usage: "pause for `DURATION` between two runs of a check (default: 1s)"},
			&cli.DurationFlag{Name: "check-timeout", Usage: "kill a check after `DURATION`, and count it as failed (default: 5s)"},
			&cli.StringFlag{Name: "prefer", Usage: "hand the lock over to the member `NODE` when NODE asks for it"},
		}),
		Action: call.Action(1, runLock),
	}
}

func serviceFlag() cli.Flag {
	return &cli.BoolFlag{Name: "service", Usage: "for a systemd unit: send reload signals only to the command's main process, and support Type=notify"}
}

func runLock(c *call.Call) error {
	if c.Bool("list") {
		return listLocks(c)
	}
	switch {
	case len(c.Words) == 0:
		return call.Usagef("a lock needs a name").WithHint("hb lock NAME -- CMD...")
	case c.IsSet("move") || c.IsSet("forget") || c.IsSet("force"):
		return moveLock(c)
	case len(c.Rest) == 0 && !c.IsSet("address"):
		return call.Usagef("nothing to run under lock %q", c.Words[0]).WithHint("%s", cmp.Or(call.LockVerbs[c.Words[0]], "hb lock "+shellwords.Quote(c.Words[0])+" -- CMD..."))
	case c.IsSet("standby") && len(c.Rest) == 0:
		return call.Usagef("--standby COMMAND makes way for a CMD, and there is none").WithHint("hb lock %s --standby COMMAND -- CMD...", shellwords.Quote(c.Words[0]))
	case c.Bool("nonblock") && c.IsSet("wait"):
		return call.Usagef("-n does not wait, -w does")
	}
	code, err := conflictCode(c)
	if err != nil {
		return err
	}
	limit, err := waitLimit(c.String("wait"))
	if err != nil {
		return err
	}
	lease, err := leaseDuration(c)
	if err != nil {
		return err
	}
	want := api.NewLock{Lease: lease.Seconds(), Name: c.Words[0], Wait: !c.Bool("nonblock") && (limit > 0 || !c.IsSet("wait"))}
	cfg, err := holdConfig(c, want)
	if err != nil {
		return err
	}
	cfg.Env, cfg.Options.WaitLimit = []string{"HB_LOCK=" + want.Name}, limit
	if err := addService(c, &cfg); err != nil {
		return err
	}
	return holdLock(c, cfg, code)
}

// addressLease is the default lease of a lock with an address. The address is unassigned for that
// long after a machine fails.
const addressLease = 2500 * time.Millisecond

// leaseDuration returns how long the lock outlives a failure of this machine, or 0 for the default.
func leaseDuration(c *call.Call) (time.Duration, error) {
	switch d := c.Duration("lease"); {
	case !c.IsSet("lease") && c.IsSet("address"):
		return addressLease, nil
	case c.IsSet("lease") && (d < core.LeaseShortest || d > core.Lease):
		return 0, call.Usagef("--lease must be between %v and %v", core.LeaseShortest, core.Lease)
	default:
		return d, nil
	}
}

// waitLimit parses a timeout in the syntax of flock(1) or of hb. Zero means no limit.
func waitLimit(word string) (time.Duration, error) {
	if word == "" {
		return 0, nil
	}
	if seconds, err := strconv.ParseFloat(word, 64); err == nil && seconds >= 0 && seconds < 1e9 {
		return time.Duration(seconds * float64(time.Second)), nil
	}
	d, err := core.ParseDuration(word)
	if err != nil || d < 0 {
		return 0, call.Usagef("-w %s: must be a duration like 10s, or a number of seconds", word)
	}
	return d, nil
}

// conflictCode returns the exit code for a lock that was not acquired.
func conflictCode(c *call.Call) (call.Exit, error) {
	code := c.Int("conflict-exit-code")
	if code < 0 || code > 255 {
		return 0, call.Usagef("-E %d: an exit code is between 0 and 255", code)
	}
	return call.Exit(code), nil
}

// LeaderRunCommand returns hb leader run, which holds a lock as hb lock does.
func LeaderRunCommand() *cli.Command {
	return &cli.Command{
		Name:      "run",
		Usage:     "run CMD only while this node leads",
		UsageText: "hb leader run [-E CODE] [--wait] [--service] -- CMD...",
		ArgsUsage: "-- CMD...",
		Description: `Runs CMD if this node is the leader, and exits with CMD's exit code. Otherwise
it prints nothing and exits 1; -E sets another exit code for this case. If you
put this line in the crontab of every machine, the command runs on only one of
them:

    */5 * * * *  hb leader run -- /usr/local/bin/rotate

If the node stops leading while CMD runs, hb ends CMD and all processes that CMD
has started, and exits 125. These processes get SIGTERM first, and then SIGKILL.
They are all gone within twelve seconds. hb leader run holds a lock until they
are gone, so CMD cannot start on the new leader before then. hb help lock
explains leases, HB_FENCE and --service. With --wait or --service, CMD is a
service, so a daemon that it leaves runs only while this node leads.

Several commands of hb leader run may run on the leader at once. So a run from
cron can overlap the run before it, unless CMD uses flock(1).

With --wait, hb waits until this node is the leader, and then runs CMD. If the
node is not running yet, hb waits for that, too. If the node stops leading, hb
ends CMD and waits again. If CMD exits by itself, hb exits, too. To run a
service only on the leader, install this unit on every machine:

    [Unit]
    After=hb.service
    [Service]
    Type=notify
    ExecStart=/usr/bin/hb leader run --wait --service -- /usr/local/bin/service
    ExecReload=kill -HUP $MAINPID
    KillMode=mixed
    Restart=always
    RestartSec=3s
    [Install]
    WantedBy=multi-user.target

Examples:

    hb leader run -- echo "this node leads"`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "wait", Usage: "wait until this node is the leader, and wait again whenever it stops leading"},
			serviceFlag(),
			&cli.IntFlag{Name: "conflict-exit-code", Aliases: []string{"E"}, Value: 1, Usage: "exit with `CODE` if this node does not lead (default: 1)"},
		},
		Action: call.Action(0, runLeaderRun),
	}
}

func runLeaderRun(c *call.Call) error {
	if len(c.Rest) == 0 {
		return call.Usagef("nothing to run").WithHint("hb leader run -- CMD...")
	}
	code, err := conflictCode(c)
	if err != nil {
		return err
	}
	wait := c.Bool("wait")
	cfg, err := holdConfig(c, api.NewLock{Wait: wait, Patient: wait})
	if err != nil {
		return err
	}
	cfg.Options.Service = wait
	return holdLock(c, cfg, code)
}
