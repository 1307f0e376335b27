package client

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/items"
)

// Upload sends the job's files, input and lines to the node, and refers to them in job.Spec,
// which is then ready for SubmitSpec or a schedule.
// A job with an Environment must be submitted within two minutes.
func (c *Client) Upload(ctx context.Context, job *Job) error {
	if err := job.prepareUntil(ctx); err != nil {
		return err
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

// uploadFiles sends one blob: a bundle of the common files, and then one for each line. It
// returns the lines with the positions of their bundles, so that a member gets no others.
func (c *Client) uploadFiles(ctx context.Context, job *Job, common []File) (*items.List, error) {
	var list items.List
	var bundles [][]File
	var total int64
	add := func(files []File) (int64, error) {
		files = slices.Clone(files)
		for i := range files {
			f := &files[i]
			f.Name, f.Checkout = cmp.Or(f.Name, filepath.Base(f.Path)), f.Checkout || job.Checkout
		}
		size, err := bundle.Size(files)
		bundles, total = append(bundles, files), total+size
		return size, err
	}
	if len(common) > 0 {
		size, err := add(common)
		if err != nil {
			return nil, err
		}
		if list.Common = uint64(size); job.LineFiles != nil {
			list.Common -= bundle.End
		}
	}
	for n := range job.Lines {
		line := job.Line(uint32(n + 1))
		if job.LineFiles != nil {
			line.From = uint64(total)
			size, err := add(job.LineFiles[n])
			if err != nil {
				return nil, err
			}
			line.Size = uint64(size)
		}
		list.Add(line)
	}
	if len(bundles) == 0 {
		if job.OwnDirectory {
			job.Spec.Files = &api.Blob{}
		}
		return &list, nil
	}
	var err error
	job.Spec.Files, err = c.transfer(ctx, job, total, func(w io.Writer) error {
		out := bufio.NewWriterSize(w, bundle.BufferSize)
		for _, files := range bundles {
			if err := bundle.Pack(out, files); err != nil {
				return err
			}
		}
		return out.Flush()
	})
	return &list, err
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
