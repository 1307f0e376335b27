package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/doctor"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/config"
	"hb/core/daemon"
	"hb/core/linux"
	"hb/core/text/shellwords"
)

// NodeCommand returns the command hb node.
func NodeCommand() *cli.Command {
	return &cli.Command{
		Name:        "node",
		Usage:       "run a node (the daemon) in the foreground",
		Description: nodeHelp,
		Flags: call.GroupFlags(nodeFlagGroups(), slices.Concat([]cli.Flag{
			&cli.BoolFlag{Name: "dev", Usage: "try hb on loopback, without credentials"},
			&cli.StringFlag{Name: "name", Usage: "the node's `NAME` (default: the host's name)"},
			&cli.StringFlag{Name: "data", Usage: "keep credentials, log and output of tasks in `DIR` (default: /var/lib/hb for root, with --dev a temporary one)"},
			&cli.StringSliceFlag{Name: "seed", Usage: "contact the node at `HOST[:PORT]` first, with --dev to join its cluster; may be repeated"},
			&cli.BoolFlag{Name: "join", Usage: "with --dev: never create a cluster (--seed implies this); the node then needs --seed, or a data directory that already belongs to a cluster"},
		}, addressFlags(), workerFlags())),
		Action: call.PlainAction(0, runNode),
	}
}

func runNode(c *call.Call) error {
	if os.Getpid() == 1 { // of a container without an init
		return runAsInit("/proc/self/exe", os.Args)
	}
	render.NoTables()
	linux.CloseOnExec()
	linux.ProtectFromOOM()
	if os.Getenv("HB_LOCK_CODE") == "1" {
		if err := linux.LockCode(); err != nil {
			c.Warn("cannot lock hb's code in memory: "+err.Error(), "the node may stall when memory runs out; it needs CAP_IPC_LOCK")
		}
	}
	// Whoever reads the log may go away (journald that is started again, a pipe): the
	// write fails then, and the node goes on. Ignoring SIGPIPE would do so, too, but
	// tasks would inherit that.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	dev := c.Bool("dev")
	if c.Bool("join") && !dev {
		return call.Usagef("--join is for --dev nodes only").WithHint("a node with credentials needs no such flag: hb init founds a cluster, hb join TOKEN joins one")
	}
	if err := checkWorkerFlags(c); err != nil {
		return err
	}
	if c.Bool("ephemeral") {
		return runEphemeral(c)
	}
	conf, err := nodeConfig(c)
	if err != nil {
		return err
	}
	o := nodeOptions(c, conf)
	clean := func() {}
	if dev {
		if clean, err = devPaths(o); err != nil {
			return err
		}
	} else if err := defaultPaths(&o.Config.Node); err != nil {
		return err
	}
	defer clean()
	if dev {
		if err := refusePlanted(c, &o.Config.Node); err != nil {
			return err
		}
	}
	warnOfPlanted(c, &o.Config.Node)
	if o.Notify, err = linux.TakeNotifier(); err != nil {
		return core.Faultf(core.CodeConfig, "%v", err)
	}
	ends := []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGUSR1}
	if _, explicit := c.ConfigPath(); explicit || !dev {
		o.Reload = reloadOnHangup(c, conf)
	} else if !signal.Ignored(syscall.SIGHUP) { // ignored by nohup
		ends = append(ends, syscall.SIGHUP)
	}
	ctx, stop := untilSignal(c.Context.Context, ends)
	defer stop()
	if err = runMember(ctx, c, o); err != nil {
		doctor.KeepEnd(o.Config.Node.Data, err)
		_ = o.Notify.Send("STATUS=" + exitReason(err)) // for systemctl status and hb doctor
	}
	return explainSystemNode(err, o.Config.Node.Data, dev)
}

// runMember runs a node until it ends for good.
func runMember(ctx context.Context, c *call.Call, o *daemon.Options) error {
	if o.Dev {
		return daemon.Run(ctx, *o)
	}
	return daemon.Member{
		Paused:       isPaused,
		CheckMachine: func(data string) *core.Fault { return checkMachine(c, data) },
		Reconfigure:  func(o *daemon.Options) error { return reconfigure(c, o) },
		Rejoin: func(ctx context.Context, conf *config.Config, ended error) (bool, error) {
			return joinAgain(ctx, c, conf, ended)
		},
	}.Run(ctx, o)
}

// reconfigure reads the whole configuration again, for a node that does not run.
func reconfigure(c *call.Call, o *daemon.Options) error {
	conf, err := nodeConfig(c)
	if err != nil {
		return err
	}
	o.Config, o.Reload = nodeOptions(c, conf).Config, reloadOnHangup(c, conf)
	return defaultPaths(&o.Config.Node)
}

// exitReason returns why a node exited and what to do, in one line.
func exitReason(err error) string {
	var fault *core.Fault
	if errors.As(err, &fault) && fault.Hint != "" {
		return fault.Error() + "; " + fault.Hint
	}
	return err.Error()
}

// untilSignal returns a context that ends at the first signal that stops a node.
func untilSignal(from context.Context, ends []os.Signal) (context.Context, func()) {
	ctx, end := context.WithCancelCause(from)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, ends...)
	go func() {
		select {
		case s := <-signals:
			var why error
			if s == syscall.SIGUSR1 {
				why = daemon.ErrRestart
			}
			end(why)
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		end(nil)
	}
}

