package commands

import (
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/console"
	"hb/commands/follow"
	"hb/commands/render"
	"hb/core"
	"hb/core/bundle"
	"hb/core/client"
)

// sendFlag is of all commands that make tasks.
func sendFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "send", KeepSpace: true, Usage: "run it in a new directory with a copy of `FILE[:NAME]`, a file or directory; may be repeated"}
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
		name = follow.SentName(file)
	case strings.HasSuffix(name, "/"):
		name = path.Join(name, follow.BaseName(file))
	}
	return bundle.Item{Path: file, Name: name}, nil
}

// upload sends the files and input of a job, with a progress bar. If the caller will wait for
// the task, a failure has the exit code 125.
func (c *call) upload(cl *client.Client, job *client.Job, wait bool) error {
	var bar *console.Transfer
	var size int64
	job.Progress = func(n int64) client.Progress {
		bar, size = c.console().NewTransfer("sent", n), n
		return bar
	}
	return c.unlessEnded(func(ctx context.Context) error {
		err := cl.Upload(ctx, job)
		fault, ok := errors.AsType[*core.Fault](err)
		if ok && size > 0 && !bar.Begun() && (fault.Code == core.CodeBadInput || fault.Code == core.CodeBusy) {
			err = &core.Fault{Code: fault.Code, Message: render.Size(size) + " would be sent: " + fault.Message, Hint: fault.Hint}
		}
		if wait && (bar != nil || len(job.Send) == 0) { // a local file that is missing keeps its own code
			return follow.OwnFailure(err)
		}
		return err
	})
}

// runJob submits an uploaded job, and prints its output until it ends.
func (c *call) runJob(cl *client.Client, job *client.Job, o follow.Options) error {
	ctx, cancel := c.waitContext()
	defer cancel()
	return follow.Run(ctx, c.console(), cl, job, o)
}
