package maintain

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
)

// KeysCommand returns the command hb keys.
func KeysCommand() *cli.Command {
	return &cli.Command{
		Name:  "keys",
		Usage: "list and rotate the keys that encrypt datagrams and secrets",
		Description: keysHelp + `

Members use the shared key to encrypt the UDP datagrams that they send each
other. Nodes with --dev do not encrypt. The leader creates the key, and replaces
(rotates) it whenever a member is forgotten. The key reaches the members through
the log, encrypted separately for each member. No command shows the key.

Secrets (hb set --secret) are encrypted with the shared key, too. Tasks can
still read them after a rotation, so you need not set them again.

Even after a rotation, an old key can still decrypt the existing secrets. A
forgotten machine has an old key, and so does anybody who has copied a member's
data directory. To lock out whoever has an old key, rotate the key first. Then
replace each secret: for example, change the database's password, and store the
new one with hb set --secret.

hb keys is the same as hb keys list.

Examples:

    hb keys`,
		Action: call.PlainAction(0, runKeys),
		Subcommands: []*cli.Command{
			{Name: "list", Usage: "list the generations of the shared key", Description: keysHelp + `

Examples:

    hb keys list --json`, Action: call.PlainAction(0, runKeys)},
			{Name: "rotate", Usage: "replace the shared key", Action: call.PlainAction(0, runKeysRotate),
				Description: `Creates a new shared key, encrypts it for each member, and lists all
generations. A rotation interrupts nothing. For ten more seconds, members accept
datagrams that use the previous key. The existing secrets stay readable. A
member that is down or unreachable gets the new key when it returns.

Examples:

    hb keys rotate`},
		},
	}
}

const keysHelp = `All members share one encryption key, which is replaced from time to time. Each
version of the key is called a generation. This command lists the generations,
newest first:

    STATE     current; accepted (for another ten seconds); retired; or unread, if
              this node cannot read the newest key yet
    SINCE     when the key entered the replicated log; INDEX is that log entry
    MEMBERS   how many members have the newest key
    WHY       why the key was created`

func runKeys(c *call.Call) error {
	return withKeys(c, func(ctx context.Context, cl *client.Client) (*api.Keys, error) { return cl.Keys(ctx) })
}

func runKeysRotate(c *call.Call) error {
	return withKeys(c, func(ctx context.Context, cl *client.Client) (*api.Keys, error) {
		return cl.RotateKeys(ctx)
	})
}

// withKeys sends a request, and prints the resulting keys.
func withKeys(c *call.Call, ask func(context.Context, *client.Client) (*api.Keys, error)) error {
	ctx, cl, release, err := c.Connect()
	if err != nil {
		return err
	}
	defer release()
	k, err := ask(ctx, cl)
	if err != nil {
		return err
	}
	if err := printKeys(c, k); err != nil {
		return err
	}
	if len(k.Missing) > 0 && !c.Quiet {
		fmt.Fprintf(c.Stderr, "not yet encrypted to %s\n", render.Safe(hostlist.Some(k.Missing)))
	}
	return nil
}

func printKeys(c *call.Call, k *api.Keys) error {
	t := &render.Table{Header: []string{"GENERATION", "STATE", "SINCE", "INDEX", "MEMBERS", "WHY"}, Shrink: []string{"WHY"}, Drop: []string{"INDEX"}}
	var records []any
	for _, key := range k.Keys {
		since, members := "", ""
		if key.Since != nil {
			since = key.Since.Local().Format(time.DateTime)
			if c.Format == "plain" {
				since = key.Since.Format(time.RFC3339)
			}
		}
		if key.Members != nil {
			members = strconv.Itoa(*key.Members)
		}
		t.Rows = append(t.Rows, []string{strconv.FormatUint(uint64(key.Generation), 10), key.State, since, key.Index, members, key.Why})
		records = append(records, render.Record("hb.key/1", key))
	}
	return c.Print(k, records, t)
}
