package handover

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/daemon/taskfiles"
	"hb/core/files/blobs"
)

const (
	// minSited is the size of a result after which a worker looks for a member at its own site.
	minSited = 1 << 20
	// siteAge is how long it relies on what it has found.
	siteAge = 10 * time.Minute
	// siteTrip is the longest round trip within a site.
	siteTrip = 5 * time.Millisecond
)

// A site holds the member to which a worker hands its results first. A member at another site might forward them
// back over the same link.
type site struct {
	mu       sync.Mutex
	member   core.NodeID // 0 if none is near
	searched time.Time
}

// nearMember returns the member at this worker's site, or 0.
func (s *Service) nearMember() core.NodeID {
	s.site.mu.Lock()
	defer s.site.mu.Unlock()
	return s.site.member
}

// refreshSite looks for a near member in the background, unless it has done so lately.
func (s *Service) refreshSite() {
	s.site.mu.Lock()
	defer s.site.mu.Unlock()
	if time.Since(s.site.searched) < siteAge {
		return
	}
	s.site.searched = time.Now()
	s.env.Go(func() {
		member := s.findNear()
		s.site.mu.Lock()
		defer s.site.mu.Unlock()
		s.site.member = member
	})
}

// findNear returns the first near member in this worker's usual order, or 0.
func (s *Service) findNear() core.NodeID {
	roster, err := s.files.Roster(s.env.Context)
	if err != nil || len(roster.Others) < 2 {
		return 0
	}
	members := taskfiles.Rank(uint64(roster.Self), roster.Others)
	if i := slices.IndexFunc(members[:min(len(members), fanOut)], s.isNear); i >= 0 {
		return members[i].ID
	}
	return 0
}

// isNear times a request that members of all versions answer at once. The first one also has to connect.
func (s *Service) isNear(member taskfiles.Peer) bool {
	ctx, cancel := context.WithTimeout(s.env.Context, time.Second)
	defer cancel()
	for range 4 {
		began := time.Now()
		answer, err := s.files.Call(ctx, member, taskfiles.Request{Path: fmt.Sprintf("/blobs/%v/from", blobs.ID{})})
		if err != nil {
			return false
		}
		_ = answer.Body.Close() // it is empty
		if time.Since(began) < siteTrip {
			return true
		}
	}
	return false
}
