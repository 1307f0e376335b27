package tasks

import (
	"fmt"
	"os"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/tasks/schedule"
	"hb/core"
	"hb/core/api"
	"hb/core/config"
	"hb/core/text/hostlist"
)

func scheduleImportCommand() *cli.Command {
	return &cli.Command{
		Name:        "import",
		Usage:       "convert a crontab to a file of schedules",
		ArgsUsage:   "CRONTAB",
		Description: scheduleImportHelp,
		Flags: call.GroupFlags([][2]string{{"The crontab", "system user keep-users tasks group tz"}, {"Where the jobs run", "on all anywhere"}}, []cli.Flag{
			&cli.BoolFlag{Name: "system", Usage: "each line names a user, as in /etc/cron.d"},
			&cli.StringFlag{Name: "user", Usage: "the jobs of a user's crontab run as the user `NAME`"},
			&cli.BoolFlag{Name: "keep-users", Usage: "jobs with a user become commands that run as that user, and need no definitions"},
			&cli.StringFlag{Name: "tasks", Usage: "write the definitions of tasks to `FILE`"},
			&cli.StringFlag{Name: "group", Usage: "the jobs form the group `NAME`, which a later import with this NAME replaces as a whole"},
			&cli.StringFlag{Name: "tz", Usage: "the times are in the time zone `ZONE` (default: this machine's)"},
			&cli.StringFlag{Name: "on", Usage: "run the jobs on `NODE` (default: this machine)"},
			&cli.BoolFlag{Name: "all", Usage: "run the jobs on each member"},
			&cli.BoolFlag{Name: "anywhere", Usage: "let hb choose a member for each run"},
		}),
		Action: call.PlainAction(1, runScheduleImport),
	}
}

func runScheduleImport(c *call.Call) error {
	if len(c.Words) == 0 {
		return call.Usagef("hb schedule import needs a crontab").WithHint("crontab -l | hb schedule import -")
	}
	o := schedule.ImportOptions{
		System: c.Bool("system"), SystemSet: c.IsSet("system"), User: c.String("user"), Tasks: c.String("tasks"),
		Zone: c.String("tz"), On: hostlist.Clean(c.String("on")), All: c.Bool("all"), Group: c.String("group"),
		KeepUsers: c.Bool("keep-users"),
	}
	if err := placeImport(c, &o); err != nil {
		return err
	}
	if o.Tasks != "" {
		o.Schedules = scheduleNames(c)
	}
	return schedule.Import(c.Console(), c.Words[0], o)
}

// placeImport sets the origin of an import. Unless a flag chooses the machines, the jobs stay there.
func placeImport(c *call.Call, o *schedule.ImportOptions) error {
	choices := 0
	for _, given := range []bool{o.On != "", o.All, c.Bool("anywhere")} {
		if given {
			choices++
		}
	}
	if choices > 1 {
		return call.Usagef("--on, --all and --anywhere exclude each other")
	}
	node, err := ownNode(c)
	switch {
	case err == nil:
		o.Origin = node.Name
		if choices == 0 {
			o.On = node.Name
		}
		if o.On == node.Name {
			o.Pool = node.Pool
		}
		return nil
	case choices == 0:
		return call.Usagef("cannot tell on which machine the jobs shall run: %v", err).
			WithHint("--on NODE names their machine; --all runs them on each member; --anywhere lets hb choose a member for each run")
	}
	host, err := os.Hostname()
	if err != nil {
		return core.Faultf(core.CodeIO, "cannot read this machine's host name: %v", err)
	}
	o.Origin = config.ShortHost(host) // as a node is named by default
	return nil
}

// ownNode returns the status of the node on this machine.
func ownNode(c *call.Call) (*api.Status, error) {
	host, err := c.Via()
	if err != nil {
		return nil, err
	}
	if host != "" {
		return nil, fmt.Errorf("the node is that of %s, and not this machine's", host)
	}
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	return call.Ask(c, cl.LocalStatus)
}

// scheduleNames returns the names of the cluster's schedules. If no node answers, it returns nil,
// because an import must also work without a node.
func scheduleNames(c *call.Call) (names []string) {
	cl, err := c.Client()
	if err != nil {
		return nil
	}
	list, err := call.Ask(c, cl.Schedules)
	if err != nil {
		return nil
	}
	for _, sc := range list.Schedules {
		names = append(names, sc.Name)
	}
	return names
}
