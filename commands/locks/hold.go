package locks

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/locks/holdd"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/linux"
	"hb/core/locks/hold"
	"hb/core/text/shellwords"
	"hb/netutil/address"
)

// holdConfig returns what hb lock and hb leader run have in common.
func holdConfig(c *call.Call, want api.NewLock) (cfg holdd.Config, err error) {
	cfg = holdd.Config{
		Request: want, Notify: console.Notify,
		Note:      func(n hold.Note) { holdNote(c, n) },
		Impatient: func(holders []string, obstacle string) { sayWaits(c, want.Name, holders, obstacle) },
	}
	cfg.Options = hold.Options{
		Lease: time.Duration(want.Lease * float64(time.Second)), Wait: want.Wait, Timeout: c.Duration("timeout"), Patience: lockPatience(c, want.Name),
		Leader: want.Name == "",
	}
	if c.Bool("service") {
		cfg.Unit = &holdd.Unit{}
		if cfg.Unit.Manager, err = linux.TakeNotifier(); err != nil {
			return cfg, core.Faultf(core.CodeTaskLost, "%v", err)
		}
	}
	if len(c.Rest) > 0 {
		cfg.Options.Command = c.Rest[0]
		cfg.Request.Command = c.Rest[0] // every user sees it, and the arguments may hold a password
	}
	cfg.Programs[hold.Command], err = findProgram(c.Rest)
	reportFailedStart(c, want.Name, err)
	return cfg, err
}

// addService adds the flags of hb lock that describe a service.
func addService(c *call.Call, cfg *holdd.Config) (err error) {
	o := &cfg.Options
	o.Standby, o.Prefer = strings.TrimSpace(c.String("standby")), c.String("prefer")
	o.Checks = hold.Checks{
		Health: strings.TrimSpace(c.String("check")), Ready: strings.TrimSpace(c.String("ready")),
		Every: c.Duration("check-interval"), Limit: c.Duration("check-timeout"),
	}
	for _, name := range []string{"check-interval", "check-timeout"} {
		switch {
		case !c.IsSet(name):
		case c.Duration(name) < 100*time.Millisecond:
			return call.Usagef("--%s must be at least 100ms, like 2s", name)
		case o.Checks.Health == "" && o.Checks.Ready == "":
			return call.Usagef("--%s needs --check or --ready", name)
		}
	}
	switch o.StandbyTimeout = c.Duration("standby-timeout"); {
	case !c.IsSet("standby-timeout"):
	case o.StandbyTimeout <= 0:
		return call.Usagef("--standby-timeout must be greater than 0, like 5s")
	case o.Standby == "":
		return call.Usagef("--standby-timeout needs --standby")
	}
	if c.IsSet("ready") && o.Checks.Ready == "" {
		return call.Usagef("--ready needs a command")
	}
	for i, argv := range [hold.Roles][]string{hold.Standby: strings.Fields(o.Standby), hold.Check: shellwords.CheckArgv(o.Checks.Health), hold.Ready: shellwords.CheckArgv(o.Checks.Ready)} {
		if len(argv) == 0 {
			continue
		}
		if cfg.Programs[i], err = findProgram(argv); err != nil {
			reportFailedStart(c, cfg.Request.Name, err)
			return err
		}
		c.WarnOfShellSyntax([hold.Roles]string{hold.Standby: "standby", hold.Check: "check", hold.Ready: "ready"}[i], argv, i != int(hold.Standby))
		if argv[0] == "pgrep" && slices.Contains(argv, "-f") {
			holdNote(c, hold.Note{Warn: true, Text: "pgrep -f also finds its pattern in the command line of hb lock, and then always passes; use pgrep -x"})
		}
	}
	if err := addAddresses(c, cfg); err != nil {
		return err
	}
	o.Service = cfg.Unit != nil || o.Address != "" || o.Prefer != "" || o.Checks.Health != "" || o.Checks.Ready != ""
	cfg.Request.Service, cfg.Request.NeedsReady = o.Service || o.Standby != "", o.Checks.Ready != ""
	o.Daemon = c.Bool("service")
	cfg.Request.Prefer = o.Prefer
	cfg.Request.Patient = o.Service && o.Wait
	if o.Service && cfg.Unit == nil {
		cfg.Unit = unitWithoutFlag(c)
	}
	return nil
}

