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
the socket of the node there until stdin ends. You need it yourself only in
authorized_keys(5), to limit a key to this use:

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
