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

// A streamKey names one stream of one element.
type streamKey struct {
	element uint32
	stream  int
}

// A position is a place in the output of a task or an element.
type position struct {
	attempt uint32
	offset  uint64
}

// skippingPrinter passes on each stream from a position on.
type skippingPrinter struct {
	printer
	from map[streamKey]position
}

// skipToTail reads what a task has printed so far, and returns a printer that begins with the last lines
// of that. A stream that is followed does not tell where its past ends.
func skipToTail(ctx context.Context, task *client.TaskHandle, p printer, lines int) (printer, error) {
	from := map[streamKey]position{}
	tails := map[streamKey]tail{}
	for e, err := range task.FollowWith(ctx, client.FollowOptions{NoWait: true, NoReasons: true}) {
		if err != nil {
			return nil, err
		}
		if e.Kind != client.Printed {
			continue
		}
		key := streamKey{e.Element, streamIndex(e.Output)}
		t := tails[key]
		t.add(*e.Output, lines)
		tails[key] = t
		from[key] = position{e.Output.Attempt, e.Output.Offset + uint64(len(e.Output.Data))}
		if len(t.pieces) > 0 {
			from[key] = position{t.pieces[0].Attempt, t.pieces[0].Offset}
		}
	}
	return skippingPrinter{p, from}, nil
}

func (p skippingPrinter) event(ctx context.Context, e client.TaskEvent) error {
	if e.Kind != client.Printed {
		return p.printer.event(ctx, e)
	}
	piece := *e.Output
	from := p.from[streamKey{e.Element, streamIndex(&piece)}]
	if piece.Attempt == from.attempt && piece.Offset < from.offset {
		piece.Data = piece.Data[min(from.offset-piece.Offset, uint64(len(piece.Data))):]
		piece.Offset = from.offset
		piece.Gap = 0
	}
	if piece.Attempt < from.attempt || len(piece.Data) == 0 {
		return nil
	}
	e.Output = &piece
	return p.printer.event(ctx, e)
}
