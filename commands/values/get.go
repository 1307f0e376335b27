package values

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// GetCommand returns the command hb get.
func GetCommand() *cli.Command {
	return &cli.Command{
		Name:      "get",
		Usage:     "print shared values",
		ArgsUsage: "[KEY...]",
		Description: `Prints the value of KEY exactly as it was set. On a terminal or with --watch, hb
adds a final line break if the value has none. If you give several keys, hb
prints a table. Without a key, hb lists all values.

If a key is not set, hb exits 66. If the key names a secret, hb exits 77,
because only tasks can read secrets.

hb asks a majority of the voters, so it sees every hb set and hb unset that has
succeeded before, on any machine. If no majority answers, hb exits 106.

With --stale, hb prints the value that this node knows, which may be some
milliseconds old. If the node is cut off from the cluster, the value may be much
older, and hb warns you on stderr. A worker knows no values, and neither does a
member that has not yet received the cluster's log. There hb asks a majority
even with --stale.

WATCHING A VALUE

With --watch, hb prints the value that this node knows, and prints it again each
time it is set. If the value changes several times in quick succession, hb may
print only the newest. It never prints an older value after a newer one. So if a
restore from a backup brings an older value back, hb only warns on stderr, and
waits for the next change.

With --exec COMMAND, hb does not print the value. Instead it runs COMMAND in a
shell, once at the start and again at each change. COMMAND gets the value on
stdin and the key in HB_KEY. If COMMAND fails, hb runs it again until it
succeeds or there is a newer value. For example, run this line as a service to
keep a file up to date:

    hb get --watch app/motd --exec 'cat >/etc/motd'

Examples:

    hb get app/version`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "stale", Usage: "print what this node knows, without asking a majority"},
			&cli.BoolFlag{Name: "agreed", Usage: "ask a majority, which is the default"},
			&cli.BoolFlag{Name: "watch", Aliases: []string{"w"}, Usage: "print the value again at each change"},
			&cli.StringFlag{Name: "exec", Usage: "with --watch: run `COMMAND` for each value instead of printing it"},
		}, call.StreamFlags()...),
		Action: call.PlainAction(-1, runGet),
	}
}

// staleAge is the age from which hb warns that values may be stale.
const staleAge = 3 * time.Second

func runGet(c *call.Call) error {
	switch {
	case c.Bool("stale") && c.Bool("agreed"):
		return call.Usagef("--stale and --agreed contradict each other")
	case c.Bool("watch") && c.Bool("agreed"):
		return call.Usagef("--watch prints what this node hears, so it cannot ask a majority each time: leave out --agreed")
	case c.Bool("watch") && len(c.Words) == 0:
		return call.Usagef("--watch needs a key")
	case c.Bool("watch"):
		return watchValues(c)
	case c.IsSet("exec"):
		return call.Usagef("--exec is for --watch")
	}
	return c.WithNode(func(ctx context.Context, cl *client.Client) error {
		values, err := readValues(ctx, c, cl)
		if err != nil {
			return err
		}
		for _, key := range c.Words {
			switch i := slices.IndexFunc(values.Values, func(v api.Value) bool { return v.Key == key }); {
			case i < 0:
				return core.Faultf(core.CodeUnheard, "%s is not set", key).WithHint("%s", unsetHint(key))
			case values.Values[i].Secret:
				return secretValue(key)
			}
		}
		age := time.Duration(values.Age * float64(time.Second))
		if c.Bool("stale") && age > staleAge {
			c.Console().Notef("hb: this may be out of date: the node last heard of a leader %v ago", core.FormatDuration(age.Round(time.Second)))
		}
		return printValues(c, values)
	})
}

// readValues returns the values of the call's keys. Without --stale, a majority has confirmed them.
func readValues(ctx context.Context, c *call.Call, cl *client.Client) (*api.Values, error) {
	if c.Bool("stale") {
		return cl.Values(ctx, c.Words, false)
	}
	values, err := cl.Values(ctx, c.Words, true)
	fault, ok := errors.AsType[*core.Fault](err)
	// A short --timeout ends the wait before the node says that it has no majority.
	if !ok || fault.Code != core.CodeNoQuorum && fault.Code != core.CodeTimeout {
		return values, err
	}
	hinted := *fault
	hinted.Hint = strings.TrimSuffix("to see what this member knows, add --stale; "+fault.Hint, "; ")
	return nil, &hinted
}

