package handover

import (
	"context"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/consensus/ledger"
	"hb/core/daemon/service"
	"hb/core/files/blobs"
	"hb/core/files/copies"
	"hb/core/node/status"
	"hb/core/tasks/stored"
	"hb/core/tasks/workdir"
	"hb/core/text/glob"
	"hb/core/wire"
)

// A member that leaves treats all its results as if their tasks had --replicate. The log does not record
// that: readers look for a copy of any attempt whose member has departed.

// leave is like release, for a member that leaves the cluster. It also hands over the results of tasks
// without --replicate. Unless force is set, it hands over nothing if another member is too old to read
// those copies.
func (s *Service) leave(ctx context.Context, force bool) (left remainder, stay func()) {
	// A leave that was interrupted may still be removing its marks.
	select {
	case s.leaving <- struct{}{}:
	case <-ctx.Done():
		return unknownRemainder(ctx.Err()), func() {}
	}
	var marked []uint64
	unsearched := s.searchBeforeRelease(ctx, func(ctx context.Context) error {
		if err := s.adoptUnmarked(ctx); err != nil { // first, because those keep their marks
			return err
		}
		return s.eachOwnAttempt(ctx, func(t *wire.Task, a *wire.Attempt) {
			if f := core.Fence(a.Fence); isOnlyOnDisk(t, a) && !s.originals.has(f) {
				p, _ := s.planOfAttempt(ctx, t, a) // without one, the release names the task
				s.originals.addUnsaved(f, p)
				marked = append(marked, a.Fence)
			}
		})
	})
	older := s.olderMember(ctx)
	unreadable := older != "" && len(marked) > 0
	cancel := func() {}
	if force || !unreadable {
		left, cancel = s.passOn(ctx, true, unsearched)
	}
	if left.Why != "" && len(left.Fences) == 0 {
		left.Unlisted = true
	}
	if unreadable {
		left.Fences = append(left.Fences, marked...)
		left.Why = older + " runs an older hb, which cannot read their copies until it is upgraded"
	}
	return left, func() {
		for _, f := range marked { // so that a drain does not move them
			s.originals.remove(core.Fence(f))
			s.copier.Tell(copies.Removed{Key: copies.ResultKey(core.Fence(f))})
		}
		cancel()
		<-s.leaving
	}
}

// olderMember returns the name of another member that is up and below core.FeaturesLeftResults, or "".
func (s *Service) olderMember(ctx context.Context) string {
	view, _ := service.Ask[status.MembersView](ctx, s.env, status.GetMembers{}) // if that fails, so does the release
	for _, m := range view.Members {
		isUp := m.Status == core.Alive || m.Status == core.Suspect
		if m.Self || m.Pool != "" || m.Record == nil || !isUp {
			continue
		}
		if core.Features(m.Record.GetRow().GetFeatures()) < core.FeaturesLeftResults {
			return m.Name
		}
	}
	return ""
}

// isOnlyOnDisk reports whether a finished attempt may have output or --fetch files that the record of
// its task lacks.
func isOnlyOnDisk(t *wire.Task, a *wire.Attempt) bool {
	if a != lastAttempt(t) || t.Status != ledger.Succeeded {
		return true
	}
	return ledger.NeedsCopy(t.Spec, t.Result) || t.Result.OutputBytes > uint64(len(t.Result.StdoutTail))
}

// ownFences returns the sorted fences of the attempts that ran here and still have output or files on
// disk.
func (s *Service) ownFences() (fences []uint64, err error) {
	_, err = stored.In(s.dataDir).List(func(f core.Fence) bool {
		fences = append(fences, uint64(f))
		return true // its size is not needed
	})
	slices.Sort(fences)
	return slices.Compact(fences), err
}

// eachOwnAttempt visits the closed attempts that have left output or a directory on this member, and
// whose tasks have not expired.
func (s *Service) eachOwnAttempt(ctx context.Context, visit func(*wire.Task, *wire.Attempt)) error {
	fences, err := s.ownFences()
	if err != nil || len(fences) == 0 {
		return err
	}
	roster, err := s.currentRoster(ctx)
	if err != nil {
		return err
	}
	return s.eachKept(ctx, anyTask, func(page []*wire.Task) error {
		for _, t := range page {
			for _, a := range t.Attempts {
				_, listed := slices.BinarySearch(fences, a.Fence)
				isOwn := listed && core.NodeID(a.Node) == roster.Self
				if isOwn && a.Outcome != "" && stored.Has(s.dataDir, core.Fence(a.Fence)) {
					visit(t, a)
				}
			}
		}
		return ctx.Err()
	})
}

