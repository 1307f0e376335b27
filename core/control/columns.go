package control

import (
	"context"
	"slices"

	"hb/core"
	"hb/core/api"
	"hb/core/items"
	"hb/core/wire"
)

// columnsFrom checks the columns of a client's spec, and converts them for the log.
func columnsFrom(s *api.Spec) (*wire.Columns, *core.Fault) {
	if s.Columns == nil {
		return nil, nil
	}
	if _, err := items.NewColumns(s.Columns.Separator, s.Columns.Names); err != nil {
		return nil, core.Faultf(core.CodeUsage, "columns: %v", err)
	}
	if s.Array == 0 {
		return nil, core.Faultf(core.CodeUsage, "columns are only for a task with lines")
	}
	return &wire.Columns{Separator: s.Columns.Separator, Names: s.Columns.Names}, nil
}

// columnsOf is the inverse of columnsFrom.
func columnsOf(w *wire.Columns) *api.Columns {
	if w == nil {
		return nil
	}
	return &api.Columns{Separator: w.Separator, Names: w.Names}
}

// checkColumns refuses a spec with columns unless its list has the same ones, and each line has those
// that the command needs.
func (s server) checkColumns(ctx context.Context, spec *wire.Spec) *core.Fault {
	files, ok := s.backend.(Files)
	if !ok || spec.Columns == nil {
		return nil
	}
	if len(spec.GetItems().GetId()) == 0 {
		return core.Faultf(core.CodeUsage, "columns are only for a task with lines")
	}
	list, err := files.Items(ctx, spec.Items)
	if err != nil {
		return nil // the elements report that
	}
	if !list.Columns().Matches(spec.Columns.Separator, spec.Columns.Names) {
		return core.Faultf(core.CodeBadInput, "the task and its lines have different columns")
	}
	expansion := items.ExpansionFor(list.Columns(), slices.Concat(spec.Argv, spec.Args))
	for n := range list.Len() {
		item, _ := list.At(uint32(n + 1))
		if err := expansion.CheckColumns(item); err != nil {
			return core.Faultf(core.CodeBadInput, "%v", err)
		}
	}
	return nil
}
