package client

import (
	"context"
	"io"
	"os"
	"slices"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/items"
)

// Upload sends the job's files, input and lines to the node, and refers to them in job.Spec,
// which is then ready for SubmitSpec or a schedule.
// A job with an Environment must be submitted within two minutes.
func (c *Client) Upload(ctx context.Context, job *Job) error {
	if err := job.prepareUntil(ctx); err != nil {
		return err
	}
	// The input is sent without a size, because a file may still grow. So the node would
	// notice the excess only after it has stored all that is allowed.
	if job.stdinSize > core.MaxBlobSize {
		return core.Faultf(core.CodeBadInput, "the standard input is too big (%d bytes; limit %d GiB)", job.stdinSize, core.MaxBlobSize>>30).
			WithHint("let the command read the file from storage that the members share")
	}
	job.sent = time.Now()
	if err := c.uploadData(ctx, job); err != nil {
		return err
	}
	return c.uploadEnvironment(ctx, job) // last, because the others may take longer than it is kept
}

// uploadData sends the job's files, input and lines.
func (c *Client) uploadData(ctx context.Context, job *Job) error {
	common := job.Send
	if job.script != nil {
		path, err := writeScript(job.script)
		if err != nil {
			return core.Faultf(core.CodeIO, "cannot copy the script %s: %v", job.Script, err)
		}
		defer func() { _ = os.Remove(path) }() // a temporary file
		common = append(slices.Clone(common), File{Path: path, Name: scriptName})
	}
	list, err := c.uploadFiles(ctx, job, common)
	if err != nil {
		return err
	}
	if job.Stdin != nil {
		job.Spec.Input, err = c.transfer(ctx, job, -1, func(w io.Writer) error {
			_, err := io.Copy(w, job.Stdin)
			return err
		})
	}
	if err != nil || job.Lines == nil {
		return err
	}
	packed := list.Bytes()
	if len(packed) > items.MaxBytes {
		return core.Faultf(core.CodeBadInput, "the lines have %d MiB: at most %d are allowed", len(packed)>>20, items.MaxBytes>>20)
	}
	job.Spec.Array = uint32(len(job.Lines))
	job.Spec.Items, err = c.UploadBlob(ctx, int64(len(packed)), func(w io.Writer) error {
		_, err := w.Write(packed)
		return err
	})
	return err
}

// prepareUntil is Prepare, but returns when ctx ends, even if a read of Stdin blocks.
func (j *Job) prepareUntil(ctx context.Context) error {
	prepared, done := *j, make(chan error, 1)
	go func() { done <- prepared.Prepare() }()
	select {
	case err := <-done:
		*j = prepared
		return err
	case <-ctx.Done():
		return ended(ctx)
	}
}

// transfer is Keep with the job's Progress.
func (c *Client) transfer(ctx context.Context, job *Job, size int64, write func(io.Writer) error) (*api.Blob, error) {
	if job.Progress == nil {
		return c.UploadBlob(ctx, size, write)
	}
	progress := job.Progress(size)
	defer progress.End()
	return c.UploadBlob(ctx, size, func(w io.Writer) error { return write(progress.Writer(w)) })
}
