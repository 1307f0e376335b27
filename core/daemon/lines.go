package daemon

import (
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/bundle"
	"hb/core/consensus/ledger"
	"hb/core/files/blobs"
	"hb/core/items"
	"hb/core/wire"
)

const (
	// mostLists is of how many tasks the items are held in memory, and mostListed how many
	// bytes all but the newest may take.
	mostLists  = 16
	mostListed = items.MaxBytes
	// wholeMost is the largest bundle that a member gets as a whole although it needs only
	// the files of some items: small files share pieces anyway.
	wholeMost = 32 << 20
)

// lines are the items of the elements that run here. Those of many are read once.
type lines struct {
	files  *files
	lender *blobs.Lender

	mu    sync.Mutex
	lists []list                    // the one that was used last first
	given map[core.Fence]items.Item // to attempts that have not begun
}

// list is what a task's blob of items has.
type list struct {
	id blobs.ID
	*items.List
}

func newLines(f *files) *lines {
	return &lines{files: f, lender: blobs.NewLender(f.fetcher), given: map[core.Fence]items.Item{}}
}

// find gives the items of a task, if they are in memory.
func (l *lines) find(id blobs.ID) *items.List {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := slices.IndexFunc(l.lists, func(l list) bool { return l.id == id })
	if at < 0 {
		return nil
	}
	found := l.lists[at]
	copy(l.lists[1:at+1], l.lists[:at])
	l.lists[0] = found
	return found.List
}

// keep holds the items of a task in memory, in the place of those that were not used for
// longest.
func (l *lines) keep(id blobs.ID, all *items.List) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lists = slices.Insert(l.lists, 0, list{id, all})
	for n, took := 1, 0; n < len(l.lists); n++ {
		if took += l.lists[n].Size(); took > mostListed || n == mostLists {
			l.lists = slices.Delete(l.lists, n, len(l.lists))
		}
	}
}

// give notes the item of an attempt until that begins.
func (l *lines) give(f core.Fence, i items.Item) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.given[f] = i
}

// take gives it, and forgets it.
func (l *lines) take(f core.Fence) (items.Item, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i, is := l.given[f]
	delete(l.given, f)
	return i, is
}

// atHand gives an attempt its item if that is all it needs, and is in memory.
func (l *lines) atHand(g *wire.Grant) bool {
	id := g.Spec.GetItems().GetId()
	if len(id) != len(blobs.ID{}) || g.Spec.Files != nil || g.Spec.Input != nil {
		return false
	}
	all := l.find(blobs.ID(id))
	if all == nil {
		return false
	}
	i, is := all.At(elementOf(g.Spec))
	if is {
		l.give(core.Fence(g.Fence), i)
	}
	return is
}

// elementOf is the number of the element that a spec was made for; 0: it says none.
func elementOf(spec *wire.Spec) uint32 {
	for _, kv := range slices.Backward(spec.GetEnv()) {
		if word, is := strings.CutPrefix(kv, ledger.EnvArrayIndex+"="); is {
			n, _ := strconv.ParseUint(word, 10, 32)
			return uint32(n)
		}
	}
	return 0
}

// fill gives the spec of an attempt that begins, with its item in it.
func (l *lines) fill(fence uint64, spec *wire.Spec) *wire.Spec {
	if spec.GetItems() == nil {
		return spec
	}
	i, _ := l.take(core.Fence(fence)) // it has one, or else no files were fetched for it
	return filled(spec, i)
}

// filled is a spec with an item in the places that it has for one.
func filled(spec *wire.Spec, i items.Item) *wire.Spec {
	out := proto.CloneOf(spec)
	for _, words := range [][]string{out.Argv, out.Args} {
		for n, word := range words {
			words[n] = i.Fill(word)
		}
	}
	out.Env = append(out.Env, ledger.EnvArrayIndex+"="+strconv.FormatUint(uint64(i.N), 10))
	if i.Line != nil {
		out.Env = append(out.Env, ledger.EnvArrayItem+"="+string(i.Line))
	}
	return out
}

// items gives those of a task, from the disk or another member.
func (l *lines) items(ctx context.Context, blob *wire.Blob) (*items.List, error) {
	id := blobs.ID(blob.GetId())
	if all := l.find(id); all != nil {
		return all, nil
	}
	if err := l.files.prepare(ctx, 0, &wire.Spec{Input: blob}, account{}); err != nil {
		return nil, err
	}
	r, err := l.files.store.Read(id)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	b, err := io.ReadAll(io.LimitReader(whileNeeded{ctx, r}, items.MaxBytes+1))
	if err != nil {
		return nil, err
	}
	all, err := items.Parse(b)
	if err != nil {
		return nil, core.Faultf(core.CodeBadInput, "%v", err)
	}
	l.keep(id, all)
	return all, nil
}

// Items is control.Files'.
func (d *daemon) Items(ctx context.Context, blob *wire.Blob) (*items.List, error) {
	return d.tasks.lines.items(ctx, blob)
}

// bring brings what an attempt of an element needs to this machine.
func (l *lines) bring(g *wire.Grant, as account) {
	l.files.bringBy(g, func(ctx context.Context) error { return l.prepare(ctx, core.Fence(g.Fence), g.Spec, as) })
}

// prepare gets what an attempt of an element needs: its item, and of the files of its
// task those that are the item's own, and those for all.
func (l *lines) prepare(ctx context.Context, fence core.Fence, spec *wire.Spec, as account) error {
	all, err := l.items(ctx, spec.Items)
	if err != nil {
		return err
	}
	i, is := all.At(elementOf(spec))
	if !is {
		return core.Faultf(core.CodeBadInput, "there is no line for element %d", elementOf(spec))
	}
	if own := spec.Files; len(own.GetId()) == 0 || all.Common == own.Size {
		err = l.files.prepare(ctx, fence, &wire.Spec{Files: own, Input: spec.Input}, as)
	} else {
		err = l.unpackFor(ctx, fence, own, all.Common, i, as)
	}
	if err == nil {
		l.give(fence, i)
	}
	return err
}

// unpackFor unpacks the files of one item, behind those for all, in the directory of an
// attempt.
func (l *lines) unpackFor(ctx context.Context, fence core.Fence, own *wire.Blob, common uint64, i items.Item, as account) error {
	id := blobs.ID(own.Id)
	if own.Size <= wholeMost && !l.files.store.Has(id) { // what is read of it is checked below
		if err := l.files.prepare(ctx, fence, &wire.Spec{Input: own}, as); err != nil {
			return err
		}
	}
	others, _, _, err := l.files.others(ctx, id)
	if err != nil {
		return err
	}
	switch {
	case i.Size == 0 && common == 0:
		return l.files.unpack(nil, 0, fence, as)
	case i.Size == 0: // then what is for all ends the archive
		common += bundle.End
	}
	var parts []io.Reader
	for _, at := range [][2]uint64{{0, common}, {i.From, i.Size}} {
		if at[1] == 0 {
			continue
		}
		r, err := l.lender.Range(ctx, id, callable(others), at[0], at[1])
		if err != nil {
			return err
		}
		defer r.Close()
		parts = append(parts, r)
	}
	return l.files.unpack(whileNeeded{ctx, io.MultiReader(parts...)}, common+i.Size, fence, as)
}
