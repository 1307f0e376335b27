package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/holdd"
)

// cancelTime is how long the wish to cancel may take to be heard.
const cancelTime = 10 * time.Second

// detached ends a wait because of a signal; the task goes on, unless an earlier ^C
// had it cancelled.
type detached struct {
	sig       os.Signal
	cancelled bool
}

// code is the exit code of a wait that ends so.
func (d detached) code() core.Code {
	if d.sig == syscall.SIGINT {
		return 130
	}
	return core.CodeTaskLost
}

// Error says so.
func (d detached) Error() string { return "detached by " + d.sig.String() }

// takenTime is how long after a ^C a task may still be taken, to be cancelled then.
const takenTime = 2 * time.Second

// runAndWait submits a task and lives as long as it does. The first ^C cancels the
// task; the next, any other signal, and a reader who goes away leave it alone.
func runAndWait(c *call, cl *client.Client, spec api.Spec, brought *cargo) error {
	limited, cancel := c.waitContext()
	defer cancel()
	ctx, detach := context.WithCancelCause(limited)
	defer detach(nil)
	console.SurviveSIGPIPE()
	wish := make(chan struct{})
	defer followSignals(ctx, wish, detach)()
	err := runUnlessInterrupted(ctx, c, cl, spec, brought, wish)
	select {
	case <-wish:
		if err == nil {
			return console.ErrInterrupted
		}
		return console.Interrupted{Err: err}
	default:
		return err
	}
}

// followSignals closes wish at the first ^C, and detaches at the next and at any other
// signal, until the function that it gives is called. A script's background jobs ignore
// SIGINT because of the key; where there is no terminal it is meant for the job.
func followSignals(ctx context.Context, wish chan<- struct{}, detach context.CancelCauseFunc) (end func()) {
	signals := make(chan os.Signal, 4)
	console.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	if !holdd.HasTerminal() {
		signal.Notify(signals, syscall.SIGINT)
	}
	go func() {
		for first := true; ; first = false {
			select {
			case sig := <-signals:
				if sig != syscall.SIGINT || !first {
					detach(detached{sig, !first})
					return
				}
				close(wish)
			case <-ctx.Done():
				return
			}
		}
	}()
	return func() { signal.Stop(signals) }
}

// runUnlessInterrupted submits a task and waits for its end; wish cancels it.
func runUnlessInterrupted(ctx context.Context, c *call, cl *client.Client, spec api.Spec, brought *cargo, wish <-chan struct{}) error {
	if c.Bool("drain") {
		return runRolling(ctx, c, cl, spec, wish)
	}
	submits, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go cancelOn(submits, wish, func() {
		select {
		case <-time.After(takenTime):
			stop(detached{sig: syscall.SIGINT})
		case <-submits.Done():
		}
	})
	taken := c.sayNoLeader(submits, cl)
	got, err := submitWhenTaken(submits, c, cl, spec)
	taken()
	if err != nil {
		return submitFault(submits, *spec.Task, err)
	}
	stop(nil)
	defer cancelMeanwhile(ctx, c, cl, got.Task, wish)()
	if brought.each != nil {
		err = awaitLines(ctx, c, cl, got.Task, brought.each)
	} else if spec.All || spec.Array > 0 {
		err = awaitElements(ctx, c, cl, got.Task)
	} else {
		err = awaitTask(ctx, c, cl, got.Task)
	}
	if errors.Is(err, console.ErrUnread) {
		return leaveUnread(ctx, c, cl, got.Task, wish)
	}
	return err
}

// cancelOn cancels when the user wishes it.
func cancelOn(ctx context.Context, wish <-chan struct{}, cancel func()) {
	select {
	case <-wish:
		cancel()
	case <-ctx.Done():
	}
}

// cancelMeanwhile carries the user's ^C to the cluster, until the function that it
// gives is called. That returns when all is said of it, unless the user wants to wait
// no more.
func cancelMeanwhile(ctx context.Context, c *call, cl *client.Client, id string, wish <-chan struct{}) (end func()) {
	runs, ended := context.WithCancel(ctx)
	said := make(chan struct{})
	go func() {
		defer close(said)
		cancelOn(runs, wish, func() { cancelFor(c, cl, id) })
	}()
	return func() {
		ended()
		select {
		case <-said:
		case <-ctx.Done():
		}
	}
}

// cancelFor cancels a task, and says so meanwhile: whoever reads that may be gone, or
// stopped.
func cancelFor(c *call, cl *client.Client, id string) {
	ctx, cancel := context.WithTimeout(context.Background(), cancelTime)
	defer cancel()
	answer := make(chan error, 1)
	go func() {
		_, err := cl.Cancel(ctx, id)
		answer <- err
	}()
	if !c.quiet {
		fmt.Fprintf(c.stderr, "hb: cancelling task %s; ^C again leaves it alone\n", id)
	}
	if err := <-answer; err != nil {
		console.Report(c.stderr, err, c.quiet)
	}
}

// besideTime is how much later than the end of its reader hb may hear of the ^C that has
// ended that, as in hb run -- make 2>&1 | tee log.
const besideTime = 200 * time.Millisecond

// leaveUnread leaves a task alone whose output nobody reads any more, unless it was a ^C
// that has ended the reader.
func leaveUnread(ctx context.Context, c *call, cl *client.Client, id string, wish <-chan struct{}) error {
	select {
	case <-wish:
		if _, err := cl.WaitTaken(ctx, id); err != nil {
			return waitFault(ctx, id, err)
		}
		return console.ErrUnread
	case <-time.After(besideTime):
	}
	asked, cancel := context.WithTimeout(ctx, cancelTime)
	defer cancel()
	if task, err := cl.Task(asked, id); err == nil && task.Ended == nil && !c.quiet {
		fmt.Fprintf(c.stderr, "hb: the program that read the output has ended, but task %s continues\nhint: hb task cancel %s\n", id, id)
	}
	return console.ErrUnread
}

