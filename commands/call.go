package commands

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"hb/commands/cmdline"
	"hb/commands/console"
	"hb/commands/render"
	"hb/commands/sshrelay"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/config"
	"hb/core/config/paths"
)

// answerTime is how long a client waits for what is answered at once.
const answerTime = 10 * time.Second

// noticeDelay is how long a command waits before it says what it waits for.
const noticeDelay = time.Second

// call is one run of one command.
type call struct {
	*cli.Context
	// words are the arguments; behind those behind "--", dashed whether there
	// was one.
	words, behind []string
	dashed        bool
	// form is table, plain, json or jsonl.
	form  string
	quiet bool
	// stdout fails with a fault; stderr is for people.
	stdout, stderr io.Writer
}

// action makes the library's form of a command's function. It takes at most
// max arguments in front of "--", or any number when max is negative.
func action(max int, run func(*call) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		k := &call{Context: c, quiet: c.Bool("quiet"), stderr: c.App.ErrWriter}
		k.words = c.Args().Slice()
		if i := slices.Index(k.words, "--"); i >= 0 {
			k.words, k.behind, k.dashed = k.words[:i], k.words[i+1:], true
		}
		k.stdout = console.Output(c.App.Writer)
		if k.quiet {
			k.stdout = io.Discard
		}
		if err := k.chooseForm(); err != nil {
			return err
		}
		if _, err := k.via(); err != nil {
			return err
		}
		if max >= 0 && len(k.words) > max {
			fault := usage("%s takes no further argument: %q", k.name(), k.words[max])
			if hint := lockVerbs[first(k.words)]; hint != "" && k.name() == "hb lock" {
				return fault.WithHint("%s", hint)
			}
			if cmdline.TakesCommand(c.Command) {
				return fault.WithHint("put the command after --: %s", k.withDashes())
			}
			return fault.WithHint("%s -h shows its usage", k.name())
		}
		return run(k)
	}
}

// plainWords takes arguments behind "--" as ordinary ones, for commands that
// have no child to give them to.
func plainWords(max int, run func(*call) error) cli.ActionFunc {
	return action(-1, func(c *call) error {
		c.words, c.behind = append(c.words, c.behind...), nil
		if max >= 0 && len(c.words) > max {
			return usage("%s takes no further argument: %q", c.name(), c.words[max]).WithHint("%s -h shows its usage", c.name())
		}
		return run(c)
	})
}

// name is the command as it was called.
func (c *call) name() string { return c.Command.HelpName }

func (c *call) chooseForm() error {
	c.form = "table"
	if o := c.String("output"); o != "" {
		if !slices.Contains([]string{"table", "plain", "json", "jsonl"}, o) {
			return usage("-o %s: must be table, plain, json or jsonl", o)
		}
		c.form = o
	}
	if c.Bool("json") {
		if c.IsSet("output") && c.form != "json" && !c.quiet {
			fmt.Fprintf(c.stderr, "hb: --json and -o %s are both given: --json counts\n", c.form)
		}
		c.form = "json"
	}
	return nil
}

// isJSON says whether the output is for programs that read JSON.
func (c *call) isJSON() bool { return c.form == "json" || c.form == "jsonl" }

// console returns the streams of the call, for the subpackages that print.
func (c *call) console() *console.Console {
	file, _ := c.App.Writer.(*os.File)
	return &console.Console{
		Stdin: c.App.Reader, Stdout: c.stdout, Stderr: c.stderr, File: file,
		Form: c.form, Quiet: c.quiet, NoColor: c.Bool("no-color"),
	}
}

func (c *call) width() int  { return c.console().Width() }
func (c *call) color() bool { return c.console().Color() }

// print prints doc as JSON, its records as lines of JSON, or its table.
func (c *call) print(doc any, records []any, t *render.Table) error {
	return c.console().Print(doc, records, t)
}

// answerContext ends when a node should have answered long ago.
func (c *call) answerContext() (context.Context, context.CancelFunc, error) {
	return c.answerWithin(answerTime)
}

// answerWithin is the same for another time than the usual, unless the user says one.
func (c *call) answerWithin(limit time.Duration) (context.Context, context.CancelFunc, error) {
	limit, err := c.answerLimit(limit)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := c.limited(limit)
	return ctx, cancel, nil
}

// answerLimit is how long a node may take to answer, usually so long.
func (c *call) answerLimit(usual time.Duration) (time.Duration, error) {
	if c.IsSet("timeout") {
		return c.Duration("timeout"), nil
	}
	env := os.Getenv("HB_TIMEOUT")
	if env == "" {
		return usual, nil
	}
	d, err := core.ParseDuration(env)
	if err != nil || d < 0 {
		return 0, usage("HB_TIMEOUT=%s: must be a duration, like 10s", env)
	}
	return d, nil
}

// waitContext ends only when --timeout says so.
func (c *call) waitContext() (context.Context, context.CancelFunc) { return c.limited(0) }

