package values

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/consensus/ledger/valuetable"
	"hb/core/text/shellwords"
)

// SetCommand returns the command hb set.
func SetCommand() *cli.Command {
	return &cli.Command{
		Name:      "set",
		Usage:     "share a small value with all members",
		ArgsUsage: "KEY VALUE|-|@FILE",
		Description: `Sets KEY to VALUE for the whole cluster. Use it for a setting, or for the
version of a program to run. To read the value from a file, give @FILE. To read
it from stdin, give "-". A value can have up to 64 KiB, and all values together
up to 16 MiB. Any user with access to a node can read the value. Print the value
with hb get, and delete it with hb unset.

    hb schedule add deploy --event set:app/version --all -- /usr/local/bin/deploy
    hb set app/version 1.4.2

Use --secret to store a password or a private key. No command shows a secret,
not even to administrators. To give a secret to a named task, list its KEY under
"secrets" in the task's definition (see hb.toml(5)). The task finds the secret
in the file $CREDENTIALS_DIRECTORY/KEY.

You must pass the secret to hb set on stdin or in a file, because other users
can see the arguments of a command:

    hb set --secret db-password @password

If you pipe a new secret into hb and nothing arrives, hb keeps the old secret
and exits 65. An empty pipe usually means that the command before it has failed.

hb stores secrets encrypted. The encryption key is in each member's data
directory (see hb-keys(1)). So whoever has that directory can read the secrets.
A snapshot does not contain the encryption key. If you restore a snapshot on a
machine that never was a member, you must set the secrets again.

Two flags keep you from overwriting somebody else's change. --if-absent sets KEY
only if it has no value yet. --if-index N sets KEY only if its index is still N.
The index is a number that changes whenever the value is set; "hb get --json"
shows it. If the condition is not met, hb keeps the present value and exits 1.`,
		Flags: []cli.Flag{
			ifIndexFlag(),
			&cli.BoolFlag{Name: "if-absent", Usage: "set it only if KEY is not set"},
			&cli.BoolFlag{Name: "secret", Usage: "store the value as a secret, which only named tasks can get; VALUE must be - or @FILE"},
		},
		Action: call.PlainAction(2, runSet),
	}
}

func ifIndexFlag() cli.Flag {
	return &cli.StringFlag{Name: "if-index", Usage: "change the value only if it still has the index `N`, which hb get --json shows"}
}

func runSet(c *call.Call) error {
	if len(c.Words) < 2 {
		return call.Usagef("hb set takes a key and a value").WithHint("hb set KEY VALUE, or hb get KEY")
	}
	if c.Bool("if-absent") && c.IsSet("if-index") {
		return call.Usagef("--if-absent and --if-index exclude each other")
	}
	secret := c.Bool("secret")
	if from := c.Words[1]; secret && from != "-" && !strings.HasPrefix(from, "@") {
		return call.Usagef("a secret must come from the standard input or a file, because other users and the shell's history can see the words of a command").
			WithHint("hb set --secret %s -", shellwords.Quote(c.Words[0]))
	}
	value, err := readValue(c, c.Words[1])
	if err != nil {
		return err
	}
	if len(value) > valuetable.MaxValueBytes {
		return core.Faultf(core.CodeBadInput, "%s: more than %d bytes, the most that a value can have", c.Words[0], valuetable.MaxValueBytes)
	}
	want := api.NewValue{Key: c.Words[0], Value: string(value), IfIndex: c.String("if-index"), IfAbsent: c.Bool("if-absent"), Secret: secret}
	// Text of many characters that JSON escapes would be too long for a request.
	if quoted, err := json.Marshal(want.Value); err != nil || !utf8.Valid(value) || len(quoted) > 2*len(value)+2 {
		want.Value, want.Base64 = "", base64.StdEncoding.EncodeToString(value)
	}
	if len(value) == 0 && c.Words[1] == "-" && call.IsPipe(c.App.Reader) {
		return setFromEmptyPipe(c, want)
	}
	return changeValue(c, want, false)
}

// setFromEmptyPipe sets an empty value, which usually comes from a failed command. It refuses to
// replace a secret, because the old one cannot be read back.
func setFromEmptyPipe(c *call.Call, want api.NewValue) error {
	hint := "if the value is meant to be empty, use </dev/null"
	guarded := want.Secret && !want.IfAbsent && want.IfIndex == ""
	want.IfAbsent = want.IfAbsent || guarded
	err := changeValue(c, want, false)
	if fault, ok := errors.AsType[*core.Fault](err); ok && guarded && fault.Code == core.CodeNo {
		return core.Faultf(core.CodeBadInput, "nothing came through the pipe, so %s stays as it is", want.Key).WithHint("%s", hint)
	}
	if err == nil {
		c.Warn("nothing came through the pipe: "+want.Key+" is now empty", hint)
	}
	return err
}

// readValue reads a value from the source that an argument names.
func readValue(c *call.Call, word string) ([]byte, error) {
	var from io.Reader
	file, is := strings.CutPrefix(word, "@")
	switch {
	case word == "-":
		from = c.App.Reader
	case is:
		f, err := os.Open(file)
		if err != nil {
			return nil, core.Faultf(core.CodeBadInput, "%v", err).WithHint("if the value itself begins with @, give it on the standard input: printf %%s %s | hb set KEY -", shellwords.Quote(word))
		}
		defer f.Close()
		from = f
	default:
		return []byte(word), nil
	}
	b, err := io.ReadAll(io.LimitReader(from, valuetable.MaxValueBytes+1))
	if err != nil {
		return nil, core.Faultf(core.CodeIO, "%v", err)
	}
	return b, nil
}

// changeValue sets or unsets a value. With --json it prints the result.
func changeValue(c *call.Call, want api.NewValue, unset bool) error {
	return c.WithNode(func(ctx context.Context, cl *client.Client) error {
		values, err := cl.SetValue(ctx, want, unset)
		if err != nil || !c.IsJSON() {
			return err
		}
		return printValues(c, values)
	})
}
