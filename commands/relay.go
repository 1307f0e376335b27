package commands

import (
	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/call/sshrelay"
)

func relayCommand() *cli.Command {
	return &cli.Command{
		Name:  "relay",
		Usage: "connect stdin and stdout to this node (used by --via)",
		Description: `hb --via HOST runs this command on HOST, through ssh. It forwards connections to
the socket of that machine's node, until stdin ends. You never type it yourself,
but you can name it in authorized_keys(5) so that an ssh key works only for hb
--via:

    restrict,command="hb relay" ssh-ed25519 AAAA...

Examples:

    hb --via alice@web1 members`,
		Action: call.PlainAction(0, runRelay),
	}
}

func runRelay(c *call.Call) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	return sshrelay.Serve(c.Context.Context, cl)
}
