package commands

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"hb/core"
	"hb/core/config"
)

func configCommand() *cli.Command {
	return &cli.Command{
		Name:  "config",
		Usage: "check or print the configuration",
		Description: `hb.toml(5) describes the configuration. hb reads the file named by --config or
HB_CONFIG; without them, root's is /etc/hb/hb.toml and that of other users
$XDG_CONFIG_HOME/hb/hb.toml. If there is no file, the defaults apply.

Examples:

    hb config check && systemctl reload hb`,
		Action: action(-1, func(c *call) error {
			return usage("hb config needs a subcommand: check, show or default")
		}),
		Subcommands: []*cli.Command{
			{Name: "check", Usage: "check the configuration for errors", ArgsUsage: "[FILE]", Action: plainWords(1, runConfigCheck),
				Description: `Prints each error on one line and exits 78. If there is none, it prints nothing
and exits 0. The lines have this format:

    FILE:LINE:COL: key: what is wrong: what would be right

Settings that are valid but give more rights than they seem to, such as a file
that everybody may write to, get a warning on stderr and do not change the exit
code.

Examples:

    hb config check hb.toml`},
			{Name: "show", Usage: "print the configuration in effect", Action: plainWords(0, runConfigShow),
				Description: `Prints the configuration in effect, including defaults, in the format of
hb.toml, also with --json.

Examples:

    hb config show`},
			{Name: "default", Usage: "print a configuration with all keys, as comments", Action: plainWords(0, runConfigDefault),
				Description: `Prints an hb.toml that explains every key and shows its default. All keys are
commented out.

Examples:

    hb config default >hb.toml`},
		},
	}
}

func runConfigCheck(c *call) error {
	path, explicit := c.configPath()
	if len(c.words) > 0 {
		path, explicit = c.words[0], true
	}
	if !explicit && path == "" {
		if !c.quiet {
			fmt.Fprintln(c.stderr, "hb: there is no configuration; the defaults hold")
		}
		return nil
	}
	conf, findings := config.Load(path)
	for _, f := range findings {
		if _, err := fmt.Fprintln(c.stdout, f); err != nil {
			return err
		}
	}
	if len(findings) > 0 {
		return exit(core.CodeConfig)
	}
	for _, risk := range conf.Risks(path) {
		fmt.Fprintf(c.stderr, "hb: warning: %s: %s\nhint: %s\n", path, risk.What, risk.Remedy)
	}
	return nil
}

// loadConfig reads the configuration that holds; every finding is told.
func (c *call) loadConfig() (*config.Config, error) {
	path, _ := c.configPath()
	if path == "" {
		return config.New(), nil
	}
	return c.readConfig(path)
}

// readConfig reads a file; every finding is told.
func (c *call) readConfig(path string) (*config.Config, error) {
	conf, findings := config.Load(path)
	if len(findings) == 0 {
		return conf, nil
	}
	for _, f := range findings[:len(findings)-1] {
		fmt.Fprintf(c.stderr, "hb: %v\n", f)
	}
	return nil, core.Faultf(core.CodeConfig, "%v", findings[len(findings)-1])
}

// readNodeConfig is like readConfig, but only warns of the faults with which a node can run.
func (c *call) readNodeConfig(path string) (*config.Config, error) {
	conf, findings := config.Load(path)
	if slices.ContainsFunc(findings, func(f config.Finding) bool { return !f.Tolerated }) {
		return c.readConfig(path)
	}
	for _, f := range findings {
		hint := "until then the cluster knows none of these tasks"
		if f.Key == "cluster.seeds" {
			hint = "the node uses the other seeds"
		}
		c.warn(f.String(), hint)
	}
	return conf, nil
}

func runConfigShow(c *call) error {
	conf, err := c.loadConfig()
	if err != nil {
		return err
	}
	if c.isJSON() {
		c.console().Notef("hb: config show has no JSON form; this is TOML")
	}
	_, err = fmt.Fprint(c.stdout, conf.TOML())
	return err
}

func runConfigDefault(c *call) error {
	_, err := fmt.Fprint(c.stdout, config.Default())
	return err
}
