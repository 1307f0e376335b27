package commands

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/client"
	"hb/core/items"
	"hb/core/textfile"
	"hb/netutil"
)

const (
	// maxScript and maxStdin bound what the log carries of a task's script and standard
	// input: a task is 16 KiB, and maxWords leaves some for the rest. What is longer goes
	// from member to member, as files do.
	maxScript = 15 << 10
	maxStdin  = 12 << 10
	maxWords  = 15<<10 + 512
	// maxText is how much of a script is read as people save it; what is longer is sent as
	// it is.
	maxText = 16 << 20
)

// sendFlag is of all commands that make tasks.
func sendFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "send", KeepSpace: true, Usage: "run it in a new directory with a copy of `FILE[:NAME]`, a file or directory; may be repeated"}
}

// cargo is what a task brings along that has no room in its spec.
type cargo struct {
	items []bundle.Item
	own   bool      // it has a directory of its own, even if nothing is in that
	input io.Reader // its standard input; nil: the spec has it
	copy  string    // of its script, to remove
	lines bool      // {} in its words stands for a line
	each  *eachLine // those lines; nil: it has none
}

// newCargo reads --send and --fetch.
func newCargo(c *call) (*cargo, error) {
	g := &cargo{own: c.IsSet("send") || c.IsSet("fetch"), lines: c.IsSet("each")}
	for _, word := range c.StringSlice("send") {
		if g.lines && items.Marked(word) {
			continue // a file for each line
		}
		item, err := parseSend(word)
		if err != nil {
			return nil, err
		}
		g.items = append(g.items, item)
	}
	for _, word := range c.StringSlice("fetch") {
		if _, _, err := parseFetch(word, false); err != nil {
			return nil, err
		}
	}
	return g, nil
}

// parseSend reads FILE[:NAME]. A file may have a colon in its name: where FILE ends is
// where there is one.
func parseSend(word string) (bundle.Item, error) {
	file, name, named := word, "", false
	for at := len(word); at > 0; at = strings.LastIndexByte(word[:at], ':') {
		if _, err := os.Lstat(word[:at]); err == nil {
			file, named = word[:at], at < len(word)
			name = strings.TrimPrefix(word[at:], ":")
			break
		}
	}
	whole, err := filepath.Abs(file)
	switch {
	case file == "":
		return bundle.Item{}, usage("--send %q: must be a file or directory", word)
	case err == nil && whole == "/":
		return bundle.Item{}, usage("--send %s is this whole machine, with its devices", word).WithHint("name a directory in it; a variable in the name may be empty")
	case named && name == "":
		return bundle.Item{}, usage("--send %s: a name must follow the colon", word)
	case !named:
		name = arrival(file)
	case strings.HasSuffix(name, "/"):
		name = path.Join(name, lastName(file))
	}
	return bundle.Item{Path: file, Name: name}, nil
}

// arrival is the name by which a file arrives: the one that it has here, seen from the current
// directory, since a command that works here names it so. What lies elsewhere arrives by its
// last name. Of "." and ".." arrives what is in them.
func arrival(file string) string {
	if last := lastName(file); last == "." || !filepath.IsLocal(file) {
		return last
	}
	return filepath.Clean(file)
}

// lastName is a file's name without its directories; "." stands for what is in a directory.
func lastName(file string) string {
	if last := filepath.Base(file); last != ".." {
		return last
	}
	return "."
}

// close removes what is left here of it.
func (g *cargo) close() {
	if g.copy != "" {
		os.Remove(g.copy)
	}
}

// load sends all of it to the node, and names it in the task's spec. Who waits for the task
// gets 125 when that fails, which is no task's own exit code.
func (g *cargo) load(c *call, cl *client.Client, spec *api.Spec, wait bool) error {
	if g.own {
		spec.Files = &api.Blob{}
	}
	return c.unlessEnded(func(ctx context.Context) (err error) {
		if len(g.items) > 0 && (g.each == nil || g.each.files == nil) {
			size, err := bundle.Size(g.items)
			if err != nil {
				return err
			}
			if spec.Files, err = keep(ctx, c, cl, size, func(w io.Writer) error { return bundle.Pack(w, g.items) }); err != nil {
				return notOfTask(err, wait)
			}
		}
		if g.input != nil {
			spec.Input, err = keep(ctx, c, cl, -1, func(w io.Writer) error {
				_, err := io.Copy(w, g.input)
				return err
			})
		}
		if err == nil && g.each != nil {
			err = g.each.load(ctx, c, cl, spec, g.items)
		}
		return notOfTask(err, wait)
	})
}

// notOfTask gives a fault the exit code 125, if hb's own is else that of a task.
func notOfTask(err error, wait bool) error {
	var fault *core.Fault
	if !wait || !errors.As(err, &fault) {
		return err
	}
	return &core.Fault{Code: core.CodeTaskLost, Message: fault.Message, Hint: fault.Hint}
}

// keep has the node keep what is written, and shows how far that is.
func keep(ctx context.Context, c *call, cl *client.Client, size int64, write func(io.Writer) error) (*api.Blob, error) {
	shown := c.console().NewTransfer("sent", size)
	defer shown.End()
	got, err := cl.Keep(ctx, size, func(w io.Writer) error { return write(shown.Writer(w)) })
	var fault *core.Fault
	if errors.As(err, &fault) && size > 0 && !shown.Begun() && (fault.Code == core.CodeBadInput || fault.Code == core.CodeBusy) {
		return nil, &core.Fault{Code: fault.Code, Message: render.Size(size) + " would be sent: " + fault.Message, Hint: fault.Hint}
	}
	return got, err
}

