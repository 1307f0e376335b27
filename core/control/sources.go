package control

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/fetch"
	"hb/core/tasks/lineage"
	"hb/core/wire"
)

// This file is --from: the tasks whose results a new task takes.

// sourcesFrom reads the words ID[:PATH] of a client.
func sourcesFrom(words []string) (sources []*wire.Source, _ *core.Fault) {
	for _, word := range words {
		name, path, hasPath := strings.Cut(word, ":")
		whole, _, _ := strings.Cut(name, ".")
		id, err := parseTask(name)
		switch {
		case err != nil:
			return nil, core.Faultf(core.CodeUnheard, "--from needs the ID of a task, and %q is none", name).WithHint("hb tasks lists the IDs")
		case hasPath && !filepath.IsLocal(path):
			return nil, core.Faultf(core.CodeUsage, "--from %s: a path inside that task's directory must follow the colon, like out/result", word)
		}
		source := &wire.Source{Task: id[:], Path: path}
		if whole != name {
			parent, _ := core.ParseTaskID(whole) // parseTask has checked both parts
			n, _ := strconv.ParseUint(name[len(whole)+1:], 10, 32)
			source.Task, source.Element = parent[:], uint32(n)
		}
		sources = append(sources, source)
	}
	return sources, nil
}

// sourceWords is the inverse of sourcesFrom.
func sourceWords(sources []*wire.Source) (words []string) {
	for _, source := range sources {
		words = append(words, source.Word())
	}
	return words
}

// resolveSources checks that the caller may have the results which a new task takes, and has the task wait
// for them.
func (s server) resolveSources(ctx context.Context, spec *wire.Spec) error {
	if len(spec.From) == 0 {
		return nil
	}
	r := records{s, ctx}
	spec.Follows = slices.Clone(spec.After)
	for _, source := range spec.From {
		t, err := r.source(source)
		if err != nil {
			return err
		}
		switch {
		case !callerOf(ctx).owns(t.Spec):
			return notYours(t, "left")
		case t.Spec.Files == nil || t.Spec.Place != nil:
			return fetch.NoDirectory(ledger.Name(t))
		}
		id, original := ledger.WholeID(t), ledger.OriginalOf(t)
		source.Task, source.Element, source.Original = id[:], t.N, original[:]
		spec.Follows = appendID(spec.Follows, t.Id)
		awaited, ended, err := r.awaitedFor(t)
		if err != nil {
			return err
		}
		spec.After = appendID(spec.After, awaited...)
		spec.AfterEnded = appendID(spec.AfterEnded, ended...)
	}
	return nil
}

// followRetries has a new task wait for the retries of the tasks in its --after that have not succeeded. It
// reports whether there are any.
func (s server) followRetries(ctx context.Context, spec *wire.Spec) (found bool) {
	r := records{s, ctx}
	var after [][]byte
	for _, id := range spec.After {
		awaited := [][]byte{id}
		t, err := r.task(core.TaskID(id))
		if err == nil && ledger.IsFinal(t.Status) && t.Status != ledger.Succeeded {
			awaited, _, err = r.awaitedFor(t)
		}
		if err != nil {
			return false
		}
		found = found || len(awaited) != 1 || !bytes.Equal(awaited[0], id)
		after = appendID(after, awaited...)
	}
	if found {
		spec.Follows, spec.After = ledger.Predecessors(spec), after
	}
	return found
}

// partialSources returns a warning for each source that is a retry of only a part of its original.
func (s server) partialSources(ctx context.Context, spec *wire.Spec) (warnings []string) {
	r := records{s, ctx}
	for _, source := range spec.From {
		if source.Element > 0 || bytes.Equal(source.Task, source.Original) {
			continue
		}
		retry, _ := r.task(core.TaskID(source.Task)) // without both records there is no warning
		original, _ := r.task(core.TaskID(source.Original))
		part, all := retry.GetSpec().GetArray(), original.GetSpec().GetArray()
		if part > 0 && part < all {
			warnings = append(warnings, fmt.Sprintf("--from %s takes only the %d of %d elements that this retry has repeated; --from %s takes the newest results of all",
				source.Name(), part, all, ledger.Name(original)))
		}
	}
	return warnings
}

// source returns the task or the element that a source names.
func (r records) source(source *wire.Source) (*wire.Task, error) {
	id := core.TaskID(source.Task)
	t, err := r.task(id)
	if err != nil || source.Element == 0 {
		return t, err
	}
	if t.Held || source.Element > t.Elements {
		return nil, core.Faultf(core.CodeUnheard, "task %v has no element %d, or has not started it", id, source.Element)
	}
	return r.task(ledger.ElementID(id, source.Element))
}

// awaitedFor returns the tasks that must succeed before t and its retries have all results. If they cannot get
// them any more, the list has a task that has failed. The log then refuses the new task, unless it has a key
// that is known. The tasks in ended only repeat what has succeeded, so their failure does no harm.
func (r records) awaitedFor(t *wire.Task) (ids, ended [][]byte, err error) {
	f, err := r.family(t)
	if err != nil || len(f.retries) == 0 {
		return [][]byte{t.Id}, nil, err
	}
	units, err := r.units(f)
	for _, u := range units {
		switch try := u.Standing(); {
		case try.State == lineage.Succeeded, try.State == lineage.Skipped:
		case u.Result().State == lineage.Succeeded:
			ended = appendID(ended, awaitedID(f, try))
		default:
			ids = appendID(ids, awaitedID(f, try))
		}
	}
	return ids, ended, err
}

// awaitedID returns the ID to wait for in place of a family's task or element, given a try of one of its units.
func awaitedID(f family, try lineage.Try) []byte {
	if f.named.N > 0 {
		return recordOf(try).Id
	}
	return try.Task.Id
}

// appendID adds the IDs that a list lacks.
func appendID(list [][]byte, ids ...[]byte) [][]byte {
	for _, id := range ids {
		if !slices.ContainsFunc(list, func(other []byte) bool { return string(other) == string(id) }) {
			list = append(list, id)
		}
	}
	return list
}