// unitWithoutFlag returns the unit of a service that lacks --service, or nil if no service manager
// waits for this process. The manager would otherwise kill the holder when the start times out.
func unitWithoutFlag(c *call.Call) *holdd.Unit {
	main := os.Getenv("SYSTEMD_EXEC_PID")
	if main != "" && main != strconv.Itoa(os.Getpid()) {
		return nil
	}
	manager, err := linux.NewNotifier()
	if err != nil {
		c.Warn(err.Error(), "")
	}
	if manager == nil {
		return nil
	}
	if len(c.Rest) > 0 {
		manager.Watchdog = 0 // the command has the socket too, and may be the one to reset it
	}
	return &holdd.Unit{Manager: manager, NotifyOnly: true}
}

func addAddresses(c *call.Call, cfg *holdd.Config) error {
	var names []string
	for _, word := range c.StringSlice("address") {
		text, device, found := strings.Cut(word, "@")
		prefix, err := netip.ParsePrefix(text)
		addr := prefix.Addr()
		if !found || err != nil || device == "" || addr.Is4In6() || addr.IsMulticast() || addr.IsUnspecified() {
			return call.Usagef("--address %s: must be ADDRESS/BITS@INTERFACE, like 10.0.0.9/24@eth0", word)
		}
		if slices.Contains(names, addr.String()) {
			return call.Usagef("--address %s is given twice", addr)
		}
		shared, err := address.OpenShared(prefix, device)
		if err != nil {
			return call.Usagef("--address %s: %v", word, err).WithHint("ip addr shows the interfaces and their networks; a routed address ends in /32 or /128")
		}
		names, cfg.Addresses = append(names, addr.String()), append(cfg.Addresses, shared)
		cfg.Request.Addresses = append(cfg.Request.Addresses, prefix.String()+"@"+device)
	}
	cfg.Options.Address = strings.Join(names, ", ")
	return nil
}

// holdLock runs the work under a lock, and returns how hb is to exit: with conflict if the
// lock was not free.
func holdLock(c *call.Call, cfg holdd.Config, conflict call.Exit) (err error) {
	if cfg.Client, err = clientInTime(c, cfg.Options); err != nil {
		return err
	}
	cfg.Options.Remote = cfg.Client.Dial != nil
	cfg.Request.ClientRenews = cfg.Options.Remote
	if cfg.Options.WaitLimit > 0 && !cfg.Options.Remote && !cfg.Request.Patient {
		cfg.Options.WaitLimit -= awaitNode(cfg.Client, min(cfg.Options.WaitLimit, restartWithin))
	}
	if cfg.Options.Prefer != "" {
		warnOfUnknownMember(c, cfg.Client, cfg.Options.Prefer)
	}
	isService := cfg.Unit != nil || cfg.Request.Service || cfg.Options.Service
	cfg.Options.WholeTree = isService
	console.SurviveSIGPIPE()
	r := holdd.Run(c.Context.Context, cfg)
	if r.Expired {
		r.Fault.Hint = holdd.ExplainExpiry(c.Context.Context, cfg.Client, cfg.Options.Lease)
	}
	switch {
	case r.Cause == hold.Conflict:
		explainConflict(c, cfg.Client, cfg.Request.Name)
		return conflict
	case r.Cause == hold.Failed:
		return r.Fault
	case r.Cause == hold.Stopped:
		err = console.SignalError(r.Signal)
	case r.StartError != nil:
		return r.StartError
	case r.Status.Signaled():
		err = console.SignalError(r.Status.Signal())
	case r.Status.ExitStatus() != 0:
		err = call.Exit(r.Status.ExitStatus())
	}
	isUnit := isService || os.Getenv("SYSTEMD_EXEC_PID") == strconv.Itoa(os.Getpid())
	if isUnit && r.Signal == syscall.SIGTERM && errors.Is(err, console.SignalError(syscall.SIGTERM)) {
		console.Raise(syscall.SIGTERM) // a shell sees 143 either way, but to systemd only this is a clean stop
	}
	return err
}

