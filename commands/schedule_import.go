package commands

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/render"
	"hb/core"
	"hb/core/text/cron"
	"hb/core/text/textfile"
	"hb/netutil"
)

// maxCrontab is the size of the largest crontab that is read.
const maxCrontab = 1 << 20

func scheduleImportCommand() *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "convert a crontab to a file of schedules",
		ArgsUsage: "CRONTAB",
		Description: `Prints CRONTAB (-: stdin; at most 1 MiB) as a file for hb schedule apply. It
needs no node and changes nothing. A line that hb cannot convert, such as
@reboot, is named on stderr with the reason and stays in the file as a comment;
hb then exits 1.

The jobs keep their times, in this machine's time zone unless CRON_TZ or --tz
names another. They keep their variables, SHELL, input after %, and comments,
and start in the home directory. As under cron, runs may overlap, missed times
are not made up for, and no run is repeated. Where MAILTO names somebody, the
job passes what it prints to /usr/sbin/sendmail; hb logs shows it in any case.

Each job runs on one member, any that may run it, unless you give --on or --all.

A job is named after its program and a checksum of its line, like rsync-5f0c1e,
so that the jobs of several crontabs do not replace each other. You may change
the names before you apply the file. The jobs of a file that names users are
named after that file and --on, and form a group: a later import of a file of
the same name replaces them.

In /etc/crontab and the files of /etc/cron.d each line names a user. hb knows
this form by the file's path or by the users that it names; --system and
--system=false decide otherwise. A job with a user becomes a task that the
members must define: --tasks writes these definitions to a file for /etc/hb/hb.d.
Without --tasks they end the output, as comments. Other jobs are commands, which
need allow_exec = true and run as the user hb; see hb.toml(5).

Examples:

    echo '30 2 * * * backup --all' | hb schedule import -`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "system", Usage: "each line names a user, as in /etc/cron.d"},
			&cli.StringFlag{Name: "user", Usage: "the jobs of a user's crontab run as the user `NAME`"},
			&cli.StringFlag{Name: "tasks", Usage: "write the definitions of tasks to `FILE`"},
			&cli.StringFlag{Name: "tz", Usage: "the times are in the time zone `ZONE` (default: this machine's)"},
			&cli.StringFlag{Name: "on", Usage: "run the jobs on `NODE`"},
			&cli.BoolFlag{Name: "all", Usage: "run the jobs on each member"},
		},
		Action: plainWords(1, runScheduleImport),
	}
}

func runScheduleImport(c *call) error {
	if len(c.words) == 0 {
		return usage("hb schedule import needs a crontab").WithHint("crontab -l | hb schedule import -")
	}
	path := c.words[0]
	text, err := readCrontab(c, path)
	if err != nil {
		return err
	}
	conv, err := newConversion(c, path, text)
	if err != nil {
		return err
	}
	entries, comments := cron.ParseTable(text, conv.system)
	if len(entries) == 0 {
		return core.Faultf(core.CodeNo, "%s has no jobs", conv.source)
	}
	for i := range entries {
		conv.add(&entries[i])
	}
	conv.comment(comments...)
	if err := conv.placeTasks(c.String("tasks")); err != nil {
		return err
	}
	if _, err := io.WriteString(c.stdout, conv.schedules.String()); err != nil {
		return err
	}
	if c.quiet {
		conv.notes = nil
	}
	for _, line := range slices.Concat(conv.notes, conv.failures) {
		fmt.Fprintf(c.stderr, "hb: %s\n", render.Safe(line))
	}
	if len(conv.failures) > 0 {
		return exit(core.CodeNo)
	}
	return nil
}

func readCrontab(c *call, path string) (string, error) {
	var data []byte
	var err error
	if path == "-" {
		data, err = textfile.ReadFrom(c.App.Reader, maxCrontab)
	} else {
		data, err = textfile.Read(path, maxCrontab)
	}
	if err != nil {
		return "", core.Faultf(core.CodeIO, "cannot read %s: %v", path, netutil.Reason(err))
	}
	return strings.TrimPrefix(string(textfile.UnixLines(data)), "\ufeff"), nil
}

