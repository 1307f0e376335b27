package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"syscall"
	"time"
	"unicode/utf8"

	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/fetch"
	"hb/core/items"
	"hb/core/text/textfile"
)

// A Job is a task together with the files and input that it brings along.
type Job struct {
	// Argv is the command with its arguments, or the arguments of Script. It is empty for a
	// task that members define in hb.toml, which Spec.Name and Spec.Args select.
	Argv []string
	// Script is the path of a local script to run, with the interpreter of its #! line or sh.
	Script string
	// Stdin is the task's standard input, of up to 64 GiB. It is read to its end.
	Stdin io.Reader
	// Environment, unless nil, has variables as K=V that travel as a file, which other users
	// cannot see. Spec.Env takes precedence.
	Environment []string
	// Send lists the files that are copied into the task's directory.
	Send []File
	// Fetch says where the results go, for Client.Download. It is stored with the task, and its
	// Exclude also applies to Send.
	Fetch fetch.Plan
	// OwnDirectory makes each attempt run in a new directory, even if nothing is sent.
	OwnDirectory bool
	// Lines, unless nil, makes a task with an element for each line. The line replaces {} in
	// the command, or else becomes its last argument. The script of sh -c gets the line as data,
	// unless that script is only {}.
	Lines [][]byte
	// Columns, unless nil, splits each line into the columns that replace {1}, {2} and {NAME}; see
	// NewColumns. A command without a placeholder gets them as its last arguments. If a line lacks a
	// column, Prepare returns an error that wraps a *ColumnError.
	Columns *Columns
	// LineFiles is nil, or has for each line the files that only its element gets.
	LineFiles [][]File
	// LineChanged, unless nil, lets an upload succeed although some of LineFiles change meanwhile.
	// It is called for each such line, with the changed files. That line fails without running, also
	// in a retry. If LineChanged is nil, the upload fails instead.
	LineChanged func(line uint32, paths []string)
	// Checkout sends files as git stores them: without times, and with no permission but
	// whether they are executable.
	Checkout bool
	// Spec holds all other settings. Prepare and Upload fill in what follows from the above.
	Spec api.Spec
	// Progress, unless nil, is called before each transfer, with its size or -1.
	Progress func(size int64) Progress

	prepared  bool
	sent      time.Time // when Upload began
	script    []byte    // the text of Script, if it travels as a file
	lineSizes []int64   // see LineSizes
	stdinSize int64     // the length of Stdin when Prepare was called, if it is a regular file; otherwise 0
}

// File is a file or directory to send: Path is its local path, and Name its path in the
// task's directory. An empty Name means the last element of Path.
type File = bundle.Item

// Progress observes one transfer.
type Progress interface {
	// Writer wraps the writer to which the data is written.
	Writer(io.Writer) io.Writer
	// End is called when the transfer is over.
	End()
}

// A schedule has at most 16 KiB.
// Scripts and input above these limits travel as files.
const (
	maxInlineScript = 15 << 10
	maxInlineStdin  = 12 << 10
	maxInline       = 15<<10 + 512 // input, arguments and environment together
)

// Submit uploads what the job brings along, and stores its task in the replicated log. The
// task continues even if the caller exits. If the outcome is unknown, as described at SubmitSpec,
// Submit returns a handle together with the error.
func (c *Client) Submit(ctx context.Context, job Job) (*TaskHandle, error) {
	if err := c.Upload(ctx, &job); err != nil {
		return nil, err
	}
	job.Spec.Fetch = job.FetchPlan()
	made, err := c.SubmitSpec(ctx, job.Spec)
	if made == nil {
		return nil, err
	}
	return c.Handle(made, job.Spec), err
}

