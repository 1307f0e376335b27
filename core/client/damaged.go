package client

import (
	"context"
	"errors"
	"io"
	"net/url"

	"hb/core"
	"hb/core/fetch"
)

// openResults opens the bundle of a task's files. If a power cut may have damaged them and Force is set,
// it opens what is left, and records that for noteDamage.
func (d *Download) openResults(ctx context.Context, c *Client, task, path string, words url.Values) (io.ReadCloser, error) {
	body, err := c.openBundle(ctx, task, path, words)
	isLost := isCode(err, core.CodeUnheard) && errorCause(err) != core.CauseNoSuchFile
	if !isLost || !d.options.Force {
		return body, err
	}
	words.Set("damaged", "true")
	body, err = c.openBundle(ctx, task, path, words)
	if errorCause(err) == core.CauseNoSuchFile {
		return nil, core.Faultf(core.CodeUnheard, "the files of the task may be damaged, and nothing is left at this path").WithCause(core.CauseOther)
	}
	if err != nil {
		return nil, err
	}
	d.damaged.Store(task, true)
	return body, nil
}

// noteDamage returns the outcome of a fetch, which is a failure if it has brought files that may be damaged.
func (d *Download) noteDamage(task string, err error) error {
	if _, isDamaged := d.damaged.Load(task); !isDamaged {
		return err
	}
	fault := core.Faultf(core.CodeUnheard, "hb has copied what is left of the task's files, but they may be damaged").WithCause(core.CauseOther)
	if incomplete, ok := errors.AsType[*fetch.Incomplete](err); ok {
		return &fetch.Incomplete{Faults: append(incomplete.Faults, fault)}
	}
	if err != nil {
		return err
	}
	return &fetch.Incomplete{Faults: []error{fault}}
}