// awaitTask prints what a task prints and gives its exit code as an error.
func awaitTask(ctx context.Context, c *call, cl *client.Client, id string) error {
	var task *api.Task
	var err error
	whole := true
	said := c.sayWhyQueued(ctx, cl, id)
	if c.quiet || c.isJSON() {
		task, err = cl.WaitTaken(ctx, id)
	} else {
		task, whole, err = (&outputReader{c: c, print: c.copyOutput, taken: true}).run(ctx, cl, id, true)
	}
	said()
	if err != nil {
		return waitFault(ctx, id, err)
	}
	if c.isJSON() {
		if err := render.JSON(c.stdout, task); err != nil {
			return err
		}
	}
	tellLeft(c, leftBy(task))
	return verdictOn(task, whole)
}

// leftBy is how many processes a task had left running that ended with it.
func leftBy(task *api.Task) int {
	if task == nil || task.Result == nil {
		return 0
	}
	return int(task.Result.EndedChildren)
}

// tellLeft tells a person that processes have ended which he may have meant to stay.
func tellLeft(c *call, n int) {
	if n > 0 && !c.quiet && !c.isJSON() {
		fmt.Fprintf(c.stderr, "hb: the command has ended; hb also ended %s that it had left running\nhint: for a task that hb.toml defines, keep_children = true leaves them running\n", processes(n))
	}
}

// submitFault is the end of a wait in which nobody has said yet that the task was
// taken.
func submitFault(ctx context.Context, id string, err error) error {
	var d detached
	switch {
	case errors.As(context.Cause(ctx), &d):
		return core.Faultf(d.code(), "stopped by a signal; task %s may or may not have been submitted", id).WithHint("hb task show %s", id)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return core.Faultf(core.CodeTaskLost, "the node did not answer in time; task %s may or may not have been submitted", id).WithHint("hb task show %s", id)
	}
	return waitFault(ctx, id, err)
}

// waitFault is the end of a wait that is not the task's: 125, whatever it was,
// so that it cannot be taken for the task's own.
func waitFault(ctx context.Context, id string, err error) error {
	var f *core.Fault
	var d detached
	switch {
	case errors.As(context.Cause(ctx), &d):
		goes := "continues"
		if d.cancelled {
			goes = "is being cancelled"
		}
		return core.Faultf(d.code(), "detached from task %s, which %s", id, goes).WithHint("hb task wait %s", id)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return core.Faultf(core.CodeTaskLost, "gave up waiting for task %s, which continues", id).WithHint("hb task wait %s", id)
	case !errors.As(err, &f):
		return err
	case f.Code == core.CodeUsage:
		return f
	}
	out := core.Faultf(core.CodeTaskLost, "%s", f.Message)
	out.Hint = f.Hint
	if f.Code == core.CodeTimeout || f.Code == core.CodeInternal {
		out.Hint = "hb task wait " + id
	}
	return out
}

// verdict gives a task's exit code, with words only where the task itself
// cannot have said why.
func verdict(t *api.Task) error {
	switch {
	case t.Exit == nil:
		why := "nobody knows how it ended"
		if t.Reason != nil {
			why = *t.Reason
		}
		return core.Faultf(core.CodeTaskLost, "task %s is %s: %s", t.ID, t.Status, why).WithHint("hb task show %s", t.ID)
	case t.Status == "timed-out":
		return core.Faultf(core.Code(*t.Exit), "task %s reached its time limit and was ended", t.ID)
	case t.Status == "cancelled":
		return core.Faultf(core.Code(*t.Exit), "task %s was cancelled%s", t.ID, whyCancelled(t))
	case t.Result != nil && t.Result.Error != nil:
		return core.Faultf(core.Code(*t.Exit), "task %s cannot run: %s", t.ID, *t.Result.Error).WithHint("%s", cmp.Or(forShell(t.Argv), forLocalFile(t.Argv)))
	case *t.Exit == 0:
		return nil
	}
	return exit(*t.Exit)
}

// forShell hints at a shell where a command is one word that only a shell takes apart, as
// ssh and cron have it, and at env where it begins with a variable; else it is empty.
func forShell(argv []string) string {
	if isLine(argv) {
		return "a line for a shell needs one: " + asCommand(argv)
	}
	if len(argv) > 1 {
		if argv[0] == "-c" { // as with flock(1)
			return "a line for a shell needs one: sh " + render.CommandLine(argv)
		}
		if name, _, assigns := strings.Cut(argv[0], "="); assigns && !strings.ContainsAny(name, "/ ") {
			return "a variable needs env: " + render.CommandLine(append([]string{"env"}, argv...))
		}
	}
	return ""
}

// isLine reports whether a command is one word that only a shell takes apart.
func isLine(argv []string) bool { return len(argv) == 1 && strings.ContainsAny(argv[0], " \t|&;<>") }

// asCommand is what to write behind -- for words that were meant as a command.
func asCommand(words []string) string {
	if isLine(words) {
		return "sh -c " + render.CommandLine(words)
	}
	return render.CommandLine(words)
}

// processes is a number of processes in words.
func processes(n int) string {
	if n == 1 {
		return "a process"
	}
	return fmt.Sprintf("%d processes", n)
}
