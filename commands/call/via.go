package call

import (
	"context"
	"os"
	"strings"

	"hb/core/client"
	"hb/core/text/shellwords"
)

// localCommands lists the commands that cannot use a remote node. Those that inspect the machine
// itself map to true.
var localCommands = map[string]bool{
	"node": false, "init": false, "join": false, "recover": false, "config": false, "demo": false,
	"simulate": false, "completion": false, "help": false, "version": false, "relay": false,
	"doctor": true, "report": true,
}

// Via returns the ssh destination whose node is used, or "" for this machine. --socket overrides
// HB_VIA, but not --via.
func (c *Call) Via() (string, error) {
	host, named := c.String("via"), c.IsSet("via")
	if !named {
		host = os.Getenv("HB_VIA")
	}
	if host == "" && !named {
		return "", nil
	}
	command := strings.Fields(c.Name())[1]
	looks, here := localCommands[command]
	switch {
	case here && (named || looks):
		return "", Usagef("hb %s works only for the machine on which you type it, not through --via", command).
			WithHint("%s", shellwords.Join("ssh", host, "hb", command))
	case here || !named && c.IsSet("socket"):
		return "", nil
	case host == "" || host[0] == '-' || strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r == 0x7f }):
		return "", Usagef("--via %q: must be [USER@]HOST, as for ssh", host)
	}
	return host, nil
}

// RequireName returns an error if a command would change the node behind the socket, which
// with --via is another machine's, without naming it: HB_VIA may name one that the user
// has forgotten.
func (c *Call) RequireName() error {
	host, err := c.Via()
	if host == "" || err != nil || len(c.Words) > 0 {
		return err
	}
	return Usagef("%s changes one member: with --via, name that member", c.Name()).WithHint("hb members lists them")
}

// TakeName is like RequireName for commands that change only the connected node. With --via it checks
// that the first argument is that node's name, and removes it.
func (c *Call) TakeName(ctx context.Context, cl *client.Client) error {
	if host, err := c.Via(); host == "" || err != nil {
		return err
	}
	if err := c.RequireName(); err != nil {
		return err
	}
	status, err := cl.Status(ctx)
	if err != nil {
		return err
	}
	if name := c.Words[0]; name != status.Name && name != status.ID {
		return Usagef("the node at the other end is %s, not %s", status.Name, name).WithHint("%s %s ...", c.Name(), status.Name)
	}
	c.Words = c.Words[1:]
	return nil
}
