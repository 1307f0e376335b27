package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/cluster"
	"hb/commands/cmdline"
	"hb/commands/console"
	"hb/commands/demo"
	"hb/commands/doctor"
	"hb/commands/host"
	"hb/commands/inspect"
	"hb/commands/locks"
	"hb/commands/maintain"
	"hb/commands/render"
	"hb/commands/tasks"
	"hb/commands/values"
	"hb/core"
	"hb/core/linux/proc"
	"hb/core/tasks/runnerd"
	"hb/core/tasks/runnerlink"
)

// App returns the application with all commands, in the order of the help.
func App(version string) *cli.App { return AppWith(version, func(string) bool { return true }) }

// AppWith returns the application with only the wanted commands. Building all of them, with their
// flags, takes longer than most commands run.
func AppWith(version string, wanted func(name string) bool) *cli.App {
	app := &cli.App{
		Name:                      "hb",
		Usage:                     "run tasks on a cluster of Linux machines",
		Version:                   version,
		Flags:                     globalFlags(),
		HideHelp:                  true,
		HideVersion:               true,
		DisableSliceFlagSeparator: true,
		ExitErrHandler:            func(*cli.Context, error) {},
		Reader:                    os.Stdin,
		Writer:                    os.Stdout,
		ErrWriter:                 os.Stderr,
	}
	app.OnUsageError = asUsage
	for _, m := range makers() {
		if slices.ContainsFunc(strings.Fields(m.names), wanted) {
			c := m.make()
			c.Category = m.group
			prepare(c)
			app.Commands = append(app.Commands, c)
		}
	}
	return app
}

// maker builds the command with one of these names. The help lists it under group.
type maker struct {
	group, names string
	make         func() *cli.Command
}

func makers() []maker {
	return []maker{
		{"Start a cluster", "demo", demo.Command},
		{"Start a cluster", "init", host.InitCommand},
		{"Start a cluster", "join", host.JoinCommand},
		{"Start a cluster", "token", host.TokenCommand},
		{"Start a cluster", "node", host.NodeCommand},
		{"Run tasks", "run", tasks.RunCommand},
		{"Run tasks", "exec", tasks.ExecCommand},
		{"Run tasks", "submit", tasks.SubmitCommand},
		{"Run tasks", "tasks task", tasks.ListCommand},
		{"Run tasks", "logs", tasks.LogsCommand},
		{"Run tasks", "fetch", tasks.FetchCommand},
		{"Run tasks", "copy", tasks.CopyCommand},
		{"Run tasks", "schedule", tasks.ScheduleCommand},
		{"See what happens", "members", cluster.MembersCommand},
		{"See what happens", "leader", cluster.LeaderCommand},
		{"See what happens", "status", cluster.StatusCommand},
		{"See what happens", "top", cluster.TopCommand},
		{"See what happens", "web", cluster.WebCommand},
		{"See what happens", "events", cluster.EventsCommand},
		{"See what happens", "wait", cluster.WaitCommand},
		{"Coordinate programs", "lock", locks.LockCommand},
		{"Coordinate programs", "set", values.SetCommand},
		{"Coordinate programs", "get", values.GetCommand},
		{"Coordinate programs", "unset", values.UnsetCommand},
		{"Maintain members", "drain", maintain.DrainCommand},
		{"Maintain members", "resume", maintain.ResumeCommand},
		{"Maintain members", "tag", maintain.TagCommand},
		{"Maintain members", "leave", maintain.LeaveCommand},
		{"Maintain members", "forget", maintain.ForgetCommand},
		{"Maintain members", "voters", maintain.VotersCommand},
		{"Maintain members", "keys", maintain.KeysCommand},
		{"Find and fix problems", "check", inspect.CheckCommand},
		{"Find and fix problems", "doctor", inspect.DoctorCommand},
		{"Find and fix problems", "probe", inspect.ProbeCommand},
		{"Find and fix problems", "report", inspect.ReportCommand},
		{"Find and fix problems", "log", inspect.LogCommand},
		{"Find and fix problems", "snapshot", host.SnapshotCommand},
		{"Find and fix problems", "recover", host.RecoverCommand},
		{"Rarely needed", "config", host.ConfigCommand},
		{"Rarely needed", "completion", completionCommand},
		{"Rarely needed", "relay", relayCommand},
		{"Rarely needed", "simulate", demo.SimulateCommand},
		{"Rarely needed", "help", helpCommand},
		{"Rarely needed", "version", versionCommand},
	}
}

// withAllCommands returns a copy of app that has all commands.
func withAllCommands(app *cli.App) *cli.App {
	all := App(app.Version)
	all.Reader, all.Writer, all.ErrWriter = app.Reader, app.Writer, app.ErrWriter
	return all
}

func globalFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "config", Usage: "read `FILE` instead of the default hb.toml (HB_CONFIG)"},
		&cli.StringFlag{Name: "socket", Usage: "use the node with the socket at `PATH` (HB_SOCKET)"},
		&cli.StringFlag{Name: "via", Usage: "use the node of another machine, `[USER@]HOST`, through ssh (HB_VIA)"},
		&cli.DurationFlag{Name: "timeout", Usage: "wait at most `DURATION` for an answer, and for a leader if the command changes something (default: 10s, or HB_TIMEOUT; no limit for commands that wait for something)"},
		&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "print in this `FORM`: table, plain (tab-separated), json, or jsonl (a record per line)"},
		&cli.BoolFlag{Name: "json", Usage: "the same as -o json"},
		&cli.BoolFlag{Name: "quiet", Aliases: []string{"q"}, Usage: "print nothing: only the exit code answers"},
		&cli.BoolFlag{Name: "no-color", Usage: "do not use colours (NO_COLOR)"},
	}
}

// prepare disables the library's own help and usage errors for c and its subcommands.
func prepare(c *cli.Command) {
	c.HideHelp = true
	c.OnUsageError = asUsage
	for _, sub := range c.Subcommands {
		prepare(sub)
	}
}

// asUsage converts an error of the library into a usage error.
func asUsage(_ *cli.Context, err error, _ bool) error { return call.Usagef("%v", err) }

// Main runs a command line and returns its exit code.
func Main(version string, args []string) int {
	if len(args) > 1 && args[1] == runnerlink.Word { // started by a node
		return runnerd.Main(args[2:])
	}
	if len(args) > 1 && args[1] == proc.Word { // started by hb lock and the runner
		return proc.Main(args[2:])
	}
	if len(args) == 3 && args[1] == doctor.CanaryWord { // started by hb doctor
		doctor.Canary(args[2])
		return 0
	}
	return Run(AppWith(version, func(name string) bool { return slices.Contains(args[1:], name) }), args)
}

// Run runs a command line with the commands and streams of app, and returns its exit code.
func Run(app *cli.App, args []string) int {
	line, err := cmdline.Arrange(app, args)
	if err != nil || len(line.Path) == 0 { // the error or help may name any command
		app = withAllCommands(app)
		line, err = cmdline.Arrange(app, args)
	}
	if err != nil {
		return inspect.CheckExitCode(line, app.Writer, err, console.Report(app.ErrWriter, err, false))
	}
	app.Metadata = map[string]any{call.DashedKey: line.Dashed}
	quiet := isQuiet(line.Args)
	warn := func() {
		for _, warning := range line.Warnings {
			if !quiet {
				fmt.Fprintln(app.ErrWriter, render.Warning(warning))
			}
		}
	}
	if line.Help || line.Version {
		defer warn() // below the help, where it is seen
	}
	switch {
	case line.Version:
		err = printVersion(app.Writer, app.Version)
	case line.ShortHelp:
		err = printShortHelp(console.Checked(app.Writer), app, line.Path)
	case line.Help:
		err = printHelp(console.Checked(app.Writer), app, line.Path)
	case len(line.Path) == 0 && terminalOf(app.ErrWriter) != nil:
		fmt.Fprint(app.ErrWriter, overview(app))
		return int(core.CodeUsage)
	case len(line.Path) == 0:
		printHelp(app.ErrWriter, app, nil)
		return int(core.CodeUsage)
	default:
		warn()
		dropUnusedFlags(line.Path[0], line.Args)
		err = app.RunContext(context.Background(), line.Args)
	}
	code := inspect.CheckExitCode(line, app.Writer, err, console.Report(app.ErrWriter, err, quiet))
	if errors.As(err, new(console.Interrupted)) {
		console.RaiseInterrupt()
	}
	return code
}

// dropUnusedFlags removes the flags of hb run and hb submit that the arranged args do not have.
// The library runs a regexp for each pair of flags, which would take a quarter of a submit's time.
// These flags have no defaults, so a missing one reads as unset.
func dropUnusedFlags(c *cli.Command, args []string) {
	if c.Name != "run" && c.Name != "submit" {
		return
	}
	c.Flags = slices.DeleteFunc(c.Flags, func(f cli.Flag) bool {
		flag := "--" + f.Names()[0]
		return !slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, flag) })
	})
}

func isQuiet(args []string) bool {
	for _, a := range args {
		switch a {
		case "--quiet":
			return true
		case "--":
			return false
		}
	}
	return false
}

func printVersion(w io.Writer, version string) error {
	_, err := io.WriteString(console.Checked(w), "hb "+version+"\n")
	return err
}
