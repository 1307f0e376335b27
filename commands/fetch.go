package commands

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/console"
	"hb/commands/follow"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/client"
	"hb/core/items"
	"hb/netutil"
)

func fetchCommand() *cli.Command {
	return &cli.Command{
		Name:      "fetch",
		Usage:     "copy the files that a task has produced to this machine",
		ArgsUsage: "ID|SCHEDULE [PATH]",
		Description: `Copies the files that the last attempt of a task has left in its directory, or
only the file or directory PATH in it. Only tasks submitted with --send or
--fetch have such a directory (hb help run). Its files are kept as long as the
task's output. Given the name of a schedule, hb copies those of the schedule's
last task.

For a task with several elements (--all, --array), each element's files go into
a directory named after its member or number; ID.N selects element N. With
--each, {.}.mp3 as PATH gets the file of each line to the place that its name
says, as --fetch does.

An existing file is replaced only once the new one is complete; other files in a
directory stay.

Only the user who submitted the task (from any machine), the user that it runs
as, and administrators may fetch its files; others get exit code 77.

Examples:

    id=$(hb submit --send words.txt -- sort words.txt -o sorted.txt)
    hb tasks wait $id && hb fetch $id sorted.txt --to results`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "put the files into `DIR`, which is created if needed (default: the current directory); - prints a single file"},
		},
		Action: plainWords(2, runFetch),
	}
}

// fetchFlag is of commands that wait for the task that they submit.
func fetchFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "fetch", KeepSpace: true, Usage: "run it in a new directory, and copy `PATH[:TO]` from there when it ends; may be repeated"}
}

// place is where something arrives.
type place struct {
	dir  string // made if need be, as those in name are
	name string // in it; empty: it is the directory itself that arrives
	out  bool   // it is printed instead
}

// parent is the directory in which it arrives.
func (p place) parent() string { return filepath.Join(p.dir, filepath.Dir(p.name)) }

// placeFor is that of a path of a task's directory, in a directory here, by its last name.
func placeFor(path, dir string) place {
	name := filepath.Base(path)
	if name == "." || name == ".." || name == "/" {
		name = ""
	}
	return place{dir: dir, name: name, out: dir == "-"}
}

// parseFetch reads PATH[:TO]. TO is the name that it gets, or the directory that it gets
// into, if that is there or ends in a slash. Without TO it gets the name that it has there.
func parseFetch(word string, elements bool) (path string, to place, err error) {
	path, as, named := strings.Cut(word, ":")
	if path == "" || named && as == "" {
		return "", place{}, usage("--fetch %q: must be PATH or PATH:TO", word)
	}
	to, err = placeOf(path, as, elements)
	return path, to, err
}

// placeOf is where a path of a task's directory arrives as TO; empty: none was given.
func placeOf(path, as string, elements bool) (to place, err error) {
	if !filepath.IsLocal(path) {
		return place{}, usage("--fetch %s: must be a path inside the task's directory, like out/result", path)
	}
	if to = placeFor(path, "."); to.name != "" {
		to.name = filepath.Clean(path)
	}
	switch {
	case as == "":
	case as == "-" || elements || strings.HasSuffix(as, "/") || to.name == "":
		to = placeFor(path, as)
	default:
		to = place{dir: filepath.Dir(as), name: filepath.Base(as)}
		if to.name == "." || to.name == ".." {
			to = placeFor(path, as)
		}
	}
	return to, nil
}

func runFetch(c *call) error {
	id, err := taskWord(c)
	if err != nil {
		return err
	}
	if err := checkGiven(c, "to"); err != nil {
		return err
	}
	path, to := "", "."
	if len(c.words) > 1 {
		path = c.words[1]
	}
	if c.IsSet("to") {
		to = c.String("to")
	}
	cl, err := c.client()
	if err != nil {
		return err
	}
	return c.unlessEnded(func(ctx context.Context) error {
		task, err := cl.Task(ctx, id)
		if err != nil {
			if task, err = lastOf(ctx, cl, id, err); err != nil {
				return err
			}
		}
		if items.Marked(path) && task.Items != nil && len(task.Elements) > 0 {
			return fetchOfLines(ctx, c, cl, task, path, to)
		}
		return fetch(ctx, c, cl, time.Time{}, task, path, placeFor(path, to))
	})
}

