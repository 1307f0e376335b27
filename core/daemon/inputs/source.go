package inputs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/fetch"
	"hb/core/items"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/tasks/lineage"
	"hb/core/wire"
)

const (
	// pageSize is how many elements are read at a time.
	pageSize = 1000
	// cacheLife is how long a source is remembered, so that the lines of a list do not each read all its elements.
	cacheLife = time.Minute
)

// A source has the results of a task and its retries.
type source struct {
	task    *wire.Task     // never an element
	units   []lineage.Unit // one for each element of the catalog
	catalog *fetch.Catalog
	lastEnd int64 // when the last of its retries has ended, in Unix nanoseconds
}

// record returns the record whose last attempt has the newest results of an element of the catalog.
func (src *source) record(element int) *wire.Task { return src.units[element].Result().Record }

// A sourceCache holds the sources that were read lately. The zero value is empty.
type sourceCache struct {
	mu    sync.Mutex
	reads map[string]*sourceRead // by a key that changes with the records
}

type sourceRead struct {
	result func() (*source, error)
	expiry *time.Timer
}

// get returns the result of read, which it calls only if it has no source for the key.
func (c *sourceCache) get(key string, read func() (*source, error)) (*source, error) {
	c.mu.Lock()
	r := c.reads[key]
	if r == nil {
		r = &sourceRead{sync.OnceValues(read), time.AfterFunc(cacheLife, func() { c.drop(key) })}
		if c.reads == nil {
			c.reads = map[string]*sourceRead{}
		}
		c.reads[key] = r
	}
	r.expiry.Reset(cacheLife)
	c.mu.Unlock()
	src, err := r.result()
	if err != nil {
		c.drop(key)
	}
	return src, err
}

func (c *sourceCache) drop(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.reads, key)
}

// taker returns the record of the task that takes results. It reads linearizably, because a grant may arrive before
// the entries of the log that have led to it.
func (s *Service) taker(ctx context.Context, id core.TaskID) (*wire.Task, error) {
	return service.Ask[*wire.Task](ctx, s.env, tasks.Get{Task: id})
}

// task returns this node's record of a task, which is recent enough after a call of taker.
func (s *Service) task(ctx context.Context, id core.TaskID) (*wire.Task, error) {
	return service.Ask[*wire.Task](ctx, s.env, tasks.Get{Task: id, Stale: true})
}

// source returns the results that one --from may take.
func (s *Service) source(ctx context.Context, from *wire.Source) (*source, error) {
	t, err := s.task(ctx, core.TaskID(from.Task))
	if errors.Is(err, core.CodeError(core.CodeUnheard)) {
		return nil, final(fmt.Sprintf("task %s has expired or was deleted, with its results; submit both tasks again", from.Name()), "")
	}
	if err != nil {
		return nil, passing(err)
	}
	v, err := service.Ask[tasks.ListView](ctx, s.env, tasks.ListRetries{Original: ledger.OriginalOf(t)})
	if err != nil {
		return nil, passing(err)
	}
	retries := lineage.Counting(t, v.Tasks)
	key := fmt.Sprint(from.Name(), from.Path == "", v.Incomplete)
	for _, r := range append(retries, t) {
		key += fmt.Sprint(" ", r.Order, r.Final, r.Done)
	}
	return s.sources.get(key, func() (*source, error) { return s.readSource(from, t, retries, v.Incomplete) })
}

func final(why, detail string) *taskfiles.InputError {
	return &taskfiles.InputError{Why: why, Detail: detail, Final: true}
}

// readSource reads the elements of a task and its retries. Several attempts may wait for it, so it does not end
// with any of them. Incomplete says that the node may lack some retries.
func (s *Service) readSource(from *wire.Source, t *wire.Task, retries []*wire.Task, incomplete bool) (*source, error) {
	ctx := s.env.Context
	units, err := lineage.Units(reader{s}, t, retries)
	if err != nil {
		return nil, passing(err)
	}
	if from.Element > 0 {
		element, err := s.task(ctx, ledger.SourceID(from))
		if err != nil {
			return nil, passing(err)
		}
		units = slices.DeleteFunc(units, func(u lineage.Unit) bool { return !u.Has(element) })
	}
	src := &source{task: t}
	for _, retry := range retries {
		src.lastEnd = max(src.lastEnd, retry.EndedNanos)
	}
	for _, u := range units {
		switch {
		case u.Result().State == lineage.Succeeded:
			src.units = append(src.units, u)
		case u.Standing().State == lineage.Skipped:
		case incomplete:
			return nil, passing(errors.New("this member has not got all older records of tasks yet"))
		default: // the retry that had succeeded is gone
			return nil, final(fmt.Sprintf("a part of task %s has no successful run any more; repeat it with hb task retry --failed %s", from.Name(), ledger.Name(t)), "")
		}
	}
	elements, err := s.elementsOf(ctx, src.units)
	if err != nil {
		return nil, passing(err)
	}
	var rules []fetch.Rule
	for _, word := range t.Spec.GetFetch().GetPaths() {
		rule, _ := fetch.ParseRule(word) // it was checked when the task was submitted
		rules = append(rules, rule)
	}
	if from.Element > 0 && (from.Path != "" || len(rules) == 0) {
		rules = nil
		for i := range elements {
			elements[i].Alone = true // as in hb fetch
		}
	}
	src.catalog, err = fetch.NewCatalog(rules, elements)
	if err != nil {
		return nil, final(fmt.Sprintf("the --fetch of task %s is not valid for all its lines", from.Name()), err.Error())
	}
	return src, nil
}

// elementsOf returns the lines, numbers or machine names of units.
func (s *Service) elementsOf(ctx context.Context, units []lineage.Unit) ([]fetch.Element, error) {
	elements := make([]fetch.Element, len(units))
	for i, u := range units {
		elements[i].Item = u.Item
		if u.Machine == 0 {
			continue
		}
		view, err := service.Ask[status.MembersView](ctx, s.env, status.GetMembers{Of: []core.NodeID{u.Machine}})
		if err != nil {
			return nil, err
		}
		elements[i].Member = u.Machine.String()
		if len(view.Members) > 0 {
			elements[i].Member = view.Members[0].Name
		}
	}
	return elements, nil
}

// A reader implements lineage.Reader.
type reader struct{ *Service }

// Elements returns the records without their output, which would take much memory.
func (r reader) Elements(id core.TaskID) (elements []*wire.Task, err error) {
	for {
		page, err := service.Ask[tasks.ListView](r.env.Context, r.env, tasks.ListElements{Task: id, After: len(elements), Limit: pageSize})
		for _, t := range page.Tasks {
			elements = append(elements, withoutOutput(t))
		}
		if err != nil || len(page.Tasks) < pageSize {
			return elements, err
		}
	}
}

// Items implements lineage.Reader.
func (r reader) Items(blob *wire.Blob) (*items.List, error) {
	return r.o.Files.Items(r.env.Context, blob)
}

// withoutOutput returns what this package needs of the record of an element.
func withoutOutput(t *wire.Task) *wire.Task {
	short := &wire.Task{Id: t.Id, Parent: t.Parent, N: t.N, Target: t.Target, Spec: t.Spec, Status: t.Status, Reason: t.Reason}
	if n := len(t.Attempts); n > 0 {
		last := proto.CloneOf(t.Attempts[n-1])
		if last.Result != nil {
			last.Result.StdoutTail, last.Result.StderrTail = nil, nil
		}
		short.Attempts = []*wire.Attempt{last}
	}
	return short
}
