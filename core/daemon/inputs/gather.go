package inputs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"hb/core"
	"hb/core/bundle"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/fetch"
	"hb/core/items"
	"hb/core/node/status"
	"hb/core/text/glob"
	"hb/core/wire"
)

const (
	// readAhead is how much of a result is read while another is being unpacked. Most results are smaller, so their
	// round trips overlap.
	readAhead = 1 << 20
	// maxList is the longest list of lost elements in an error, in bytes. A record has little room for it.
	maxList = 750
)

// A plan has what each --from of a task takes for one attempt.
type plan []*gathering

// plan chooses the results that a task or an element takes.
func (s *Service) plan(ctx context.Context, id core.TaskID) (plan, error) {
	t, err := s.taker(ctx, id)
	if err != nil {
		return nil, passing(err)
	}
	own, err := s.itemOf(ctx, t)
	if err != nil {
		return nil, passing(err)
	}
	whole, err := s.task(ctx, ledger.WholeID(t))
	if err != nil {
		return nil, passing(err)
	}
	began := max(whole.SubmittedNanos, whole.ReleasedNanos)
	var p plan
	for _, from := range t.Spec.From {
		g := &gathering{Service: s, task: t, from: from, began: began}
		if err := g.choose(ctx, own); err != nil {
			return nil, err
		}
		p = append(p, g)
	}
	return p, nil
}

// run reads and unpacks the inputs of the plan for a worker of a pool, or for this member if pool is empty.
func (p plan) run(ctx context.Context, pool string, unpack unpacker) error {
	for _, g := range p {
		g.slots = g.slotsOf(route{from: g.sourcePool(), to: pool})
		g.unpack = unpack
		if err := g.run(ctx); err != nil {
			return err
		}
	}
	return nil
}

// itemOf returns the line or the number of an element of a list or an array, or else the zero value.
func (s *Service) itemOf(ctx context.Context, t *wire.Task) (items.Item, error) {
	switch {
	case t.Spec.Array == 0:
		return items.Item{}, nil
	case t.Spec.Items == nil:
		return items.Item{N: t.N}, nil
	}
	list, err := s.o.Files.Items(ctx, t.Spec.Items)
	if err != nil {
		return items.Item{}, err
	}
	item, _ := list.At(t.N) // without it, the attempt fails before it asks for its inputs
	return item, nil
}

// A gathering reads what one --from takes for one attempt.
type gathering struct {
	*Service
	task *wire.Task // that takes the results
	from *wire.Source
	// began is when the task was let go, in Unix nanoseconds. All its elements and attempts take the results of
	// that moment, unless needsNewer says otherwise.
	began int64

	src *source
	fetch.Selection
	exclude []string

	slots  chan struct{}
	unpack unpacker
	found  atomic.Bool // some input exists

	mu      sync.Mutex // held during unpack
	lost    []int      // the elements of the catalog whose results are lost
	whyLost error      // the first reason
}

// choose selects the inputs for an element with the given item.
func (g *gathering) choose(ctx context.Context, own items.Item) (err error) {
	g.src, err = g.source(ctx, g.from)
	if err != nil {
		return err
	}
	if g.needsNewer(ctx) {
		g.began = math.MaxInt64
	}
	g.Selection, err = g.src.catalog.Select(g.from.Path, own)
	if none, ok := errors.AsType[*fetch.NoResult](err); ok {
		return final(fmt.Sprintf("no element of task %s has this line, or this path among its results", g.from.Name()), none.Path)
	}
	if err != nil {
		return final(fmt.Sprintf("the path for task %s is not valid", g.from.Name()), err.Error())
	}
	patterns := g.task.Spec.GetFetch().GetExclude()
	if g.from.Path == "" {
		patterns = slices.Concat(g.src.task.Spec.GetFetch().GetExclude(), patterns)
	}
	for _, pattern := range patterns {
		g.exclude = append(g.exclude, glob.Normalize(pattern))
	}
	return nil
}

