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
		Description: `hb --via HOST runs this command on HOST, through ssh. It connects the ssh
session to the socket of the node on HOST, and exits when stdin ends. You never
type it yourself. But you can name it in authorized_keys(5), so that an ssh key
works only for hb --via:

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
