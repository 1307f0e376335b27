package follow

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"hb/core/api"
	"hb/core/client"
)

// tailPrinter passes on only the last lines of each stream of each element.
type tailPrinter struct {
	printer
	ctx  context.Context // for flush
	most int
	kept map[uint32]*[2]tail
}

func (p *tailPrinter) event(ctx context.Context, e client.TaskEvent) error {
	switch e.Kind {
	case client.Printed:
		if p.kept[e.Element] == nil {
			p.kept[e.Element] = new([2]tail)
		}
		p.kept[e.Element][streamIndex(e.Output)].add(*e.Output, p.most)
		return nil
	case client.ElementEnded:
		if err := p.release(e.Element); err != nil {
			return err
		}
	}
	return p.printer.event(ctx, e)
}

// release prints what is kept of an element.
func (p *tailPrinter) release(element uint32) error {
	streams := p.kept[element]
	if streams == nil {
		return nil
	}
	delete(p.kept, element)
	for _, piece := range slices.Concat(streams[0].pieces, streams[1].pieces) {
		if err := p.printer.event(p.ctx, client.TaskEvent{Kind: client.Printed, Element: element, Output: &piece}); err != nil {
			return err
		}
	}
	return nil
}

func (p *tailPrinter) flush() (err error) {
	for _, element := range slices.Sorted(maps.Keys(p.kept)) {
		err = cmp.Or(err, p.release(element))
	}
	return cmp.Or(err, p.printer.flush())
}

// tail holds the pieces that make up the last lines of a stream.
type tail struct {
	pieces []api.Output
	breaks int // the line breaks in pieces
}

// add appends a piece, and drops all but the last most lines.
func (t *tail) add(piece api.Output, most int) {
	if len(piece.Data) == 0 {
		return
	}
	piece.Data = bytes.Clone(piece.Data)
	t.pieces = append(t.pieces, piece)
	t.breaks += bytes.Count(piece.Data, []byte("\n"))
	if !bytes.HasSuffix(piece.Data, []byte("\n")) {
		most-- // the unfinished line counts
	}
	for t.breaks > most && len(t.pieces) > 0 {
		first := &t.pieces[0]
		line, rest, found := bytes.Cut(first.Data, []byte("\n"))
		if found {
			t.breaks--
			first.Data, first.Offset, first.Gap = rest, first.Offset+uint64(len(line))+1, 0
		}
		if len(rest) == 0 {
			t.pieces = t.pieces[1:]
		}
	}
}