// fetchAfter gets what --fetch names once a task has ended, however that was. The end of
// the task is that of hb, unless it is a good one and its files cannot be had.
func fetchAfter(c *call, cl *client.Client, id string, end error) error {
	if !c.IsSet("fetch") || c.IsSet("each") { // what lines leave is fetched as they end
		return end
	}
	failed := c.unlessEnded(func(ctx context.Context) error {
		ask, until := cl.Task, time.Now()
		if end == nil { // it has succeeded: its files are worth waiting for a leader, and their member
			ask, until = cl.TakenTask, until.Add(returnTime)
		}
		task, err := ask(ctx, id)
		switch {
		case err != nil && end != nil: // it was not taken, or the node is away: that is said
			return nil
		case err != nil || task.Ended == nil:
			return err
		}
		for _, word := range c.StringSlice("fetch") {
			path, to, e := parseFetch(word, len(task.Elements) > 0)
			if e == nil {
				e = fetch(ctx, c, cl, until, task, path, to)
			}
			err = errors.Join(err, e)
		}
		return err
	})
	switch {
	case failed == nil:
		return end
	case end == nil:
		return follow.OwnFailure(failed)
	}
	console.Report(c.stderr, failed, c.quiet)
	return end
}

// fetch gets a path of a task's directory, or of those of all its elements, and waits so long for
// members that are down.
func fetch(ctx context.Context, c *call, cl *client.Client, until time.Time, task *api.Task, path string, to place) error {
	shown := c.console().NewTransfer("fetched", 0)
	defer shown.End()
	if len(task.Elements) == 0 {
		return fetchUntil(ctx, c, cl, until, task.ID, path, to, shown)
	}
	if to.out {
		return usage("task %s has %d elements: only a file of one can be printed", task.ID, len(task.Elements)).WithHint("hb fetch %s.1 %s --to -", task.ID, path)
	}
	all := newElements(c, task)
	return all.fetch(ctx, cl, func(ctx context.Context, e *element) error {
		to := place{dir: filepath.Join(to.dir, e.label), name: to.name}
		return fetchUntil(ctx, c, cl, until, e.id, path, to, shown)
	})
}

// fetch gets what all elements have left, and says whose cannot be had.
func (all *elements) fetch(ctx context.Context, cl *client.Client, one func(context.Context, *element) error) error {
	all.read(ctx, cl, func(ctx context.Context, _ *client.Client, e *element) {
		err := one(ctx, e)
		all.mutex.Lock()
		defer all.mutex.Unlock()
		var fault *core.Fault
		if errors.As(err, &fault) {
			err = &core.Fault{Code: fault.Code, Message: e.label + ": " + fault.Message, Hint: fault.Hint}
		}
		if all.failed == nil {
			all.failed = err
		} else if err != nil && ctx.Err() == nil {
			console.Report(all.c.stderr, err, all.c.quiet)
		}
	})
	return all.failed
}

// returnTime is how long hb run waits for the files on a member that is down: one that only
// starts again is back by then.
const returnTime = 30 * time.Second

// fetchUntil gets a path likewise, and tries again until then while the member is down that has
// the files.
func fetchUntil(ctx context.Context, c *call, cl *client.Client, until time.Time, id, path string, to place, shown *console.Transfer) error {
	for {
		err := fetchOne(ctx, c, cl, id, path, to, shown)
		if !isAway(err) || time.Now().After(until) {
			return laterFault(err, id, path, to)
		}
		select {
		case <-time.After(watchPause):
		case <-ctx.Done():
			return err
		}
	}
}

// isAway reports whether files cannot be had because their member is down.
func isAway(err error) bool {
	var fault *core.Fault
	return errors.As(err, &fault) && fault.Code == core.CodeBusy
}

// laterFault says of files whose member is down how to get them later.
func laterFault(err error, id, path string, to place) error {
	var fault *core.Fault
	if !isAway(err) || !errors.As(err, &fault) || path == "" {
		return err
	}
	words := []string{"hb", "fetch", id, path}
	if dir := to.parent(); dir != "." && !to.out {
		words = append(words, "--to", dir)
	}
	return &core.Fault{Code: fault.Code, Message: fault.Message, Hint: "when that member is up: " + render.CommandLine(words)}
}

