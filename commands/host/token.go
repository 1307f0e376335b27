package host

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/consensus/ledger/authority"
	"hb/core/enroll"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
	"hb/core/trust/pki"
)

// TokenCommand returns the command hb token.
func TokenCommand() *cli.Command {
	return &cli.Command{
		Name:  "token",
		Usage: "create, list and revoke the tokens by which machines join",
		Description: tokenHelp + `

hb token is the same as hb token list.

Examples:

    hb token`,
		Action: call.PlainAction(0, runTokenList),
		Subcommands: []*cli.Command{
			{Name: "create", Usage: "create a join token", Action: call.PlainAction(0, runTokenCreate),
				Description: `Prints a new join token on stdout, and nothing else. Give it to hb join on other
machines. Anyone who has it can join: protect it like a password. The cluster
stores no copy, so it cannot show the token again.

TEMPORARY MACHINES

--forget-after is for machines that come and go, like those that a cloud starts
and stops with the load. If a machine has joined with such a token and stays
down for DURATION, the cluster removes it automatically. Unlike hb forget, this
automatic removal does not revoke the token, so other machines can still join
with it. Choose a DURATION that is longer than a reboot takes.

The cluster does not remove a machine while it is a voter. It first moves the
vote to another member. If no member can take the vote, the machine stays in the
cluster. If you have promoted a machine (hb voters promote), --forget-after does
not remove it, however long it is down.

A temporary machine saves its token on disk. If the machine comes back after it
was removed, it uses the token to join again by itself, as a new machine. This
works for as long as the token is valid.

WORKERS

With --worker, machines join as workers of POOL, and not as members. Root on a
member controls the whole cluster, whereas a worker only runs tasks. A worker
has no log, no vote and no open port. It only needs to reach the TCP port of one
member (hb-workers(7)).

A worker gets the tasks that are submitted with --pool POOL. If its token has
--any-task, it also gets tasks without --pool. But a worker is trusted less than
a member, so --any-task does not give it tasks with --on, --all, --user or
--all-env. Nor does --any-task give it hooks, tasks that an event has triggered,
or hb copy. Whatever its token says, a worker runs only what its own hb.toml
allows.

Only a few hb commands work on a worker, and they apply only to the worker
itself: status, check, doctor, members, wait ready, tag, drain, resume and
leave. If the token has --values PREFIX, hb get also works, for the keys that
begin with PREFIX. The worker's tasks are limited to the same hb commands.

To change a worker's rights, create a new token for the same pool, and run hb
join with it on the worker.

Examples:

    hb token create --ttl 1h --uses 3 >token
    hb token create --ttl 365d --forget-after 24h >token
    hb token create --worker spot --secret db-password --values app/ >token`,
				Flags: []cli.Flag{
					&cli.DurationFlag{Name: "ttl", Value: enroll.FirstToken, Usage: "the token expires after `DURATION` (default: 1d)"},
					&cli.DurationFlag{Name: "forget-after", Usage: "remove a machine that joined with this token once it has been down for `DURATION` (default: never)"},
					&cli.UintFlag{Name: "uses", Usage: "at most `N` machines can join with it (default: any number)"},
					&cli.StringFlag{Name: "worker", Usage: "machines join as workers of `POOL`, not as members"},
					&cli.BoolFlag{Name: "any-task", Usage: "these workers also get tasks without --pool"},
					&cli.DurationFlag{Name: "down-after", Usage: "wait `DURATION` for a silent worker before running its tasks elsewhere (default: 10s)"},
					&cli.StringSliceFlag{Name: "secret", KeepSpace: true, Usage: "the tasks of these workers may get the secret `KEY`; may be repeated"},
					&cli.StringSliceFlag{Name: "values", KeepSpace: true, Usage: "these workers may read the values whose keys begin with `PREFIX`; may be repeated"},
				}},
			{Name: "list", Usage: "list the join tokens", Action: call.PlainAction(0, runTokenList), Description: tokenHelp + `

Examples:

    hb token list -o plain`},
			{Name: "revoke", Usage: "revoke a join token before it expires", ArgsUsage: "ID|TOKEN", Action: call.PlainAction(1, runTokenRevoke),
				Description: `Revokes a token, so that no more machines can join with it. Name the token by
its ID, or give the token itself. Machines that have already joined stay in the
cluster; hb forget removes them.

If a machine has joined with the token but has not started its node yet,
revoking the token does not keep that machine out. hb lists such machines on
stderr, so that you can remove them with hb forget.

Examples:

    hb token revoke "$(cat token)"`},
		},
	}
}