// newConversion reads the flags, and decides what they leave open.
func newConversion(c *call, path, text string) (*conversion, error) {
	conv := &conversion{source: path, user: c.String("user"), zone: c.String("tz"), on: c.String("on"), all: c.Bool("all"), names: map[string]bool{}}
	stdin := path == "-"
	if stdin {
		conv.source, path = "standard input", "crontab"
	} else if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	dir := filepath.Dir(path)
	if conv.user == "" && (dir == "/var/spool/cron" || dir == "/var/spool/cron/crontabs") {
		conv.user = filepath.Base(path)
	}
	switch {
	case conv.on != "" && conv.all:
		return nil, usage("--on and --all exclude each other")
	case c.IsSet("user") && c.Bool("system"):
		return nil, usage("--user is for a crontab whose lines name no user, so not with --system")
	case c.IsSet("system"), conv.user != "":
		conv.system = c.Bool("system")
	case filepath.Base(dir) == "cron.d" || strings.HasSuffix(path, "/etc/crontab"):
		conv.system = true
	case namesUsers(text):
		conv.system = true
		conv.note("%s names users, so it is read like a file of /etc/cron.d; --system=false prevents that", conv.source)
	}
	if conv.zone == "" {
		if conv.zone = localZone(); conv.zone == "" {
			return nil, usage("cannot tell the name of this machine's time zone").WithHint("name it, like --tz Europe/Berlin")
		}
	}
	if _, err := cron.Parse("@daily", conv.zone, cron.Cronie); err != nil {
		return nil, err
	}
	if conv.system && !stdin {
		conv.prefix = plainName(filepath.Base(path))
		if conv.on != "" {
			conv.prefix = shortName(conv.prefix + " " + conv.on)
		}
		fmt.Fprintf(&conv.schedules, "group = %s\n", quoted(conv.prefix))
	}
	return conv, nil
}

// namesUsers reports whether more jobs begin with a user of this machine than with a program. One
// job is not enough: mail, backup and news are users as well as commands.
func namesUsers(text string) bool {
	entries, _ := cron.ParseTable(text, true)
	lead := 0
	for _, e := range entries {
		_, unknown := netutil.FindUser(e.User)
		_, missing := exec.LookPath(e.User)
		program := missing == nil || strings.Contains(e.User, "/") || slices.Contains(shellWords, e.User)
		switch {
		case unknown == nil && !program && e.Err == nil:
			lead++
		case unknown != nil && program:
			lead--
		}
	}
	return lead > 0
}

// localZone returns the name of the time zone in which this machine's cron runs, or "".
func localZone() string {
	target, err := os.Readlink("/etc/localtime")
	if _, zone, found := strings.Cut(target, "zoneinfo/"); found {
		return zone
	}
	if os.IsNotExist(err) {
		return "UTC"
	}
	name, _ := os.ReadFile("/etc/timezone") // the caller asks for --tz
	return strings.TrimSpace(string(name))
}

// placeTasks writes the definitions of tasks to a file, or after the schedules if none is given.
func (conv *conversion) placeTasks(file string) error {
	text := strings.TrimPrefix(conv.tasks.String(), "\n")
	switch {
	case text == "" && file != "":
		conv.note("no job names a user, so %s is not written", file)
	case text == "":
	case file != "":
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			return core.Faultf(core.CodeIO, "cannot write %s: %v", file, netutil.Reason(err))
		}
		conv.note("put %s into /etc/hb/hb.d on the members that shall run these jobs, and reload hb there", file)
	default:
		conv.schedules.WriteString("\n")
		conv.comment(" For /etc/hb/hb.d/" + cmp.Or(conv.prefix, "crontab") + ".toml on the members that shall run these jobs:")
		for line := range strings.Lines(text) {
			conv.schedules.WriteString(strings.TrimSpace("# "+line) + "\n")
		}
		conv.note("the members must define the tasks at the end of the output; --tasks FILE writes them to a file")
	}
	return nil
}
