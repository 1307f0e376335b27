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

	"hb/commands/cmdline"
	"hb/commands/console"
	"hb/commands/doctor"
	"hb/commands/render"
	"hb/core"
	"hb/core/proc"
	"hb/core/tasks/runnerd"
)

// App has all commands, in the order of the help.
func App(version string) *cli.App { return appWith(version, func(string) bool { return true }) }

// appWith has those commands of which a name is wanted. A run makes only what its words
// may mean: to make them all, with all their flags, takes longer than most commands.
func appWith(version string, wanted func(name string) bool) *cli.App {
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

// maker makes a command that is called by any of the names; the help lists it under group.
type maker struct {
	group, names string
	make         func() *cli.Command
}

func makers() []maker {
	return []maker{
		{"Start a cluster", "demo", demoCommand},
		{"Start a cluster", "init", initCommand},
		{"Start a cluster", "join", joinCommand},
		{"Start a cluster", "token", tokenCommand},
		{"Start a cluster", "node", nodeCommand},
		{"Run tasks", "run", runCommand},
		{"Run tasks", "submit", submitCommand},
		{"Run tasks", "tasks task", tasksCommand},
		{"Run tasks", "logs", logsCommand},
		{"Run tasks", "fetch", fetchCommand},
		{"Run tasks", "copy", copyCommand},
		{"Run tasks", "schedule", scheduleCommand},
		{"See what happens", "members", membersCommand},
		{"See what happens", "leader", leaderCommand},
		{"See what happens", "status", statusCommand},
		{"See what happens", "top", topCommand},
		{"See what happens", "web", webCommand},
		{"See what happens", "events", eventsCommand},
		{"See what happens", "wait", waitCommand},
		{"Coordinate programs", "lock", lockCommand},
		{"Coordinate programs", "set", setCommand},
		{"Coordinate programs", "get", getCommand},
		{"Coordinate programs", "unset", unsetCommand},
		{"Maintain members", "drain", drainCommand},
		{"Maintain members", "resume", resumeCommand},
		{"Maintain members", "tag", tagCommand},
		{"Maintain members", "leave", leaveCommand},
		{"Maintain members", "forget", forgetCommand},
		{"Maintain members", "voters", votersCommand},
		{"Maintain members", "keys", keysCommand},
		{"Find and fix problems", "check", checkCommand},
		{"Find and fix problems", "doctor", doctorCommand},
		{"Find and fix problems", "probe", probeCommand},
		{"Find and fix problems", "report", reportCommand},
		{"Find and fix problems", "log", logCommand},
		{"Find and fix problems", "snapshot", snapshotCommand},
		{"Find and fix problems", "recover", recoverCommand},
		{"Rarely needed", "config", configCommand},
		{"Rarely needed", "completion", completionCommand},
		{"Rarely needed", "relay", relayCommand},
		{"Rarely needed", "simulate", simulateCommand},
		{"Rarely needed", "help", helpCommand},
		{"Rarely needed", "version", versionCommand},
	}
}

// whole is an app with all commands that is otherwise the same, for what lists them.
func whole(app *cli.App) *cli.App {
	all := App(app.Version)
	all.Reader, all.Writer, all.ErrWriter = app.Reader, app.Writer, app.ErrWriter
	return all
}

func globalFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "config", Usage: "read `FILE` instead of the default hb.toml (HB_CONFIG)"},
		&cli.StringFlag{Name: "socket", Usage: "use the node with the socket at `PATH` (HB_SOCKET)"},
		&cli.StringFlag{Name: "via", Usage: "use the node of another machine, `[USER@]HOST`, through ssh (HB_VIA)"},
		&cli.DurationFlag{Name: "timeout", Usage: "wait at most `DURATION` for an answer, and with a change for a leader (default: 10s, or HB_TIMEOUT; no limit for commands that wait for something)"},
		&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "print in this `FORM`: table, plain (tab-separated), json, or jsonl (a record per line)"},
		&cli.BoolFlag{Name: "json", Usage: "the same as -o json"},
		&cli.BoolFlag{Name: "quiet", Aliases: []string{"q"}, Usage: "print nothing: only the exit code answers"},
		&cli.BoolFlag{Name: "no-color", Usage: "do not use colours (NO_COLOR)"},
	}
}

// prepare sets on a command and those below it what the library would get
// wrong.
func prepare(c *cli.Command) {
	c.HideHelp = true
	c.OnUsageError = asUsage
	for _, sub := range c.Subcommands {
		prepare(sub)
	}
}

// asUsage makes the library's complaint about a value one of ours.
func asUsage(_ *cli.Context, err error, _ bool) error { return usage("%v", err) }

// Main runs a command line and gives its exit code.
func Main(version string, args []string) int {
	if len(args) > 1 && args[1] == runnerd.Word { // a node starts that, people don't
		return runnerd.Main(args[2:])
	}
	if len(args) > 1 && args[1] == proc.Word { // hb lock and the runner do
		return proc.Main(args[2:])
	}
	if len(args) == 3 && args[1] == doctor.CanaryWord { // hb doctor does
		doctor.Canary(args[2])
		return 0
	}
	return run(appWith(version, func(name string) bool { return slices.Contains(args[1:], name) }), args)
}

func run(app *cli.App, args []string) int {
	line, err := cmdline.Arrange(app, args)
	if err != nil || len(line.Path) == 0 { // what is said then may be about any command
		app = whole(app)
		line, err = cmdline.Arrange(app, args)
	}
	if err != nil {
		return checkCode(line, app.Writer, err, console.Report(app.ErrWriter, err, false))
	}
	quiet := isQuiet(line.Args)
	warn := func() {
		for _, warning := range line.Warnings {
			if !quiet {
				fmt.Fprintln(app.ErrWriter, "hb:", render.Safe(warning))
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
	case len(line.Path) == 0:
		printHelp(app.ErrWriter, app, nil)
		return int(core.CodeUsage)
	default:
		warn()
		err = app.RunContext(context.Background(), line.Args)
	}
	code := checkCode(line, app.Writer, err, console.Report(app.ErrWriter, err, quiet))
	if errors.As(err, new(console.Interrupted)) {
		console.RaiseInterrupt()
	}
	return code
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