// Prepare completes Spec as far as is possible without a node, as Explain needs it. It reads
// the script and the start of Stdin. Upload calls it if the caller has not.
func (j *Job) Prepare() error {
	if j.prepared {
		return nil
	}
	switch {
	case j.Lines != nil && len(j.Lines) == 0:
		return core.Faultf(core.CodeBadInput, "the job has no lines")
	case j.LineFiles != nil && len(j.LineFiles) != len(j.Lines):
		return core.Faultf(core.CodeUsage, "the job has %d lines, but files for %d", len(j.Lines), len(j.LineFiles))
	}
	if err := j.prepareColumns(); err != nil {
		return err
	}
	if err := j.prepareEnvironment(); err != nil {
		return err
	}
	j.OwnDirectory = j.OwnDirectory || len(j.Fetch.Rules)+len(j.Spec.From) > 0
	if err := j.checkSources(); err != nil {
		return err
	}
	if err := j.prepareFiles(); err != nil {
		return err
	}
	s := &j.Spec
	if j.Script != "" {
		if err := j.readScript(); err != nil {
			return err
		}
	} else if j.Argv != nil {
		s.Argv = j.Argv
	}
	if j.Lines != nil {
		s.Array = 1 // the node accepts a large array only together with its lines
		s.Argv = j.Columns.ShellCommand(s.Argv)
		s.Args = j.Columns.ShellCommand(s.Args)
		// A defined task may take no arguments; it finds the line in its environment.
		if len(s.Argv) > 0 && !slices.ContainsFunc(slices.Concat(s.Argv, s.Args), j.Columns.Marked) {
			s.Argv = slices.Concat(s.Argv, j.defaultArguments())
		}
		if err := j.CheckColumns(s.Argv, nil); err != nil { // it may have got the default arguments
			return err
		}
		if err := j.checkExpansion(); err != nil {
			return err
		}
	}
	if err := j.inlineStdin(); err != nil {
		return err
	}
	escape(s)
	j.prepared = true
	return nil
}

// checkExpansion returns an error if a line makes the command too long.
func (j *Job) checkExpansion() error {
	expansion := items.ExpansionFor(j.Columns, slices.Concat(j.Spec.Argv, j.Spec.Args))
	for n := range j.Lines {
		if err := expansion.Check(j.Line(uint32(n + 1))); err != nil {
			return core.Faultf(core.CodeBadInput, "%v", err).WithHint("the command can read its line from $HB_ARRAY_ITEM instead of repeating {}")
		}
	}
	return nil
}

// inlineStdin moves Stdin into the spec if it fits there.
func (j *Job) inlineStdin() error {
	if j.Stdin == nil {
		return nil
	}
	j.stdinSize = textfile.Remaining(j.Stdin)
	room := maxInline
	for _, word := range slices.Concat(j.Spec.Argv, j.Spec.Args, j.Spec.Env) {
		room -= len(word)
	}
	room = min(max(room, 0), maxInlineStdin)
	in := stdinReader{j.Stdin}
	start, err := io.ReadAll(io.LimitReader(in, int64(room)+1))
	switch {
	case err != nil:
		return err
	case len(start) > room:
		j.Stdin = io.MultiReader(bytes.NewReader(start), in)
	default:
		j.Spec.Stdin, j.Stdin = start, nil
	}
	return nil
}

// stdinReader gives read errors the code CodeIO.
type stdinReader struct{ io.Reader }

// Read implements io.Reader.
func (r stdinReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = causedFault{core.Faultf(core.CodeIO, "cannot read the standard input: %v", errnoOf(err)), err}
	}
	return n, err
}

// A causedFault matches both its fault and the error that has caused it.
type causedFault struct{ fault, cause error }

func (e causedFault) Error() string   { return e.fault.Error() }
func (e causedFault) Unwrap() []error { return []error{e.fault, e.cause} }

// errnoOf returns the system's error within err, without the operation and path.
func errnoOf(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return err
}

// escape encodes the words of s if any is not UTF-8, so that they arrive byte for byte.
func escape(s *api.Spec) {
	valid := utf8.ValidString(s.Cwd)
	for _, word := range slices.Concat(s.Argv, s.Args, s.Env) {
		valid = valid && utf8.ValidString(word)
	}
	if valid {
		return
	}
	for _, words := range []*[]string{&s.Argv, &s.Args, &s.Env} {
		*words = slices.Clone(*words)
		for i, word := range *words {
			(*words)[i] = core.EscapeBytes(word)
		}
	}
	s.Escaped, s.Cwd = true, core.EscapeBytes(s.Cwd)
}

// Line returns the line of element n, which counts from 1.
func (j *Job) Line(n uint32) items.Item {
	if n == 0 || uint64(n) > uint64(len(j.Lines)) {
		return items.Item{N: n}
	}
	return items.Item{N: n, Line: j.Lines[n-1], Columns: j.Columns}
}

// LineSizes returns how many bytes Upload has sent for each line alone, or nil if the lines have no
// files of their own.
func (j *Job) LineSizes() []int64 { return j.lineSizes }
