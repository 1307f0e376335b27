package commands

import (
	"context"
	"os"
	"strings"

	"hb/commands/render"
	"hb/core/client"
)

// ofThisMachine are the commands that have nothing to ask a node elsewhere; those that
// look at the machine beside its node are true.
var ofThisMachine = map[string]bool{
	"node": false, "init": false, "join": false, "recover": false, "config": false, "demo": false,
	"simulate": false, "completion": false, "help": false, "version": false, "relay": false,
	"doctor": true, "report": true,
}

// via is the machine whose node is asked, as ssh knows it; empty: this one. Who names a
// socket in the command itself means one of this machine, unless --via stands there, too.
func (c *call) via() (string, error) {
	host, named := c.String("via"), c.IsSet("via")
	if !named {
		host = os.Getenv("HB_VIA")
	}
	if host == "" && !named {
		return "", nil
	}
	command := strings.Fields(c.name())[1]
	looks, here := ofThisMachine[command]
	switch {
	case here && (named || looks):
		return "", usage("hb %s works only for the machine on which you type it, not through --via", command).
			WithHint("%s", render.CommandLine([]string{"ssh", host, "hb", command}))
	case here || !named && c.IsSet("socket"):
		return "", nil
	case host == "" || host[0] == '-' || strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r == 0x7f }):
		return "", usage("--via %q: must be [USER@]HOST, as for ssh", host)
	}
	return host, nil
}

// needsName returns an error if a command would change the node behind the socket, which
// with --via is another machine's, without naming it: HB_VIA may name one that the user
// has forgotten.
func (c *call) needsName() error {
	host, err := c.via()
	if host == "" || err != nil || len(c.words) > 0 {
		return err
	}
	return usage("%s changes one member: with --via, name that member", c.name()).WithHint("hb members lists them")
}

// takeName is needsName for commands that change no other node than the one that is asked:
// with --via their first argument must be its name, and is taken away.
func (c *call) takeName(ctx context.Context, cl *client.Client) error {
	if host, err := c.via(); host == "" || err != nil {
		return err
	}
	if err := c.needsName(); err != nil {
		return err
	}
	status, err := cl.Status(ctx)
	if err != nil {
		return err
	}
	if name := c.words[0]; name != status.Name && name != status.ID {
		return usage("the node at the other end is %s, not %s", status.Name, name).WithHint("%s %s ...", c.name(), status.Name)
	}
	c.words = c.words[1:]
	return nil
}
