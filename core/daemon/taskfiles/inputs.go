package taskfiles

import (
	"context"
	"errors"
	"fmt"
	"io"

	"hb/core"
	"hb/core/bundle"
)

// Inputs brings the results that an attempt takes with --from.
type Inputs interface {
	// Each calls unpack with each bundle, one at a time.
	Each(ctx context.Context, a Attempt, unpack func(bundle.Graft, io.Reader) error) error
}

// An InputError says why an attempt cannot get the results that it takes.
type InputError struct {
	Why    string // all users may see it
	Detail string // has the names of files, which only the owner of the task may see
	// Final says that the attempt fails. Otherwise it is given back, and Awaits lists the machines that may have
	// the results, if they are down.
	Final  bool
	Awaits []core.NodeID
}

// Error implements error.
func (e *InputError) Error() string { return "--from: " + e.Why }

// addInputs unpacks the results that an attempt takes, and returns their size. That is not known before, so it
// makes room file by file.
func (m *Manager) addInputs(ctx context.Context, a Attempt, merger *bundle.Merger, reserve func(bytes int64) error) (size int64, err error) {
	makeRoom := func(bytes int64) error {
		size += bytes
		err := reserve(bytes)
		if !lacksRoom(err) {
			return err
		}
		a.Evict(err)
		return reserve(bytes)
	}
	groups := map[string]int{} // their entries
	err = m.Inputs.Each(ctx, a, func(g bundle.Graft, r io.Reader) error {
		entries, err := merger.Add(contextReader{ctx, r}, g, makeRoom)
		switch {
		case err != nil:
		case g.Group != "":
			groups[g.Group] += entries
		case entries == 0 && g.Filter.Pattern != "":
			return &InputError{Why: fmt.Sprintf("task %s has left no file that matches the pattern", g.Source), Detail: g.Filter.Pattern, Final: true}
		}
		return unpackError(g, err)
	})
	for group, entries := range groups { // any one will do for the message
		if err == nil && entries == 0 {
			err = &InputError{Why: "no file matches " + group, Final: true}
		}
	}
	if link, source := merger.Dangling(); err == nil && link != "" {
		err = &InputError{Why: fmt.Sprintf("the results of task %s have a symbolic link to a file that is not among them", source), Detail: link, Final: true}
	}
	return size, err
}

// unpackError turns an error that another attempt would meet, too, into an *InputError.
func unpackError(g bundle.Graft, err error) error {
	if c, ok := errors.AsType[*bundle.Collision](err); ok {
		first := "--send or another source"
		if c.First != "" {
			first = "task " + c.First
		}
		return &InputError{Why: fmt.Sprintf("%s and task %s both bring one path", first, c.Second), Detail: c.Path, Final: true}
	}
	if f, ok := errors.AsType[*core.Fault](err); ok && f.Code == core.CodeBadInput {
		return &InputError{Why: fmt.Sprintf("the results of task %s cannot be taken whole", g.Source), Detail: f.Message, Final: true}
	}
	return err
}
