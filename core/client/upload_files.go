package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/items"
)

// maxNamedFiles is how many files an error names. It counts the others.
const maxNamedFiles = 20

// jobFiles describes the blob with a job's files: a bundle of the common files, and then one for each line.
type jobFiles struct {
	layouts  []*bundle.Layout
	firstOwn int  // the index of the first line's layout
	voids    bool // a change in a line's files voids that line's bundle, and is no error

	voided map[uint32][]string // the changed files of each line, as the last call of write has found them
}

// uploadFiles sends a job's files. It returns the lines with the positions of their bundles, so that a
// member gets no others.
func (c *Client) uploadFiles(ctx context.Context, job *Job, common []File) (*items.List, error) {
	files, err := measureFiles(job, common)
	if err != nil {
		return nil, err
	}
	list, size := files.positions(job)
	if len(files.layouts) == 0 {
		if job.OwnDirectory {
			job.Spec.Files = &api.Blob{}
		}
		return list, nil
	}
	job.Spec.Files, err = c.transfer(ctx, job, size, files.write)
	if err != nil {
		return nil, err
	}
	job.lineSizes = nil
	for _, layout := range files.layouts[files.firstOwn:] {
		job.lineSizes = append(job.lineSizes, layout.Size)
	}
	for _, line := range slices.Sorted(maps.Keys(files.voided)) {
		job.LineChanged(line, files.voided[line])
	}
	return list, nil
}

// measureFiles measures all bundles of a job. If some cannot be packed, its error gives the reason for
// the first, and names the files of the others.
func measureFiles(job *Job, common []File) (*jobFiles, error) {
	f := &jobFiles{voids: job.LineChanged != nil}
	bundles := job.LineFiles
	if len(common) > 0 {
		bundles = slices.Concat([][]File{common}, bundles)
		f.firstOwn = 1
	}
	var first *bundle.FileError
	var others []string
	for _, files := range bundles {
		layout, err := bundle.Measure(withDefaults(job, files))
		failed, isFailed := errors.AsType[*bundle.FileError](err)
		switch {
		case !isFailed:
			f.layouts = append(f.layouts, layout)
		case first == nil:
			first = failed
		case failed.Path != first.Path:
			others = append(others, failed.Path)
		}
	}
	if first == nil {
		return f, nil
	}
	fault, isFault := errors.AsType[*core.Fault](first)
	if !isFault || len(others) == 0 {
		return nil, first.Err
	}
	all := *fault
	all.Message += fmt.Sprintf("; %d more cannot be sent either: %s", len(others), listFiles(others))
	return nil, &all
}

// withDefaults returns a copy of files, with their default names and the job's Checkout.
func withDefaults(job *Job, files []File) []File {
	files = slices.Clone(files)
	for i := range files {
		f := &files[i]
		f.Name = cmp.Or(f.Name, filepath.Base(f.Path))
		f.Checkout = f.Checkout || job.Checkout
	}
	return files
}

// positions returns the job's lines with the positions of their bundles, and the size of the blob.
func (f *jobFiles) positions(job *Job) (list *items.List, size int64) {
	list = new(items.List)
	if f.firstOwn > 0 {
		size = f.layouts[0].Size
		list.Common = uint64(size)
		if job.LineFiles != nil {
			list.Common -= bundle.End
		}
	}
	for n := range job.Lines {
		line := job.Line(uint32(n + 1))
		if job.LineFiles != nil {
			own := f.layouts[f.firstOwn+n].Size
			line.From = uint64(size)
			line.Size = uint64(own)
			size += own
		}
		list.Add(line)
	}
	return list, size
}

// write writes the blob. Each bundle has its measured size, or write returns an error.
func (f *jobFiles) write(w io.Writer) error {
	out := bufio.NewWriterSize(w, bundle.BufferSize)
	voided := map[uint32][]string{}
	for i, layout := range f.layouts {
		var changed []string
		var err error
		if f.voids && i >= f.firstOwn {
			changed, err = layout.PackOrVoid(out)
		} else {
			err = layout.Pack(out)
		}
		if errors.Is(err, bundle.ErrChanged) {
			return f.changeFault(i, err)
		}
		if err != nil {
			return err
		}
		if len(changed) > 0 {
			voided[uint32(i-f.firstOwn+1)] = changed
		}
	}
	f.voided = voided
	return out.Flush()
}

// changeFault returns the error for an upload that has failed at layout i, because its files have changed.
// It also names the changed files of later layouts, at which the next try would fail.
func (f *jobFiles) changeFault(i int, cause error) *core.Fault {
	paths := f.layouts[i].Changed(cause)
	if !f.voids {
		for _, later := range f.layouts[i+1:] {
			paths = append(paths, later.Changed(nil)...)
		}
	}
	if len(paths) == 1 {
		return core.Faultf(core.CodeBadInput, "%s changed while hb sent it", paths[0]).
			WithHint("try again when no program writes to it, or send a copy")
	}
	return core.Faultf(core.CodeBadInput, "%d files changed while hb sent them: %s", len(paths), listFiles(paths)).
		WithHint("try again when no program writes to them, or send copies")
}

// listFiles returns the first paths, and how many others there are.
func listFiles(paths []string) string {
	if len(paths) <= maxNamedFiles {
		return strings.Join(paths, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(paths[:maxNamedFiles], ", "), len(paths)-maxNamedFiles)
}