// needsNewer reports whether some of the results from the task's beginning have been made again, and were only on a
// machine that is not up. The attempt then takes the newest of all results, and not a mixture.
func (g *gathering) needsNewer(ctx context.Context) bool {
	if g.src.lastEnd <= g.began {
		return false
	}
	asked := map[uint64]bool{}
	for i := range g.src.units {
		record := g.preferred(i)
		last := lastAttempt(record)
		if record == g.src.record(i) || last.Result.GetCopies() > 0 || asked[last.Node] {
			continue
		}
		asked[last.Node] = true
		view, err := service.Ask[status.MembersView](ctx, g.env, status.GetMembers{Of: []core.NodeID{core.NodeID(last.Node)}})
		if err == nil && (len(view.Members) == 0 || view.Members[0].Status != core.Alive && view.Members[0].Status != core.Suspect) {
			return true
		}
	}
	return false
}

// run reads and unpacks the inputs. If some are lost, it looks at all others, so that one retry can make them again.
func (g *gathering) run(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var readers sync.WaitGroup
	for _, input := range g.Inputs {
		select {
		case g.slots <- struct{}{}:
			readers.Go(func() {
				defer func() { <-g.slots }()
				if err := g.take(ctx, input); err != nil {
					stop(err)
				}
			})
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			break
		}
	}
	readers.Wait()
	if len(g.lost) > 0 {
		return g.lostError()
	}
	if ctx.Err() == nil && len(g.Inputs) > 0 && !g.found.Load() {
		return g.absent(g.Inputs[0])
	}
	return context.Cause(ctx)
}

// sourcePool returns the pool of a worker that has made one of the inputs, or "" if members have made them all.
func (g *gathering) sourcePool() string {
	for _, input := range g.Inputs {
		for _, l := range input {
			if pool := lastAttempt(g.preferred(l.Element)).Pool; pool != "" {
				return pool
			}
		}
	}
	return ""
}

// preferred returns the record of the run whose results an element of the catalog is to give.
func (g *gathering) preferred(element int) *wire.Task {
	return g.src.units[element].SuccessBy(g.began).Record
}

// take unpacks one input from the first of its locations that exists.
func (g *gathering) take(ctx context.Context, input fetch.Input) error {
	for _, l := range input {
		record := g.preferred(l.Element)
		filter := bundle.Filter{Pattern: l.Pattern, Exclude: g.exclude}
		body, err := g.o.Left(ctx, record, control.FileQuery{Path: l.Path, Filter: filter, Skip: true, Whole: true})
		fault, _ := errors.AsType[*core.Fault](err)
		switch {
		case err == nil:
			g.found.Store(true)
			return g.read(g.graft(record, l), body)
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case fault == nil || fault.Code != core.CodeUnheard && fault.Code != core.CodeIO:
			return g.away(ctx, record, err)
		case fault.Cause == core.CauseNoSuchFile:
		case record != g.src.record(l.Element): // taking only this file from the newer run would mix the two
			why := "results of task %s are lost, and a retry has newer ones (to go on with those: hb task retry --failed %v)"
			return final(fmt.Sprintf(why, g.from.Name(), ledger.WholeID(g.task)), err.Error())
		default:
			g.noteLost(l.Element, err)
			return nil
		}
	}
	if g.Any {
		return nil
	}
	return g.absent(input)
}

// graft says where a location of a record goes.
func (g *gathering) graft(record *wire.Task, l fetch.Location) bundle.Graft {
	graft := bundle.Graft{Source: ledger.Name(record), Path: l.Path, Folder: l.Folder}
	graft.Filter = bundle.Filter{Pattern: l.Pattern, Exclude: g.exclude}
	if g.Any && bundle.IsPattern(g.from.Path) {
		graft.Group = g.from.Word()
	}
	return graft
}

// absent returns the error for an input that exists at none of its locations.
func (g *gathering) absent(input fetch.Input) error {
	return final(fmt.Sprintf("task %s has succeeded without leaving a file", ledger.Name(g.preferred(input[0].Element))), input[0].Path)
}

