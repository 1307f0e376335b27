package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/host"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// ForgetCommand returns the command hb forget.
func ForgetCommand() *cli.Command {
	return &cli.Command{
		Name:      "forget",
		Usage:     "remove a dead member from the cluster for good",
		ArgsUsage: "NODE",
		Description: `Removes a member that will never come back. NODE is its name or its ID. The
member loses its vote, and its ID and certificate become invalid. Another
machine can then use the name. If the machine does come back, its node learns
that it was removed and stops. The machine can then join again as a new member.

You can also forget a pending machine: one that has joined, but has not started
its node yet. To list such machines, run hb members --status pending.

hb forget asks for confirmation on a terminal; elsewhere it needs --yes.

WHEN HB REFUSES

If several members have the same name, give the ID instead of the name. hb
refuses to remove a voter if too few other voters are alive to form a majority.

hb also refuses to remove a member that is alive. Type hb leave on that member
instead. With --force, hb forget removes even a living member, whose node then
stops. You also need --force for a member that is shutting down and still ending
its tasks.

TASKS

Tasks that were running on the member run again elsewhere, unless they have
--once. If a waiting task names this member with --on, the task fails. In a task
with --all, this member's part of the task fails.

The other members replace the copies of results that the member kept. If it had
the last copy of a result of a worker, or of a task with --replicate, hb forget
names the task. hb status reports the loss until the task expires or is deleted.
The search for such tasks takes at most two minutes, or half of --timeout.

If a new machine will take over the name, do not use hb forget. Instead, run hb
join --replace on the new machine. Tasks that are waiting for the old member
(--on NAME) then run on the new machine. That does not work for a task on
several machines (--all, or --on web1,web2): the old member's part of the task
still fails.

TOKENS AND KEYS

hb revokes the join token that the member used, because the token may still be
on the member's disk. Machines that have yet to join need another token (hb
token create). hb also lists the tokens that are still valid. Check that list,
because the removed member may have created some of them.

A machine may already be out of the cluster, through hb leave or --forget-after.
In that case hb forget does not revoke the machine's token, but prints the
command that does.

Wipe the member's disk, because it has a key that decrypts the cluster's
secrets. If someone may have read the disk, replace those secrets (hb help
keys). If the member was ever a voter, the disk also has the key of the
cluster's certificate authority. To replace that key, run hb recover
--new-authority.

Examples:

    hb forget --yes web3`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "force", Usage: "forget a member even if it is alive or still stopping"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not ask for confirmation"},
		},
		Action: call.PlainAction(1, runForget),
	}
}

// forgetTimeout is the default timeout once the node has answered. It leaves time to search for lost results.
const forgetTimeout = 4 * time.Minute

func runForget(c *call.Call) error {
	if len(c.Words) == 0 {
		return call.Usagef("hb forget needs a member's name or ID")
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	if err := c.Confirm(fmt.Sprintf("%s will be removed from the cluster for good.", c.MemberArg())); err != nil {
		return err
	}
	ctx, cancel, err := c.RequestContext()
	if err != nil {
		return err
	}
	defer cancel()
	hint, before := keyHint(ctx, cl, c.MemberArg()), tokensOf(ctx, cl)
	pool := poolOf(ctx, cl, c.MemberArg())
	if ctx.Err() == nil {
		limit, _ := c.Timeout(forgetTimeout) // RequestContext has checked it
		ctx, cancel = c.WithTimeout(limit)
		defer cancel()
	}
	departure, err := cl.ForgetWith(ctx, api.ForgetBody{Node: c.MemberArg(), Force: c.Bool("force")})
	listLost(c.Stderr, departure)
	warnOfResults(c, departure, "the results of %s are lost")
	if err == nil && !c.Quiet {
		if hint != "" {
			fmt.Fprintln(c.Stderr, hint)
		}
		after := tokensOf(ctx, cl)
		for _, t := range after {
			i := slices.IndexFunc(before, func(b api.Token) bool { return b.ID == t.ID })
			if i < 0 || before[i].State == "revoked" || t.State != "revoked" {
				continue
			}
			if before[i].State == "good" {
				fmt.Fprintf(c.Stderr, "the join token %s, with which it had joined, is revoked; other machines that are to join need a new one (hb token create)\n", t.ID)
			}
			host.WarnPending(c, t)
		}
		if hint == "" { // a worker creates no tokens, but may have joined with several of its pool
			after = slices.DeleteFunc(after, func(t api.Token) bool { return t.Worker == nil || t.Worker.Pool != pool })
		}
		warnValidTokens(c, after)
	}
	var fault *core.Fault
	if !errors.As(err, &fault) || fault.Code != core.CodeUnheard {
		return err
	}
	list, askErr := cl.Members(ctx)
	if askErr != nil || !slices.ContainsFunc(list.All(), func(m api.Member) bool { return m.Name == c.MemberArg() && m.Status == "left" }) {
		return err
	}
	if !c.Quiet {
		fmt.Fprintf(c.Stderr, "hb: %s had already left\n", render.Safe(c.MemberArg()))
	}
	if fault.Cause == core.CauseTokenValid {
		fmt.Fprintf(c.Stderr, "hb: %s\n%s\n", render.Safe(fault.Message), render.Hint(fault.Hint))
	}
	return nil
}

// poolOf returns the pool of the worker with this name or ID, or "".
func poolOf(ctx context.Context, cl *client.Client, who string) string {
	list, err := cl.Members(ctx)
	if err != nil {
		return ""
	}
	for _, m := range list.All() {
		if m.Name == who || m.ID == who {
			return m.Pool
		}
	}
	return ""
}

// warnValidTokens names the tokens with which a forgotten member might come back.
func warnValidTokens(c *call.Call, tokens []api.Token) {
	var lines []string
	for _, t := range tokens {
		if t.State == "good" {
			lines = append(lines, "hb token revoke "+t.ID)
		}
	}
	if len(lines) > 0 {
		fmt.Fprintf(c.Stderr, "hint: it may know the join tokens that are still valid\nhint: to revoke them: %s\n", strings.Join(lines, "; "))
	}
}

// tokensOf returns the cluster's join tokens, or nil if they cannot be read.
func tokensOf(ctx context.Context, cl *client.Client) []api.Token {
	all, err := cl.Tokens(ctx)
	if err != nil {
		return nil
	}
	return all.Tokens
}

// keyHint warns of keys that may remain on the disk of a removed member, or returns "". A member
// that lost its vote while dead still has the key.
func keyHint(ctx context.Context, cl *client.Client, who string) string {
	status, err := cl.Status(ctx)
	if err != nil || status.Certified == nil { // without credentials there is no authority
		return ""
	}
	list, err := cl.Members(ctx)
	if err != nil {
		return ""
	}
	i := slices.IndexFunc(list.Members, func(m api.Member) bool { return m.Name == who || m.ID == who })
	if i < 0 {
		return ""
	}
	name, role := render.Safe(list.Members[i].Name), list.Members[i].Role
	where := "if " + name + " ever was a voter, its disk"
	if role == "voter" || role == "leader" {
		where = name + " was a voter: its disk"
	}
	return "hint: " + where + " has the key that lets machines join the cluster: erase it"
}
