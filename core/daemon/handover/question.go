package handover

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"slices"
	"time"

	"hb/core"
	"hb/core/daemon/taskfiles"
	"hb/core/files/copies"
	"hb/core/tasks/stored"
)

// A question says how sure a machine must be that it has a result. It is the query of the request.
type question string

const (
	isPresent question = ""      // the copy is here, and was not cut short
	willKeep  question = "keep"  // also, this member is not deleting copies
	isWhole   question = "whole" // also, all its bytes match their checksums
)

// askHas asks a machine which of some results it has. The limit is for each batch, and for isWhole
// begins anew whenever the machine reports progress.
func (s *Service) askHas(ctx context.Context, machine taskfiles.Peer, q question, keys []copies.Key, limit time.Duration) (all []bool, err error) {
	for batch := range slices.Chunk(keys, copies.BatchSize) {
		fences := make([]uint64, len(batch))
		for i, key := range batch {
			fences[i] = uint64(key.Fence())
		}
		var has []bool
		ctx, cancel := q.withLimit(ctx, limit)
		err := s.post(ctx, machine, "/copies?"+string(q), limit, fences, &has)
		cancel()
		if err != nil {
			return nil, err
		}
		if len(has) != len(batch) {
			return nil, fmt.Errorf("%s answers without a list of its copies", machine.Name())
		}
		all = append(all, has...)
	}
	return all, nil
}

func (q question) withLimit(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if q == isWhole {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, limit, fmt.Errorf("no answer within %s", core.FormatDuration(limit)))
}

// serveHas answers askHas.
func (s *Service) serveHas(w http.ResponseWriter, r *http.Request) {
	var fences []uint64
	if !readJSON(w, r, &fences) {
		return
	}
	q := question(r.URL.RawQuery)
	var damaged map[uint64]bool
	if q == isWhole {
		damaged = s.verifyAll(r.Context(), w, fences)
	}
	// Verifying takes long, so all that can change meanwhile is looked at afterwards.
	if s.copier.Leaving() {
		refuse(w, errLeaving)
		return
	}
	if q != isPresent && s.evicting.Load() {
		http.Error(w, errEvicting.Error(), http.StatusConflict)
		return
	}
	has := make([]bool, len(fences))
	for i, f := range fences {
		has[i] = !damaged[f] && s.has(core.Fence(f))
	}
	_ = json.NewEncoder(w).Encode(has) // a member that has gone asks again
}

// has reports whether the results of an attempt are here, as a copy or as the original.
func (s *Service) has(f core.Fence) bool { return s.store.has(f) || stored.Has(s.dataDir, f) }

// verifyAll reads some results, and returns those that it has not found whole. It reports its progress to w.
func (s *Service) verifyAll(ctx context.Context, w http.ResponseWriter, fences []uint64) (damaged map[uint64]bool) {
	progress := reportProgress(w, s.limits)
	defer progress.stop()
	damaged = map[uint64]bool{}
	for _, f := range fences {
		damaged[f] = ctx.Err() != nil || !s.verify(core.Fence(f), progress)
		progress.note()
	}
	return damaged
}

// verify reports whether this machine has a whole copy of a result, or the whole original.
func (s *Service) verify(f core.Fence, progress *progressReport) bool {
	if s.store.isIntact(f, progress) {
		return true
	}
	p := s.originals.plan(f)
	if p == nil {
		p = &plan{Fence: uint64(f)}
	}
	list, err := s.listResults(p)
	if err != nil || !stored.Has(s.dataDir, f) {
		return false
	}
	if p.Contents != 0 {
		return s.pack(progress, list) == nil && list.contents == p.Contents
	}
	if p.Sum == 0 {
		// hb 0.8 stored no checksum, so this original cannot be checked. A member answers no, which makes the asker
		// keep or make another copy. A worker answers yes, because it is asked only when no other copy is left.
		return s.worker
	}
	// The checksum of hb 0.12 also differs if holes have moved. The asker then keeps or makes another copy, too.
	sum := crc32.NewIEEE()
	return s.pack(io.MultiWriter(progress, sum), list) == nil && sum.Sum32() == p.Sum
}
