package handover

import (
	"context"
	"net/http"
	"slices"
	"time"

	"hb/core"
	"hb/core/daemon/taskfiles"
	"hb/core/files/copies"
	"hb/core/tasks/runnerd"
)

// This file has what package retention needs to know before it deletes results.

// List implements results.Copies.
func (s *Service) List() ([]runnerd.Left, error) { return s.store.List() }

// IsOriginal implements results.Copies.
func (s *Service) IsOriginal(f core.Fence) bool { return s.originals.has(f) }

// Drop implements results.Copies.
func (s *Service) Drop(f core.Fence) error {
	s.originals.remove(f)
	s.copier.Tell(copies.Removed{Key: copies.ResultKey(f)})
	return s.store.Drop(f)
}

// Worth implements results.Copies.
func (s *Service) Worth(fences []uint64) []copies.Worth {
	worth := slices.Repeat([]copies.Worth{copies.Last}, len(fences))
	roster, err := s.currentRoster(s.env.Context)
	if s.worker || err != nil {
		return worth
	}
	found, _ := s.newSurvey(quickLimit).members(s.env.Context, fences) // in doubt each is the last
	for i, c := range found {
		worth[i] = copies.WorthOf(copies.ResultKey(core.Fence(fences[i])), roster.Self, c.Holders)
	}
	return worth
}

// DroppedEarly implements results.Copies.
func (s *Service) DroppedEarly() { s.dropped.Store(true) }

// announceDrops tells the other members if this one has deleted copies early, so that they replace them.
func (s *Service) announceDrops(ctx context.Context) {
	if time.Since(s.announced) < reviseEvery || !s.dropped.Swap(false) {
		return
	}
	s.announced = time.Now()
	s.suspect.Store(true)
	others, _ := s.files.Peers(ctx) // there are none if the node is stopping
	inParallel(others, func(member taskfiles.Peer) { s.notify(ctx, member, "/recount", nil) })
}

func (s *Service) serveRecount(http.ResponseWriter, *http.Request) {
	s.suspect.Store(true)
	s.copier.Tell(copies.Recount{})
}