// read unpacks a bundle, unless the attempt fails anyway, and closes it.
func (g *gathering) read(graft bundle.Graft, body io.ReadCloser) error {
	defer func() { _ = body.Close() }() // it was only read
	var start bytes.Buffer
	if _, err := start.ReadFrom(io.LimitReader(body, readAhead)); err != nil {
		return cutOff(graft)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.lost) > 0 {
		return nil
	}
	return g.unpack(graft, io.MultiReader(&start, sourceReader{body, graft}))
}

// cutOff returns the error for a transfer that has broken off. It leaves out the cause, which may name a file.
func cutOff(graft bundle.Graft) error {
	return passing(fmt.Errorf("the transfer of the results of task %s has broken off", graft.Source))
}

// A sourceReader marks its errors as those of the transfer, and not of the bundle.
type sourceReader struct {
	r     io.Reader
	graft bundle.Graft
}

// Read implements io.Reader.
func (s sourceReader) Read(b []byte) (int, error) {
	n, err := s.r.Read(b)
	if err != nil && err != io.EOF {
		err = cutOff(s.graft)
	}
	return n, err
}

// away returns the error for results that cannot be read now. It names the machines that are down and may
// have them.
func (g *gathering) away(ctx context.Context, record *wire.Task, cause error) error {
	e := passing(fmt.Errorf("the results of task %s cannot be read now: %w", ledger.Name(record), cause))
	last := lastAttempt(record)
	own, _ := service.Ask[status.MembersView](ctx, g.env, status.GetMembers{Of: []core.NodeID{core.NodeID(last.Node)}}) // empty if the node is stopping
	machines := own.Members
	hasLeft := len(machines) == 0 || machines[0].Status == core.Left
	if hasLeft || last.Result.GetCopies() > 0 {
		members, _ := service.Ask[status.MembersView](ctx, g.env, status.GetMembers{})
		machines = append(machines, members.Members...)
	}
	for _, m := range machines {
		if m.Status == core.Dead {
			e.Awaits = append(e.Awaits, m.ID)
		}
	}
	return e
}

func lastAttempt(t *wire.Task) *wire.Attempt { return t.Attempts[len(t.Attempts)-1] }

// noteLost records that the results of an element of the catalog are lost.
func (g *gathering) noteLost(element int, cause error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lost = append(g.lost, element)
	if g.whyLost != nil {
		return
	}
	g.whyLost = cause
	if cause != error(taskfiles.ErrLeft) {
		return
	}
	// The other lines of a list that takes these results would otherwise each name another retry.
	gone := lastAttempt(g.src.record(element)).Node
	for i := range g.src.units {
		if a := lastAttempt(g.src.record(i)); a.Node == gone && a.Result.GetCopies() == 0 {
			g.lost = append(g.lost, i)
		}
	}
}

// lostError returns the error that names the retry which makes the lost results again.
func (g *gathering) lostError() error {
	if g.src.task.Spec.All && g.whyLost == error(taskfiles.ErrLeft) { // no retry can run on that machine
		return final(fmt.Sprintf("results of task %s are lost with their machine; submit both tasks again", g.from.Name()), "")
	}
	var numbers []uint32
	for _, i := range g.lost {
		numbers = append(numbers, g.src.units[i].N)
	}
	slices.Sort(numbers)
	numbers = slices.Compact(numbers)
	retry := "hb task retry "
	if numbers[0] > 0 {
		list := items.FormatNumbers(numbers)
		if len(list) > maxList { // the next attempt names the others
			list = list[:strings.LastIndexByte(list[:maxList], ',')]
		}
		retry += "--only " + list + " "
	}
	retry += ledger.Name(g.src.task)
	why := fmt.Sprintf("results of task %s are lost (to make them again: %s; to go on: hb task retry --failed %v)",
		g.from.Name(), retry, ledger.WholeID(g.task))
	return final(why, g.whyLost.Error())
}