// unsetHint returns the hint for a key that is not set. Users of kubectl expect hb get to list other things.
func unsetHint(key string) string {
	switch key {
	case "node", "nodes", "members":
		return "hb get reads shared values; hb members lists the machines"
	case "pods", "jobs", "tasks":
		return "hb get reads shared values; hb tasks lists the tasks"
	case "cronjobs", "schedules":
		return "hb get reads shared values; hb schedule lists the schedules"
	}
	return "run hb get to list all keys"
}

func printValues(c *call.Call, values *api.Values) error {
	if len(c.Words) == 1 && c.Format == "table" {
		return printValue(c, &values.Values[0])
	}
	size := func(v *api.Value) string {
		if v.Secret {
			return "-"
		}
		return fmt.Sprint(len(v.Bytes()))
	}
	records := make([]any, len(values.Values))
	table := &render.Table{Header: []string{"KEY", "VALUE", "BYTES", "INDEX", "SET", "BY"}}
	for i := range values.Values {
		v := &values.Values[i]
		records[i] = v
		table.Rows = append(table.Rows, []string{v.Key, preview(v), size(v), v.Index, c.FormatTime(&v.Set), render.Text(v.By)})
	}
	return c.Print(values, records, table)
}

// preview returns the beginning of a value, on one line.
func preview(v *api.Value) string {
	if v.Secret {
		return "(secret)"
	}
	const most = 60
	text := strings.TrimSpace(string(v.Bytes()))
	first, _, more := strings.Cut(text, "\n")
	if more || len([]rune(first)) > most {
		first = string([]rune(first)[:min(len([]rune(first)), most)]) + "..."
	}
	return first
}

// printValue prints a value unchanged.
func printValue(c *call.Call, v *api.Value) error {
	b := v.Bytes()
	if (c.Width() > 0 || c.Bool("watch")) && !strings.HasSuffix(string(b), "\n") {
		b = append(b, '\n')
	}
	_, err := c.Console().Verbatim().Write(b)
	return err
}

func secretValue(key string) error {
	return core.Faultf(core.CodeDenied, "%s is a secret: hb gives it only to tasks that ask for it", key).
		WithHint("to give it to a task: secrets = [%q] in the task's section of hb.toml; if you have lost it, set another: hb set --secret", key)
}

// watchValues prints each value when it is set, or runs a command for it.
func watchValues(c *call.Call) error {
	s, err := c.NewStream()
	if err != nil {
		return err
	}
	seen := map[string]string{} // the index of each key; empty while it is not set
	return c.RunStream(s, func(ctx context.Context) error {
		return s.Client.WatchValues(ctx, c.Words, func(values *api.Values) error {
			for _, key := range values.Reverted {
				fmt.Fprintf(c.Stderr, "hb: %s is back at an older value, because the cluster was restored; waiting until it is set again\n", render.Safe(key))
			}
			for _, key := range c.Words {
				if index, known := seen[key]; (!known || index != "") && !slices.ContainsFunc(values.Values, func(v api.Value) bool { return v.Key == key }) {
					seen[key] = ""
					c.Console().Notef("hb: %s is not set; waiting until it is", render.Safe(key))
				}
			}
			for i := range values.Values {
				v := &values.Values[i]
				if seen[v.Key] == v.Index {
					continue
				}
				seen[v.Key] = v.Index
				if err := takeValue(ctx, c, s.Client, v); err != nil {
					return err
				}
				if err := s.Count(); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

func takeValue(ctx context.Context, c *call.Call, cl *client.Client, v *api.Value) error {
	switch command := c.String("exec"); {
	case v.Secret:
		return secretValue(v.Key)
	case command != "":
		outdated := func() bool { return hasNewer(ctx, cl, v) }
		return c.ExecUntilDone(ctx, command, v.Key, string(v.Bytes()), []string{"HB_KEY=" + v.Key, "HB_INDEX=" + v.Index}, outdated)
	case c.IsJSON():
		return render.JSON(c.Stdout, v)
	case len(c.Words) == 1 && c.Format == "table":
		return printValue(c, v)
	}
	return (&render.Table{Rows: [][]string{{v.Key, preview(v), fmt.Sprint(len(v.Bytes())), v.Index}}}).Plain(c.Stdout)
}

// hasNewer reports whether the node has a later value for v's key, which the watch is
// about to deliver.
func hasNewer(ctx context.Context, cl *client.Client, v *api.Value) bool {
	ctx, cancel := context.WithTimeout(ctx, call.RequestTimeout)
	defer cancel()
	now, err := cl.Values(ctx, []string{v.Key}, false)
	if err != nil || len(now.Values) != 1 {
		return false
	}
	index := now.Values[0].Index // decimal, without leading zeros
	return len(index) > len(v.Index) || len(index) == len(v.Index) && index > v.Index
}