// fetchOne gets a path of the directory of one task. It is written beside its place, and
// renamed when it is here.
func fetchOne(ctx context.Context, c *call, cl *client.Client, id, path string, to place, shown *console.Transfer) error {
	body, err := cl.Left(ctx, id, path)
	var fault *core.Fault
	if errors.As(err, &fault) && fault.Code == core.CodeUnheard && path != "" {
		return &core.Fault{Code: fault.Code, Message: path + ": " + fault.Message, Hint: fault.Hint}
	}
	if err != nil {
		return err
	}
	defer body.Close()
	if to.out {
		return bundle.Contents(c.console().Verbatim(), shown.Reader(body))
	}
	beside, err := os.MkdirTemp(existing(to.parent()), ".hb-fetch-")
	if err != nil {
		return unwritable(to.parent(), err)
	}
	defer removeAll(beside)
	root, err := os.OpenRoot(beside)
	if err != nil {
		return unwritable(to.parent(), err)
	}
	defer root.Close()
	if err := bundle.Unpack(shown.Reader(body), root, nil); err != nil {
		return err
	}
	return to.take(filepath.Join(beside, filepath.Base(path))) // as the node names it
}

// existing is the part of a path that is there: a directory that is made later, in it, is
// on the same file system.
func existing(dir string) string {
	for {
		if info, err := os.Stat(dir); err == nil && info.IsDir() || dir == filepath.Dir(dir) {
			return dir
		}
		dir = filepath.Dir(dir)
	}
}

// take moves a file or directory to its place.
func (p place) take(from string) error {
	if err := os.MkdirAll(p.parent(), 0o755); err != nil {
		return unwritable(p.parent(), err)
	}
	to := filepath.Join(p.dir, p.name)
	was, err := os.Lstat(from)
	if err != nil {
		return unwritable(to, err)
	}
	if there, err := os.Stat(to); err == nil && there.IsDir() && !was.IsDir() {
		to = filepath.Join(to, filepath.Base(from))
	}
	return move(from, to)
}

// move renames a file or directory. Where a directory is already, what is in the other
// comes to what is in that.
func move(from, to string) error {
	info, err := os.Lstat(from)
	if err != nil {
		return unwritable(to, err)
	}
	if !info.IsDir() {
		if there, err := os.Stat(to); err == nil && !there.Mode().IsRegular() && !there.IsDir() {
			return core.Faultf(core.CodeUsage, "%s exists, but is not a file", to).WithHint("write - instead of that name, and hb prints the file")
		}
		if err := os.Rename(from, to); err != nil {
			return unwritable(to, err)
		}
		return nil
	}
	// Only who may write to a directory can move it, or what is in it.
	if err := os.Chmod(from, info.Mode()|0o700); err != nil {
		return unwritable(to, err)
	}
	there, err := os.Stat(to)
	if err != nil || !there.IsDir() {
		if err := os.Rename(from, to); err != nil {
			return unwritable(to, err)
		}
		if err := os.Chmod(to, info.Mode()); err != nil {
			return unwritable(to, err)
		}
		return nil
	}
	if err := checkLinksBehindLink(from, to); err != nil {
		return err
	}
	if there.Mode().Perm()&0o300 != 0o300 && os.Chmod(to, there.Mode()|0o700) == nil {
		defer os.Chmod(to, there.Mode())
	}
	entries, err := os.ReadDir(from)
	if err != nil {
		return unwritable(to, err)
	}
	for _, e := range entries {
		if err := move(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func unwritable(path string, err error) *core.Fault {
	return core.Faultf(core.CodeIO, "cannot write %s: %v", path, netutil.Reason(err))
}

// removeAll removes a directory, also where it is closed to its owner.
func removeAll(dir string) {
	if os.RemoveAll(dir) == nil {
		return
	}
	filepath.WalkDir(dir, func(path string, e fs.DirEntry, _ error) error {
		if e != nil && e.IsDir() {
			os.Chmod(path, 0o700)
		}
		return nil
	})
	os.RemoveAll(dir)
}
