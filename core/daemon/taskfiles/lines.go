package taskfiles

import (
	"context"
	"errors"
	"io"
	"net/netip"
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
	// maxLists is how many lists of lines are cached. All but the newest take at most items.MaxBytes.
	maxLists = 16
	// maxWhole is the largest bundle that is fetched whole for the files of one line.
	maxWhole = 32 << 20
	// wholeShare is how many times its size the disk must have left for that, or else the lines would lack room.
	wholeShare = 10
)

// A lineCache holds the parsed lines of recent tasks.
type lineCache struct {
	mu       sync.Mutex
	lists    []cachedList // the most recently used first
	assigned sync.Map     // the items.Item of each prepared attempt that has not started, by core.Fence
}

type cachedList struct {
	id blobs.ID
	*items.List
}

// get returns a cached list, or nil.
func (c *lineCache) get(id blobs.ID) *items.List {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.lists, func(l cachedList) bool { return l.id == id })
	if i < 0 {
		return nil
	}
	found := c.lists[i]
	copy(c.lists[1:i+1], c.lists[:i])
	c.lists[0] = found
	return found.List
}

// add caches a list, and evicts the least recently used ones.
func (c *lineCache) add(id blobs.ID, list *items.List) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lists = slices.Insert(c.lists, 0, cachedList{id, list})
	for n, size := 1, 0; n < len(c.lists); n++ {
		if size += c.lists[n].Size(); size > items.MaxBytes || n == maxLists {
			c.lists = slices.Delete(c.lists, n, len(c.lists))
		}
	}
}

// Items implements control.Files.
func (m *Manager) Items(ctx context.Context, blob *wire.Blob) (*items.List, error) {
	id := blobs.ID(blob.GetId())
	if list := m.lines.get(id); list != nil {
		return list, nil
	}
	if err := m.fetch(ctx, id); err != nil {
		return nil, err
	}
	r, err := m.store.Read(id)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // it was only read
	b, err := io.ReadAll(io.LimitReader(contextReader{ctx, r}, items.MaxBytes+1))
	if err != nil {
		return nil, err
	}
	list, err := items.Parse(b)
	if err != nil {
		return nil, core.Faultf(core.CodeBadInput, "%v", err)
	}
	m.lines.add(id, list)
	return list, nil
}

// PrepareCached prepares an attempt that needs only a cached line, and reports whether it did.
// It does not block.
func (m *Manager) PrepareCached(fence core.Fence, spec *wire.Spec) bool {
	id := spec.GetItems().GetId()
	if len(id) != len(blobs.ID{}) || spec.Files != nil || spec.Input != nil || spec.Environment != nil {
		return false
	}
	list := m.lines.get(blobs.ID(id))
	if list == nil {
		return false
	}
	item, ok := list.At(elementOf(spec))
	if ok {
		m.lines.assigned.Store(fence, item)
	}
	return ok
}

// elementOf returns the number of the element that a spec was made for, or 0.
func elementOf(spec *wire.Spec) uint32 {
	for _, kv := range slices.Backward(spec.GetEnv()) {
		if word, ok := strings.CutPrefix(kv, ledger.EnvArrayIndex+"="); ok {
			n, _ := strconv.ParseUint(word, 10, 32)
			return uint32(n)
		}
	}
	return 0
}

// Item returns the line of the element that a spec was made for, or the zero value if the task has
// no lines.
func (m *Manager) Item(ctx context.Context, spec *wire.Spec) (items.Item, error) {
	if spec.GetItems() == nil {
		return items.Item{}, nil
	}
	list, err := m.Items(ctx, spec.Items)
	if err != nil {
		return items.Item{}, err
	}
	item, _ := list.At(elementOf(spec)) // without it, the attempt would not have started
	return item, nil
}

// prepareElement prepares an attempt of a task with lines.
func (m *Manager) prepareElement(ctx context.Context, a Attempt) error {
	list, err := m.Items(ctx, a.Spec.Items)
	if err != nil {
		return err
	}
	item, ok := list.At(elementOf(a.Spec))
	if !ok {
		return core.Faultf(core.CodeBadInput, "there is no line for element %d", elementOf(a.Spec))
	}
	if files := a.Spec.Files; len(files.GetId()) == 0 || list.Common == files.Size {
		err = m.prepareWhole(ctx, a)
	} else {
		err = m.unpackItem(ctx, a, list.Common, item)
	}
	if err == nil {
		m.lines.assigned.Store(a.Fence, item)
	}
	return err
}

// unpackItem unpacks the first common bytes of a bundle, which all lines share, and the files
// of one line.
func (m *Manager) unpackItem(ctx context.Context, a Attempt, common uint64, item items.Item) error {
	id := blobs.ID(a.Spec.Files.Id)
	isSmall := a.Spec.Files.Size <= maxWhole
	if isSmall && !m.store.Has(id) && m.store.Room(wholeShare*int64(a.Spec.Files.Size)) == nil { // ReadRanges checks what it reads
		if err := m.fetch(ctx, id); err != nil {
			return err
		}
	}
	c, err := m.cluster(ctx, false)
	if err != nil {
		return err
	}
	switch {
	case item.Size == 0 && common == 0:
		return m.unpack(ctx, a, source{})
	case item.Size == 0: // the common files end the archive
		common += bundle.End
	}
	ranges := []blobs.Range{{Size: common, Shared: true}, {From: item.From, Size: item.Size}}
	return m.search(c, id, func(sources []netip.AddrPort) error {
		r, err := m.Fetcher.ReadRanges(ctx, id, sources, ranges...)
		if err != nil {
			return err
		}
		defer func() { _ = r.Close() }() // it was only read
		return m.unpack(ctx, a, source{r: r, size: common + item.Size, shared: common})
	})
}

// ReleaseLine forgets the line and the environment of an attempt that will not start.
func (m *Manager) ReleaseLine(fence core.Fence) {
	m.lines.assigned.Delete(fence)
	m.environments.Delete(fence)
}

// FillLine returns the spec of a prepared attempt with its line in the arguments and the
// environment, and forgets the line. It returns an error if the command would be too long,
// or if the line lacks a column.
func (m *Manager) FillLine(fence core.Fence, spec *wire.Spec) (*wire.Spec, error) {
	if spec.GetItems() == nil {
		return spec, nil
	}
	assigned, _ := m.lines.assigned.LoadAndDelete(fence)
	item, _ := assigned.(items.Item)
	if !item.Columns.Matches(spec.Columns.GetSeparator(), spec.Columns.GetNames()) {
		return nil, errors.New("the task and its lines have different columns")
	}
	if err := items.ExpansionFor(item.Columns, slices.Concat(spec.Argv, spec.Args)).Check(item); err != nil {
		return nil, err
	}
	out := proto.CloneOf(spec)
	out.Env = append(out.Env, ledger.EnvArrayIndex+"="+strconv.FormatUint(uint64(item.N), 10))
	if item.Line == nil { // it repeats an element of an array, whose command has no placeholders
		return out, nil
	}
	item.FillAll(out.Argv)
	item.FillAll(out.Args)
	out.Env = append(out.Env, ledger.EnvArrayItem+"="+string(item.Line))
	return out, nil
}