// clientInTime is client within the limits of -n and -w, which matters if ssh hangs. On a terminal
// there is no limit, because ssh may ask for a password.
func clientInTime(c *call.Call, o hold.Options) (*client.Client, error) {
	limit := o.WaitLimit + hold.Overtime
	if !o.Wait {
		limit = max(hold.AnswerLimit, o.Timeout)
	}
	if o.Wait && o.WaitLimit == 0 || console.HasTerminal() {
		return c.Client()
	}
	var cl *client.Client
	done := make(chan error, 1)
	go func() {
		var err error
		cl, err = c.Client()
		done <- err
	}()
	select {
	case err := <-done:
		return cl, err
	case <-time.After(limit):
		return nil, core.Faultf(core.CodeTaskLost, "no connection to the node within %v", core.FormatDuration(limit))
	}
}

// restartWithin is how long hb lock -w waits at most for a node that may be restarting.
const restartWithin = 10 * time.Second

// awaitNode waits while no node listens, and returns for how long, which is less than limit.
func awaitNode(cl *client.Client, limit time.Duration) (waited time.Duration) {
	const pause = 100 * time.Millisecond
	for ; waited+pause < limit; waited += pause {
		conn, err := cl.Connect()
		if err == nil {
			_ = conn.Close()
		}
		if f, ok := errors.AsType[*core.Fault](err); !ok || f.Code != core.CodeNoNode {
			break
		}
		time.Sleep(pause)
	}
	return waited
}

// warnOfUnknownMember warns, if the node answers at once, that --prefer names no member. That
// is no error, since the member may join later.
func warnOfUnknownMember(c *call.Call, cl *client.Client, name string) {
	ctx, cancel := context.WithTimeout(c.Context.Context, time.Second) // -n and -w do not count this time
	defer cancel()
	list, err := cl.Members(ctx)
	if err == nil && !slices.ContainsFunc(list.Members, func(m api.Member) bool { return m.Name == name }) {
		holdNote(c, hold.Note{Warn: true, Text: "--prefer " + name + ": no member has this name"})
	}
}

func holdNote(c *call.Call, n hold.Note) {
	switch {
	case c.Quiet:
	case n.Warn:
		console.Report(c.Stderr, core.Faultf(core.CodeTaskLost, "%s", n.Text), false)
	default:
		fmt.Fprintf(c.Stderr, "hb: %s\n", render.Safe(n.Text))
	}
}

// lockPatience returns how long hb waits for a lock before it says so; 0: for ever.
// Without a terminal the line ends up in a journal or a mail of cron's, so only a long
// wait is worth it.
func lockPatience(c *call.Call, name string) time.Duration {
	switch {
	case c.IsTerminal() || runsUnder(name):
		return call.NoticeDelay
	case name == "": // members that do not lead are meant to wait
		return 0
	}
	return call.LongWait
}

// runsUnder reports whether this process runs under the lock of that name.
func runsUnder(name string) bool { return name != "" && os.Getenv("HB_LOCK") == name }

func sayWaits(c *call.Call, name string, holders []string, obstacle string) {
	text := "waiting for the lock " + name
	switch {
	case name == "":
		text = "waiting until this node leads"
	case runsUnder(name):
		text += ", under which this command runs itself"
	case obstacle != "":
		text += ": " + obstacle
	case len(holders) > 0:
		text += ", which is held on " + strings.Join(holders, ", ")
	default:
		text += "; hb lock --list says who has it"
	}
	holdNote(c, hold.Note{Text: text})
}
