package commands

import (
	"fmt"
	"runtime"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
)

func versionCommand() *cli.Command {
	return &cli.Command{
		Name:  "version",
		Usage: "print the version of hb",
		Description: `Prints the version of this program. hb status shows the version of the running
node, which may differ after an upgrade.

Examples:

    hb version`,
		Action: call.PlainAction(0, func(c *call.Call) error {
			if c.IsJSON() {
				return render.JSON(c.Stdout, struct {
					Schema  string `json:"schema"`
					Version string `json:"version"`
					Go      string `json:"go"`
					OS      string `json:"os"`
					Arch    string `json:"arch"`
				}{"hb.version/1", c.App.Version, runtime.Version(), runtime.GOOS, runtime.GOARCH})
			}
			if c.Format == "plain" {
				_, err := fmt.Fprintln(c.Stdout, c.App.Version)
				return err
			}
			return printVersion(c.App.Writer, c.App.Version)
		}),
	}
}