const tokenHelp = `Lists the join tokens:

    EXPIRES   when machines can no longer join with it
    USED      how many machines have joined with it, and how many are allowed to
    STATE     good, expired, revoked or "used up"
    FORGETS   how long a machine that joined with it can be down before the
              cluster removes it (only shown if a token has --forget-after)
    WORKER    the pool and the rights of a token for workers (only shown if
              there is such a token)

The cluster stores only hashes of the tokens, so it cannot show them again.`

func runTokenCreate(c *call.Call) error {
	uses, ttl := c.Uint("uses"), c.Duration("ttl").Truncate(time.Second)
	switch {
	case c.IsSet("uses") && uses == 0:
		return call.Usagef("--uses 0: no machine could join with such a token").WithHint("without --uses any number of machines can join")
	case uses > math.MaxUint32:
		return call.Usagef("--uses %d: must be at most %d", uses, uint32(math.MaxUint32)).WithHint("without --uses any number of machines can join")
	case ttl <= 0 || ttl > authority.MaxTokenLife:
		return call.Usagef("--ttl must be from 1s to %dd", authority.MaxTokenLife/(24*time.Hour))
	}
	rights, err := workerRights(c)
	if err != nil {
		return err
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	now := time.Now()
	token, err := pki.MintToken(rand.Reader, pki.Fingerprint{}, now)
	if err != nil {
		return err
	}
	all, err := cl.AddToken(ctx, api.NewToken{
		ID: token.ID(), Hash: hex.EncodeToString(token.Hash()), TTL: ttl.Seconds(), Uses: uint32(uses),
		ForgetAfter: c.Duration("forget-after").Seconds(), Worker: rights,
	})
	if err != nil {
		return err
	}
	for _, t := range all.Tokens {
		if t.ID != token.ID() {
			continue
		}
		if token.Worker = t.Worker != nil; rights != nil && !token.Worker { // its secret is never shown
			return core.Faultf(core.CodeConfig, "the node runs an hb without workers").WithHint("restart it")
		}
		token.CA, token.Expiry = pki.FingerprintOf(all.Authority), t.Expires
		if c.IsJSON() {
			return render.JSON(c.Stdout, createdToken{"hb.new-token/1", token.Reveal(), t.ID, t.Expires, t.Uses})
		}
		_, err := fmt.Fprintln(c.Stdout, token.Reveal())
		return err
	}
	return core.Faultf(core.CodeInternal, "the cluster took the token %s, and does not list it", token.ID())
}

// createdToken is a new token, including its secret.
type createdToken struct {
	Schema  string    `json:"schema"`
	Token   string    `json:"token"`
	ID      string    `json:"id"`
	Expires time.Time `json:"expires"`
	Uses    *uint32   `json:"uses"`
}

func runTokenList(c *call.Call) error {
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	all, err := cl.Tokens(ctx)
	if err != nil {
		return err
	}
	return printTokens(c, all)
}

func printTokens(c *call.Call, all *api.Tokens) error {
	t := &render.Table{Header: []string{"ID", "EXPIRES", "USED", "STATE"}}
	forgets := slices.ContainsFunc(all.Tokens, func(t api.Token) bool { return t.ForgetAfter != nil })
	if forgets {
		t.Header = append(t.Header, "FORGETS")
	}
	pools := slices.ContainsFunc(all.Tokens, func(t api.Token) bool { return t.Worker != nil })
	if pools {
		t.Header = append(t.Header, "WORKER")
	}
	var records []any
	for _, token := range all.Tokens {
		expires := token.Expires.Local().Format(time.DateTime)
		if c.Format == "plain" {
			expires = token.Expires.Format(time.RFC3339)
		}
		used := strconv.Itoa(int(token.Used))
		if token.Uses != nil {
			used += "/" + strconv.Itoa(int(*token.Uses))
		}
		row := []string{token.ID, expires, used, token.State}
		if forgets {
			row = append(row, formatForgetAfter(token.ForgetAfter))
		}
		if pools {
			row = append(row, rightsText(token.Worker))
		}
		t.Rows = append(t.Rows, row)
		records = append(records, render.Record("hb.token/1", token))
	}
	return c.Print(all, records, t)
}

// formatForgetAfter formats the time after which a token's members are forgotten.
func formatForgetAfter(seconds *float64) string {
	if seconds == nil {
		return "never"
	}
	return "after " + core.FormatDuration(time.Duration(*seconds*float64(time.Second)))
}

func runTokenRevoke(c *call.Call) error {
	if len(c.Words) == 0 {
		return call.Usagef("hb token revoke needs a token's ID, or the token").WithHint("hb token list shows the tokens")
	}
	id := c.Words[0]
	if token, err := pki.ParseToken(id); err == nil {
		id = token.ID()
	} else if _, err := hex.DecodeString(id); err != nil {
		return call.Usagef("%.20q is neither a token nor the ID of one", id).WithHint("hb token list shows the tokens")
	}
	return c.WithNode(func(ctx context.Context, cl *client.Client) error {
		all, err := cl.RevokeToken(ctx, id)
		if err != nil {
			return err
		}
		for _, t := range all.Tokens {
			if strings.EqualFold(t.ID, id) {
				WarnPending(c, t)
			}
		}
		return nil
	})
}

// WarnPending names the machines that can become members although their token is revoked.
func WarnPending(c *call.Call, t api.Token) {
	if len(t.Pending) == 0 || c.Quiet {
		return
	}
	var names []string
	for _, m := range t.Pending {
		names = append(names, render.Text(m.Name))
	}
	fmt.Fprintf(c.Stderr, "hb: let in by token %s, but not started: %s\n", t.ID, render.Safe(hostlist.Some(names)))
	fmt.Fprintln(c.Stderr, "hint: such a machine can still become a member\nhint: hb members --status pending lists them all\nhint: hb forget NODE keeps one out")
}

// workerRights returns the rights that the flags give to workers, or nil for a token for members.
func workerRights(c *call.Call) (*api.WorkerRights, error) {
	if c.IsSet("worker") {
		return &api.WorkerRights{
			Pool: c.String("worker"), AnyTask: c.Bool("any-task"), Secrets: c.StringSlice("secret"), Values: c.StringSlice("values"),
			DownAfter: c.Duration("down-after").Seconds(),
		}, nil
	}
	if c.IsSet("down-after") {
		return nil, call.Usagef("--down-after needs --worker POOL")
	}
	for _, flag := range []string{"any-task", "secret", "values"} {
		if c.IsSet(flag) {
			return nil, call.Usagef("--%s needs --worker POOL: members have all rights", flag)
		}
	}
	return nil, nil
}

// rightsText returns the words after --worker that give these rights.
func rightsText(r *api.WorkerRights) string {
	if r == nil {
		return ""
	}
	words := []string{r.Pool}
	if r.AnyTask {
		words = append(words, "--any-task")
	}
	if r.DownAfter != 0 {
		words = append(words, "--down-after", core.FormatDuration(time.Duration(r.DownAfter*float64(time.Second))))
	}
	for _, key := range r.Secrets {
		words = append(words, "--secret", key)
	}
	for _, prefix := range r.Values {
		words = append(words, "--values", prefix)
	}
	return shellwords.Join(words...)
}
