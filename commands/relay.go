package commands

import (
	"fmt"
	"io"
	"os"

	"github.com/hashicorp/yamux"
	"github.com/urfave/cli/v2"

	"hb/core"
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
		Action: plainWords(0, runRelay),
	}
}

func runRelay(c *call) error {
	cl, err := c.client()
	if err != nil {
		return err
	}
	first, err := cl.Connect() // whoever cannot be let in is told so at once
	if err != nil {
		return err
	}
	first.Close()
	if _, err := fmt.Fprintln(c.stdout, relayGreeting); err != nil {
		return err
	}
	session, err := yamux.Server(stdio{os.Stdin, os.Stdout}, relayOptions())
	if err != nil {
		return core.Faultf(core.CodeInternal, "%v", err)
	}
	defer session.Close()
	for {
		stream, err := session.Accept()
		if err != nil {
			return nil // whoever asked has gone
		}
		go func() {
			conn, err := cl.Connect()
			if err != nil {
				stream.Close() // as a node that goes away does
				return
			}
			carry(c.Context.Context, stream, conn)
		}()
	}
}

// stdio is standard input and output as one stream.
type stdio struct {
	io.ReadCloser
	io.Writer
}