// soleFences returns the results on this member of which no other member is known to have a copy.
func (s *Service) soleFences(ctx context.Context, self core.NodeID) (sole []uint64, err error) {
	fences, err := s.ownFences()
	if err != nil {
		return nil, err
	}
	stored, err := s.store.List()
	if err != nil {
		return nil, err
	}
	for _, c := range stored {
		fences = append(fences, uint64(c.Fence))
	}
	found, err := s.newSurvey(answerLimit).members(ctx, fences)
	for i, c := range found {
		if slices.Equal(c.Holders, []core.NodeID{self}) {
			sole = append(sole, fences[i])
		}
	}
	return sole, err
}

// EndedBlobs returns the blobs that tasks need after their end and until they expire, each once. Those are
// the lines of all lists, without which no result can be fetched, and all that a task needs for its retry
// if it has not succeeded.
func (s *Service) EndedBlobs(ctx context.Context) ([]blobs.ID, error) {
	if s.worker || !s.files.HasBlobs() {
		return nil, nil
	}
	found := map[blobs.ID]bool{}
	note := func(page []*wire.Task) error {
		for _, t := range page {
			for _, id := range endedBlobsOf(t) {
				if len(id) == len(blobs.ID{}) {
					found[blobs.ID(id)] = true
				}
			}
		}
		return ctx.Err()
	}
	needsAny := func(t *wire.Task) bool { return len(endedBlobsOf(t)) > 0 }
	err := s.searchBeforeRelease(ctx, func(ctx context.Context) error { return s.eachKept(ctx, needsAny, note) })
	return slices.Collect(maps.Keys(found)), err
}

func endedBlobsOf(t *wire.Task) [][]byte {
	switch {
	case t.Status != ledger.Succeeded:
		return slices.Collect(ledger.BlobsOf(t.Spec))
	case t.Spec.GetItems() != nil:
		return [][]byte{t.Spec.Items.Id}
	}
	return nil
}

// OtherFiles implements control.Results.
func (s *Service) OtherFiles(ctx context.Context) (set api.ResultSet, err error) {
	if s.worker { // it has no records, and forgets what it has handed over
		return set, nil
	}
	err = s.searchBeforeRelease(ctx, func(ctx context.Context) error {
		set = api.ResultSet{}
		return s.eachOwnAttempt(ctx, func(t *wire.Task, a *wire.Attempt) {
			if t.Spec.GetFiles() == nil || a != lastAttempt(t) {
				return // no fetch reads its directory
			}
			if p, err := s.planOfAttempt(ctx, t, a); err != nil || s.hasOtherFiles(p) {
				addTask(&set, ledger.Name(t))
			}
		})
	})
	return set, err
}

// hasOtherFiles reports whether an attempt has created or changed a file that is not in its archive.
// It returns true if it cannot tell.
func (s *Service) hasOtherFiles(p *plan) (found bool) {
	list := newPackList(p)
	var parts []bundle.Part
	for _, t := range list.targets {
		for _, reading := range append(slices.Clone(t.Else), t) {
			filter := bundle.Filter{Pattern: glob.Normalize(reading.Pattern), Exclude: list.exclude}
			parts = append(parts, bundle.Part{Path: filepath.Clean(reading.Path), Filter: filter})
		}
	}
	dir := workdir.Path(s.dataDir, list.fence)
	sent := workdir.ReadManifest(s.dataDir, list.fence)
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error { // never fails
		if e == nil || err == nil && e.IsDir() { // a task may remove its own directory
			return nil
		}
		name, _ := filepath.Rel(dir, path)
		if slices.ContainsFunc(parts, func(p bundle.Part) bool { return p.Covers(name, false) }) {
			return nil
		}
		if info, err := e.Info(); err == nil && sent != nil && sent.Unchanged(name, info) {
			return nil
		}
		found = true
		return fs.SkipAll
	})
	return found
}
