package handover

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"

	"hb/core"
	"hb/core/bundle"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/daemon/handover/archive"
	"hb/core/daemon/taskfiles"
	"hb/core/node"
	"hb/core/tasks/spool"
	"hb/core/wire"
)

// ReadOutput reads a piece of a spool from a copy, and tells the node as the runner process would.
func (s *Service) ReadOutput(q *wire.RunnerRead) {
	s.env.Go(func() {
		out, err := s.readOutput(q)
		if err != nil {
			out = &wire.RunnerOutput{Error: err.Error()}
		}
		out.Ticket = q.Ticket
		s.env.Tell(node.RunnerAnswer{Body: &wire.FromRunner_Output{Output: out}})
	})
}

func (s *Service) readOutput(q *wire.RunnerRead) (*wire.RunnerOutput, error) {
	src, err := s.locate(s.env.Context, core.Fence(q.Fence))
	if err != nil {
		return nil, err
	}
	sections, from := src.index.Output, int64(q.From)
	i := slices.IndexFunc(sections, func(o archive.Output) bool { return o.Start+o.Size > from })
	if i < 0 {
		return &wire.RunnerOutput{Eof: true}, nil
	}
	section, out := sections[i], &wire.RunnerOutput{}
	if from < section.Start { // the middle of a long output is not kept
		out.Skipped, out.At = uint64(section.Start-from), uint64(section.At)
		from = section.Start
	}
	rest := section.Start + section.Size - from
	data := make([]byte, min(rest, int64(q.MaxBytes)))
	if _, err := src.ReadAt(data, section.Offset+from-section.Start); err != nil {
		return nil, err
	}
	out.Data, err = spool.WholeRecords(data)
	if err != nil {
		return nil, err
	}
	out.Eof = i == len(sections)-1 && int64(len(data)) == rest
	if len(out.Data) == 0 && !out.Eof {
		return nil, archive.ErrMalformed
	}
	return out, nil
}

// Left opens the bundle of what the last attempt of a task has left at a path. It reads a copy if the
// task's --fetch has named that path, or if the original cannot be had.
func (s *Service) Left(ctx context.Context, t *wire.Task, q control.FileQuery) (io.ReadCloser, error) {
	var last *wire.Attempt
	if n := len(t.GetAttempts()); n > 0 {
		last = t.Attempts[n-1]
	}
	path := filepath.Clean(q.Path)
	if last == nil || t.Spec.GetFiles() == nil || !filepath.IsLocal(path) {
		return s.files.Left(ctx, t, q)
	}
	if last.Result.GetCopies() == 0 {
		return s.leftOrLateCopy(ctx, t, last, q)
	}
	src, noCopy := s.locateNearest(ctx, core.Fence(last.Fence))
	if noCopy == nil {
		if section, ok := src.sectionFor(path, q); ok {
			return src.openSection(section)
		}
	}
	body, noOriginal := s.files.Left(ctx, t, q)
	switch {
	case q.Damaged && noOriginal == nil && noCopy == nil: // no damaged file may stand in for a whole one
		_ = body.Close() // it was not read

		// With the query's filter, the part would not count as covering the directory of a pattern.
		rest := bundle.Part{Path: path, Fallback: true}
		rest.Open = func() (io.ReadCloser, error) { return s.files.Left(ctx, t, q) }
		return src.selectFiles(path, q, taskfiles.ErrDamaged, rest)
	case !isUnavailable(noOriginal):
		return body, noOriginal
	case noCopy != nil:
		return nil, noCopy
	}
	return src.selectFiles(path, q, noOriginal)
}

// leftOrLateCopy is Left for an attempt that has ended without copies. It may have got some since,
// at the latest when its member left.
func (s *Service) leftOrLateCopy(ctx context.Context, t *wire.Task, a *wire.Attempt, q control.FileQuery) (io.ReadCloser, error) {
	body, noOriginal := s.files.Left(ctx, t, q)
	memberLeft := noOriginal == taskfiles.ErrLeft && a.Pool == ""
	if !isUnavailable(noOriginal) || !ledger.MayHaveCopies(t, a) && !memberLeft {
		return body, noOriginal
	}
	src, err := s.locateNearest(ctx, core.Fence(a.Fence))
	if memberLeft && errors.Is(err, core.CodeError(core.CodeBusy)) {
		return nil, err // a member that is down may have them
	}
	if err != nil {
		return nil, withReason(noOriginal, a.Result.GetNotCopied())
	}
	path := filepath.Clean(q.Path)
	if section, ok := src.sectionFor(path, q); ok {
		return src.openSection(section)
	}
	return src.selectFiles(path, q, noOriginal)
}

// isUnavailable reports whether err says that the directory of an attempt cannot be read at all.
func isUnavailable(err error) bool {
	fault, ok := errors.AsType[*core.Fault](err)
	return ok && fault != taskfiles.ErrAbsent && (fault.Code == core.CodeBusy || fault.Code == core.CodeUnheard)
}

// withReason adds to the error for an original that cannot be read why the members have no copy.
func withReason(err error, notCopied string) error {
	if notCopied == "" || !isUnavailable(err) {
		return err
	}
	fault, _ := errors.AsType[*core.Fault](err)
	longer := *fault
	longer.Message += "; they were not copied to the members: " + notCopied
	return &longer
}

// sectionFor returns the section that was packed for exactly this query.
func (s *source) sectionFor(path string, q control.FileQuery) (archive.Files, bool) {
	for _, section := range s.index.Files {
		sameFilter := section.Pattern == q.Pattern && slices.Equal(s.index.Exclude, q.Exclude) && q.Skip
		if section.Path == path && (sameFilter || section.Size == 0) {
			return section, true
		}
	}
	return archive.Files{}, false
}

func (s *source) openSection(section archive.Files) (io.ReadCloser, error) {
	if section.Size == 0 {
		return nil, taskfiles.ErrAbsent
	}
	return s.open(section.Extent), nil
}

// selectFiles makes the bundle of a path from the given parts and from the sections of other paths or
// filters. If none of them has the path, it returns noOriginal, the reason why the attempt's own machine
// cannot be asked.
func (s *source) selectFiles(path string, q control.FileQuery, noOriginal error, parts ...bundle.Part) (io.ReadCloser, error) {
	for _, section := range s.index.Files {
		part := bundle.Part{Path: section.Path, Filter: bundle.Filter{Pattern: section.Pattern, Exclude: s.index.Exclude}}
		if section.Size > 0 {
			part.Open = func() (io.ReadCloser, error) { return s.open(section.Extent), nil }
		}
		parts = append(parts, part)
	}
	selection := bundle.Selection{Path: path, Filter: q.Filter, Skip: q.Skip}
	selection.Warning = "only the files that --fetch named were copied to the members; others may be missing: " + noOriginal.Error()
	// The other files can still be had from the attempt's machine, so a part must not pass for all of them.
	selection.Whole = q.Whole || noOriginal == taskfiles.ErrDamaged
	r, w := io.Pipe()
	s.env.Go(func() {
		out := bufio.NewWriterSize(w, bundle.BufferSize)
		_ = w.CloseWithError(cmp.Or(bundle.Select(out, parts, selection), out.Flush()))
	})
	in := bufio.NewReader(r)
	_, err := in.Peek(1)
	switch {
	case errors.Is(err, bundle.ErrAbsent):
		return nil, taskfiles.ErrAbsent
	case errors.Is(err, bundle.ErrNotCovered):
		return nil, withReason(noOriginal, "--fetch did not name them")
	case err != nil:
		return nil, err
	}
	return &readCloser{in, func() { _ = r.Close() }}, nil
}