// nodeConfig reads the configuration and applies the flags. A --dev node reads a file only if the
// user names it.
func nodeConfig(c *call.Call) (*config.Config, error) {
	conf, dev := config.New(), c.Bool("dev")
	if path, explicit := c.ConfigPath(); explicit || !dev && path != "" {
		loaded, err := c.ReadNodeConfig(path)
		if err != nil {
			return nil, err
		}
		conf = loaded
	}
	if dev && (len(conf.Node.Bind) == 0 || slices.Equal(conf.Node.Bind, config.New().Node.Bind)) {
		conf.Node.Bind = []string{"127.0.0.1:0"}
	}
	if err := ApplyFlags(c, conf); err != nil {
		return nil, err
	}
	for _, note := range conf.Node.MergeBinds() {
		fmt.Fprintln(c.Stderr, note)
	}
	return conf, nil
}

// ApplyFlags overrides a configuration with the flags.
func ApplyFlags(c *call.Call, conf *config.Config) error {
	for _, f := range [][2]string{
		{"name", "node.name"}, {"data", "node.data"}, {"slots", "node.slots"},
		{"bind", "node.bind"}, {"advertise", "node.advertise"}, {"interface", "node.interface"},
		{"seed", "cluster.seeds"}, {"tag", "node.tags"}, {"cluster", "cluster.name"}, {"allow-exec", "node.allow_exec"},
	} {
		flag, key := f[0], f[1]
		if !c.IsSet(flag) {
			continue
		}
		values := c.StringSlice(flag)
		if values == nil {
			values = []string{fmt.Sprint(c.Value(flag))}
		}
		if flag == "seed" {
			values = WithPorts(values)
		}
		if flag == "data" {
			if abs, err := filepath.Abs(values[0]); err == nil {
				values[0] = abs
			}
		}
		if err := conf.Set(key, values...); err != nil {
			return err
		}
	}
	if conf.Node.Slots > core.MaxSlots {
		c.Console().Notef("hb: only %d of the %d slots will be used, which is the limit for one machine", core.MaxSlots, conf.Node.Slots)
	}
	return nil
}

// nodeOptions returns the daemon's options, from the configuration and the flags.
func nodeOptions(c *call.Call, conf *config.Config) *daemon.Options {
	dev := c.Bool("dev")
	o := &daemon.Options{
		Version: c.App.Version,
		Config:  *conf,
		Dev:     dev,
		Found:   dev && len(conf.Cluster.Seeds) == 0 && !c.Bool("join"),
		Log:     console.ForJournal(c.Stderr, os.Getenv("JOURNAL_STREAM")),
		Ready: func(info daemon.Info) {
			doctor.KeepEnd(info.DataDir, nil)
			if dev || !console.IsJournal(c.App.Writer, os.Getenv("JOURNAL_STREAM")) {
				fmt.Fprintf(c.Stdout, "export HB_SOCKET=%s\n", shellwords.Quote(info.Socket))
			}
		},
	}
	o.IdleExit = c.Duration("idle-exit")
	if c.Quiet {
		o.Log = nil
	}
	if socket := nodeSocket(c); socket != "" {
		o.Config.Node.Socket = socket
	}
	return o
}

// reloadOnHangup makes SIGHUP reload the node's configuration instead of ending the process.
func reloadOnHangup(c *call.Call, started *config.Config) *daemon.Reload {
	wishes := make(chan os.Signal, 1)
	signal.Notify(wishes, syscall.SIGHUP)
	now := started
	path, explicit := c.ConfigPath()
	var watch *config.Watch
	if explicit || !c.Bool("dev") {
		watch = config.NewWatch(cmp.Or(path, config.DefaultPath(os.Getuid(), os.Getenv)))
	}
	if checkConfigExists(path) != nil { // it has started with hb.d alone
		path = ""
	}
	return &daemon.Reload{Wishes: wishes, Watch: watch, Read: func() (*config.Config, api.Reloaded, error) {
		if err := checkConfigExists(path); err != nil {
			return nil, api.Reloaded{}, err
		}
		conf, err := nodeConfig(c)
		if err != nil {
			return nil, api.Reloaded{Errors: configFindings(c)}, err
		}
		report := reloadReport(started, now, conf)
		report.Warnings = configFindings(c)
		now = conf
		watch.Reloaded()
		return conf, report, nil
	}}
}

// nodeSocket returns the socket that the user named for the node, if any. HB_SOCKET counts only if
// no other node answers there, so that a second node can start from the same shell.
func nodeSocket(c *call.Call) string {
	socket := c.String("socket")
	if socket == "" {
		if socket = os.Getenv("HB_SOCKET"); socket == "" {
			return ""
		}
		if conn, err := net.Dial("unix", socket); err == nil {
			conn.Close()
			return ""
		}
	}
	if abs, err := filepath.Abs(socket); err == nil {
		return abs
	}
	return socket
}

// defaultPaths fills in the default paths of a node with credentials.
func defaultPaths(own *config.Node) error {
	if own.Data == "" {
		own.Data = config.DefaultData(os.Getuid(), os.Getenv)
	}
	if own.Socket == "" {
		own.Socket = config.DefaultSocket(os.Getuid(), os.Getenv)
	}
	if own.Data == "" {
		return core.Faultf(core.CodeConfig, "HOME is not set, so that there is no place for data").WithHint("name one with --data")
	}
	return nil
}

// devPaths puts the paths that the user did not name into a temporary directory, which clean
// removes.
func devPaths(o *daemon.Options) (clean func(), err error) {
	own := &o.Config.Node
	clean = func() {}
	if own.Data == "" {
		dir, err := os.MkdirTemp("", "hb-dev-")
		if err != nil {
			return clean, core.Faultf(core.CodeIO, "cannot make a temporary directory: %v", err)
		}
		release := protectFromCleaner(dir)
		own.Data = dir
		clean = func() {
			os.RemoveAll(dir)
			release()
		}
		o.Linger = -1 // nobody could start this node again
	}
	if own.Socket == "" {
		own.Socket = filepath.Join(own.Data, "hb.sock")
	}
	return clean, nil
}