func (c *call) limited(limit time.Duration) (context.Context, context.CancelFunc) {
	if c.IsSet("timeout") {
		limit = c.Duration("timeout")
	}
	if limit == 0 {
		return context.WithCancel(c.Context.Context)
	}
	return context.WithTimeout(c.Context.Context, limit)
}

// client is the way to the node.
func (c *call) client() (*client.Client, error) {
	host, err := c.via()
	if err != nil {
		return nil, err
	}
	if host != "" {
		limit, err := c.answerLimit(answerTime)
		if err != nil {
			return nil, err
		}
		tunnel := sshrelay.Open(host, c.String("socket"), cmp.Or(limit, answerTime))
		cl := client.New()
		cl.Dial, cl.Gone, cl.AwaitLeader = tunnel.Dial, c.sayGone, c.awaitsLeader()
		return cl, nil
	}
	sockets, err := c.sockets()
	if err != nil {
		return nil, err
	}
	cl := client.New(sockets...)
	cl.Starting = c.starting
	cl.Gone, cl.AwaitLeader = c.sayGone, c.awaitsLeader()
	return cl, nil
}

// awaitsLeader reports whether a change waits for a leader for as long as the user's timeout allows.
// The holder of a lock has its own timers, and must learn at once that there is no leader.
func (c *call) awaitsLeader() bool {
	holds := c.name() == "hb lock" && !c.IsSet("move") || c.name() == "hb leader run"
	return !holds && (c.IsSet("timeout") || os.Getenv("HB_TIMEOUT") != "")
}

// sayGone tells who waits that the node is away.
func (c *call) sayGone(err error) {
	if !c.quiet {
		fmt.Fprintf(c.stderr, "hb: waiting for the node: %s\n", render.Safe(err.Error()))
	}
}

// asking is what a command needs that asks the node once: the way to it, for as
// long as an answer may take. Done releases it.
func (c *call) asking() (ctx context.Context, cl *client.Client, done context.CancelFunc, err error) {
	return c.askingWithin(answerTime)
}

func (c *call) askingWithin(limit time.Duration) (ctx context.Context, cl *client.Client, done context.CancelFunc, err error) {
	if cl, err = c.client(); err != nil {
		return nil, nil, nil, err
	}
	ctx, done, err = c.answerWithin(limit)
	return ctx, cl, done, err
}

// asked asks the node once, for as long as an answer may take.
func asked[T any](c *call, ask func(context.Context) (T, error)) (T, error) {
	ctx, done, err := c.answerContext()
	if err != nil {
		var none T
		return none, err
	}
	defer done()
	return ask(ctx)
}

// withNode asks the node once for what has no answer to print.
func (c *call) withNode(ask func(context.Context, *client.Client) error) error {
	ctx, cl, done, err := c.asking()
	if err != nil {
		return err
	}
	defer done()
	return ask(ctx, cl)
}

// printMade prints the task that was made: what submit, retry and a schedule's
// run have in common.
func (c *call) printMade(made *api.Submitted) error {
	if made.AtRisk != "" {
		c.warn("the task's files have too few copies: "+made.AtRisk, "hb makes more when members are up and have room; until then the loss of a disk can fail the task")
	}
	if c.isJSON() {
		return render.JSON(c.stdout, made)
	}
	_, err := fmt.Fprintln(c.stdout, made.Task)
	return err
}

// sockets lists where a node may be. A socket that somebody named is the only
// one: to ask another node than was meant is worse than to ask none.
func (c *call) sockets() ([]string, error) {
	for _, named := range []string{c.String("socket"), os.Getenv("HB_SOCKET")} {
		if named != "" {
			return []string{named}, nil
		}
	}
	path, explicit := c.configPath()
	if explicit {
		_, findings := config.Load(path)
		if findings = slices.DeleteFunc(findings, func(f config.Finding) bool { return f.Private }); len(findings) > 0 {
			return nil, core.Faultf(core.CodeConfig, "%v", findings[0]).WithHint("hb config check lists all errors in the file")
		}
	}
	sockets, _ := paths.Sockets(path) // a faulty default file must not lock the user out
	return sockets, nil
}

// configPath is the configuration to read, and whether somebody named it;
// empty when the default one does not exist.
func (c *call) configPath() (path string, explicit bool) {
	for _, named := range []string{c.String("config"), os.Getenv("HB_CONFIG")} {
		if named != "" {
			return named, true
		}
	}
	path = config.DefaultPath(os.Getuid(), os.Getenv)
	if !config.Exists(path) {
		return "", false
	}
	return path, false
}

// isTerminal says whether a person sits at both ends.
func (c *call) isTerminal() bool {
	in, is := c.App.Reader.(*os.File)
	return is && term.IsTerminal(int(in.Fd())) && c.width() > 0
}

func orEmpty(s *string) string { return render.Text(s) }
