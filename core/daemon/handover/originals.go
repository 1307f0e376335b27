package handover

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"sync"

	"hb/core"
	"hb/core/files/copies"
	"hb/core/tasks/stored"
	"hb/core/wire"
)

// A plan says what the archive of an attempt holds beside its output. It needs neither the task's
// record nor its lines, so a worker can pack the archive long after the attempt.
type plan struct {
	Fence   uint64   `json:"fence"`
	Task    []byte   `json:"task"`
	Ended   int64    `json:"ended"` // Unix nanoseconds
	Paths   []string `json:"paths,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
	Element uint32   `json:"element,omitempty"`
	Line    []byte   `json:"line"`
	// Separator and Names describe the columns of Line, if it has any.
	Separator string   `json:"separator,omitempty"`
	Names     []string `json:"names,omitempty"`
	// Length and Contents describe the results that a member has handed over, wherever their files have
	// holes. They are the length and the checksum of a bundle.Tally, or 0 if they are unknown.
	Length   int64  `json:"length,omitempty"`
	Contents uint64 `json:"contents,omitempty"`
	// Size and Sum are what hb 0.12 has stored instead: the size and the checksum of the archive, or 0.
	Size int64  `json:"size,omitempty"`
	Sum  uint32 `json:"sum,omitempty"`
	// Partial says that the members have an archive that lacks a file. Another cannot replace it.
	Partial bool `json:"partial,omitempty"`
}

func (p *plan) isUsable() bool { return p != nil && len(p.Task) == len(core.TaskID{}) && !p.Partial }

// planOf returns the plan for an attempt that has ended at a Unix time in nanoseconds.
func (s *Service) planOf(ctx context.Context, g *wire.Grant, ended int64) (*plan, error) {
	p := &plan{Fence: g.Fence, Task: g.Task, Ended: ended}
	named := g.Spec.GetFetch()
	if len(named.GetPaths()) == 0 || g.Spec.Files == nil {
		return p, nil
	}
	item, err := s.files.Item(ctx, g.Spec)
	if err != nil {
		return nil, err
	}
	p.Paths, p.Exclude, p.Element, p.Line = named.Paths, named.Exclude, item.N, item.Line
	p.Separator = item.Columns.Separator()
	p.Names = item.Columns.Names()
	return p, nil
}

// originals are the results of this machine's own attempts whose copies it must see to: on a worker
// those that no member has, and on a member all of --replicate. Each has a mark on the disk. While a
// member leaves, all its results count.
type originals struct {
	dataDir string
	owner   core.NodeID // 0 on a member

	mu      sync.Mutex
	marked  map[core.Fence]bool  // false: it is stranded
	unsaved map[core.Fence]*plan // the plans that are not on the disk
	loaded  bool
}

func newOriginals(dataDir string, owner core.NodeID) *originals {
	return &originals{dataDir: dataDir, owner: owner, marked: map[core.Fence]bool{}, unsaved: map[core.Fence]*plan{}}
}

// load reads the marks of earlier runs, once. The caller holds the lock.
func (o *originals) load() error {
	if o.loaded {
		return nil
	}
	fences, err := stored.MarkedOriginals(o.dataDir)
	for _, f := range fences {
		o.marked[f] = o.owner == 0 || o.isOwn(f)
	}
	o.loaded = err == nil
	return err
}

// isOwn reports whether a mark is of the worker's present identity. In doubt it is.
func (o *originals) isOwn(f core.Fence) bool {
	owner, _ := stored.ReadMark(o.dataDir, f)
	return owner == "" || owner == o.owner.String()
}

func (o *originals) isEmpty() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.load() == nil && len(o.marked) == 0
}

func (o *originals) has(f core.Fence) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.load() != nil || o.marked[f]
}

// list returns the originals that are still on the disk, and the number of stranded ones.
func (o *originals) list() (fences []core.Fence, stranded int, err error) {
	o.mu.Lock()
	err = o.load()
	marked := maps.Clone(o.marked)
	o.mu.Unlock()
	for f, own := range marked {
		switch {
		case !stored.Has(o.dataDir, f):
			o.remove(f)
		case own:
			fences = append(fences, f)
		default:
			stranded++
		}
	}
	return fences, stranded, err
}

// add marks an original. Without a plan it only counts, until an audit brings one.
func (o *originals) add(f core.Fence, p *plan) error {
	var encoded []byte
	if p != nil {
		encoded, _ = json.Marshal(p) // it has only numbers and strings
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.marked[f] = true
	delete(o.unsaved, f)
	err := stored.MarkOriginal(o.dataDir, o.owner, f, encoded)
	if err != nil {
		o.unsaved[f] = p
	}
	return err
}

// addUnsaved is add without a mark on the disk, so it lasts only while the node runs.
func (o *originals) addUnsaved(f core.Fence, p *plan) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.marked[f] = true
	o.unsaved[f] = p
}

// strand marks results that a worker may not read. It can neither hand them over nor give them to a
// fetch, so it gains nothing by staying up for them.
func (o *originals) strand(f core.Fence) error {
	const nobody core.NodeID = 0
	o.mu.Lock()
	defer o.mu.Unlock()
	o.marked[f] = false
	return stored.MarkOriginal(o.dataDir, nobody, f, nil)
}

func (o *originals) remove(f core.Fence) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, marked := o.marked[f]; marked {
		_ = stored.UnmarkOriginal(o.dataDir, f) // or else the next run of the node offers them again
	}
	delete(o.marked, f)
	delete(o.unsaved, f)
}

// plan returns the plan of an original, or nil. The marks of hb 0.7 have none.
func (o *originals) plan(f core.Fence) *plan {
	o.mu.Lock()
	defer o.mu.Unlock()
	p := o.unsaved[f]
	if p != nil {
		return p
	}
	_, encoded := stored.ReadMark(o.dataDir, f)
	if json.Unmarshal(encoded, &p) != nil {
		return nil
	}
	return p
}

// mark adds an original, and warns if its mark cannot be written.
func (s *Service) mark(f core.Fence, p *plan) {
	if err := s.originals.add(f, p); err != nil {
		s.warnRarely("this node cannot note on its disk that some of its results need copies: " + err.Error())
	}
}

// adopt makes this machine see to originals that an audit has found without copies.
func (s *Service) adopt(plans []*plan) {
	for _, p := range plans {
		if !p.isUsable() {
			continue
		}
		f := core.Fence(p.Fence)
		if !stored.Has(s.dataDir, f) {
			continue
		}
		if !s.originals.plan(f).isUsable() {
			s.mark(f, p)
		}
		s.copier.Tell(copies.Added{File: originalFile(f)})
	}
}

func (s *Service) serveAdopt(w http.ResponseWriter, r *http.Request) {
	var plans []*plan
	if readJSON(w, r, &plans) {
		s.adopt(plans)
	}
}

// originalFile describes an original, whose size is known only when it has been packed.
func originalFile(f core.Fence) copies.File {
	return copies.File{Key: copies.ResultKey(f), Pool: membersPool}
}

// OnlyHere returns how many attempts have results on this worker that the members lack and need. It
// reads the disk.
func (s *Service) OnlyHere() int {
	sending := s.Sending()             // first, because a hand-over that fails is marked before it ends
	fences, _, _ := s.originals.list() // retention reports the error
	fences = append(fences, sending...)
	slices.Sort(fences)
	return len(slices.Compact(fences))
}

// Stranded returns how many attempts have results here that this worker may not read, or that are from
// before the cluster forgot it. Nobody can fetch those, so they do not count in OnlyHere.
func (s *Service) Stranded() int {
	_, stranded, _ := s.originals.list()
	return stranded
}