// readStdin reads what is to be the task's standard input. The spec gets it where there is
// room.
func (g *cargo) readStdin(c *call, spec *api.Spec) error {
	room := maxWords
	for _, word := range slices.Concat(spec.Argv, spec.Args, spec.Env) {
		room -= len(word)
	}
	room = min(max(room, 0), maxStdin)
	from := input{c.App.Reader}
	begin, err := io.ReadAll(io.LimitReader(from, int64(room)+1))
	switch {
	case err != nil:
		return err
	case len(begin) > room:
		g.input = io.MultiReader(bytes.NewReader(begin), from)
	default:
		spec.Stdin = begin
	}
	return nil
}

// input is the standard input, whose failures are faults of this machine's.
type input struct{ io.Reader }

// Read passes on.
func (i input) Read(b []byte) (int, error) {
	n, err := i.Reader.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = core.Faultf(core.CodeIO, "cannot read the standard input: %v", netutil.Reason(err))
	}
	return n, err
}

// unpack writes a script, its first word, where the interpreter can read it, which is
// the next, and leaves no file behind: the name goes before the script begins. What a
// shell complains of begins with $0: the script's name, not its text.
const unpack = api.ScriptPrefix + ` && exec 3<"$f" && rm -f "$f" || exit 125; shift
command -v "$1" >/dev/null || { echo "$0: its interpreter $1 is not there" >&2; exit 127; }
exec "$@"`

// open does the same with a script that was sent as a file, and goes to the directory that
// is the second word.
const open = `exec 3<"$1" && rm -f "$1" && cd "$2" || exit 125; shift 2
command -v "$1" >/dev/null || { echo "$0: its interpreter $1 is not there" >&2; exit 127; }
exec "$@"`

const (
	scriptAt   = "/dev/fd/3"  // where its interpreter finds it
	scriptName = ".hb-script" // of the file that is sent
)

// readScript makes a task of a file's contents: its interpreter is that of its
// first line, or sh.
func (g *cargo) readScript(spec *api.Spec, file string, args []string) error {
	text, whole, err := scriptText(file)
	if err != nil {
		return err
	}
	spec.Name = filepath.Base(file)
	switch {
	case whole && len(text) <= maxScript && !(g.lines && items.Marked(string(text))):
		spec.Argv = []string{"/bin/sh", "-c", unpack, spec.Name, string(text)}
	case whole:
		err = g.add(file, text)
	default:
		g.items = append(g.items, bundle.Item{Path: file, Name: scriptName})
	}
	if spec.Argv == nil {
		// A task without --send runs in / or where it is told, also with a long script.
		dir := "."
		if !g.own {
			dir = cmp.Or(spec.Cwd, "/")
		}
		spec.Cwd, spec.Argv = "", []string{"/bin/sh", "-c", open, spec.Name, scriptName, dir}
	}
	spec.Argv = append(append(append(spec.Argv, interpreter(string(text))...), scriptAt), args...)
	return err
}

// add sends a copy of a script as a file.
func (g *cargo) add(file string, text []byte) error {
	f, err := os.CreateTemp("", "hb-script-")
	if err == nil {
		g.copy = f.Name()
		g.items = append(g.items, bundle.Item{Path: f.Name(), Name: scriptName})
		_, err = f.Write(text)
		// The same script shall be the same task, for --key.
		err = errors.Join(err, f.Close(), os.Chtimes(f.Name(), time.Time{}, time.Unix(0, 0)))
	}
	if err != nil {
		return core.Faultf(core.CodeIO, "cannot copy the script %s: %v", file, err)
	}
	return nil
}

// scriptText reads a script as it was meant. Whole is false where that is longer than
// texts are: then it is only its beginning, as it stands.
func scriptText(file string) (text []byte, whole bool, err error) {
	saved, err := textfile.Read(file, maxText)
	if errors.As(err, new(*textfile.TooBig)) {
		text, err = head(file)
		return text, false, err
	}
	if err != nil {
		return nil, false, unreadable(file, err)
	}
	b, err := textfile.Unmark(saved)
	if err != nil {
		return nil, false, core.Faultf(core.CodeBadInput, "the script %s: %v", file, err)
	}
	if b = textfile.UnixLines(b); bytes.HasSuffix(firstLine(b), []byte("\r")) {
		return nil, false, core.Faultf(core.CodeBadInput, "the script %s has some lines that end as on Windows, the first among them", file).WithHint("dos2unix %s mends it", file)
	}
	return b, true, nil
}

func head(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, unreadable(file, err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, 4096))
	if err != nil {
		return nil, unreadable(file, err)
	}
	return b, nil
}

func unreadable(file string, err error) *core.Fault {
	return core.Faultf(core.CodeIO, "cannot read the script %s: %v", file, netutil.Reason(err))
}

func firstLine(text []byte) []byte {
	line, _, _ := bytes.Cut(text, []byte("\n"))
	return line
}

// interpreter reads a #! line as the kernel does: a path and at most one
// argument.
func interpreter(script string) []string {
	line, _, _ := strings.Cut(script, "\n")
	line, is := strings.CutPrefix(line, "#!")
	line = strings.TrimSpace(line)
	if !is || line == "" {
		return []string{"/bin/sh"}
	}
	if i := strings.IndexAny(line, " \t"); i >= 0 {
		return []string{line[:i], strings.TrimSpace(line[i:])}
	}
	return []string{line}
}
