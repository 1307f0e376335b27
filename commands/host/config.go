package host

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/core"
	"hb/core/config"
)

// ConfigCommand returns the command hb config.
func ConfigCommand() *cli.Command {
	return &cli.Command{
		Name:  "config",
		Usage: "check, print or reload the configuration",
		Description: `hb.toml(5) describes the configuration. hb reads the file that --config or
HB_CONFIG names. Without these, it reads /etc/hb/hb.toml for root, and
$XDG_CONFIG_HOME/hb/hb.toml for other users. If there is no file, the defaults
apply.

Examples:

    hb config show`,
		Action: call.Action(-1, func(c *call.Call) error {
			return call.Usagef("hb config needs a subcommand: check, reload, show or default")
		}),
		Subcommands: []*cli.Command{
			{Name: "check", Usage: "check the configuration for errors", ArgsUsage: "[FILE]", Action: call.PlainAction(1, runConfigCheck),
				Description: `Prints each error in the configuration on one line, and exits 78. If there is no
error, it prints nothing and exits 0. The lines have this format:

    FILE:LINE:COL: key: what is wrong: what would be right

hb also warns on stderr about risks, such as a configuration file that every
user may write to. hb also warns if a file in hb.d overrides a list of users in
hb.toml, such as "admin" under [socket]. The two lists are not merged, so the
one in hb.toml has no effect.

Further warnings name a file in hb.d that the node ignores, like backup.conf,
and a command whose words are not separated, like ["/bin/df -h"]. No warning
changes the exit code.

Examples:

    hb config check hb.toml`},
			{Name: "reload", Usage: "make this machine's node read its configuration again", Action: call.PlainAction(0, runConfigReload),
				Description: `Makes the node on this machine reread hb.toml and the files in the directory
hb.d, and waits until the new settings are in effect. You must be an
administrator. The command does not need systemd. Running tasks are not
affected. hb prints which changes it has applied, and which need a restart of
the node:

    applied: tasks.backup
    needs a restart: node.bind

If the configuration has errors, the node keeps its old configuration. hb then
prints the errors and exits 78.

hb-jobs(7) shows how to reload all members at once.

Examples:

    hb config reload`},
			{Name: "show", Usage: "print the configuration that the files give", Action: call.PlainAction(0, runConfigShow),
				Description: `Prints the configuration that the files give, including defaults, in the format
of hb.toml. --json does not change that format.

A running node may use other settings: those of its options, of other files, or
from before your last edit. hb status reports edits that are not in effect yet.

Examples:

    hb config show`},
			{Name: "default", Usage: "print a configuration with all keys, as comments", Action: call.PlainAction(0, runConfigDefault),
				Description: `Prints an hb.toml that explains every key and shows its default. All keys are
commented out.

Examples:

    hb config default >hb.toml`},
		},
	}
}

func runConfigCheck(c *call.Call) error {
	path, explicit := c.ConfigPath()
	if len(c.Words) > 0 {
		path, explicit = c.Words[0], true
	}
	if !explicit && path == "" {
		if !c.Quiet {
			fmt.Fprintln(c.Stderr, "hb: there is no configuration file, so hb uses its defaults")
		}
		return nil
	}
	conf, findings := config.Load(path)
	for _, f := range findings {
		if _, err := fmt.Fprintln(c.Stdout, f); err != nil {
			return err
		}
	}
	if len(findings) > 0 {
		return call.Exit(core.CodeConfig)
	}
	for _, risk := range slices.Concat(conf.Risks(path), config.Overrides(path), conf.Mistakes(path)) {
		fmt.Fprintf(c.Stderr, "hb: warning: %s: %s\nhint: %s\n", path, risk.What, risk.Remedy)
	}
	return nil
}

func runConfigShow(c *call.Call) error {
	conf, err := c.LoadConfig()
	if err != nil {
		return err
	}
	if c.IsJSON() {
		c.Console().Notef("hb: config show has no JSON form; this is TOML")
	}
	source := "the defaults, because this user has no configuration file"
	if path, _ := c.ConfigPath(); path != "" {
		source = "the settings of " + path
	}
	c.Console().Notef("hb: these are %s. A running node may use others.", source)
	_, err = fmt.Fprint(c.Stdout, conf.TOML())
	return err
}

func runConfigDefault(c *call.Call) error {
	_, err := fmt.Fprint(c.Stdout, config.Default())
	return err
}
