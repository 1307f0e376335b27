package stream

import "time"

// recentFor is how long an ID is remembered at least. After twice that time it is forgotten, in
// case the peer has discarded the frame.
const recentFor = 30 * time.Second

// Recent holds the IDs of the frames that were recently written to one connection. Those arrive
// unless the connection breaks, so that copies of them would only fill the link. The zero value is
// empty.
type Recent struct {
	current, previous map[uint64]bool
	since             time.Time // when current was begun
}

// Add adds an ID, and reports whether it is new. 0 is always new.
func (r *Recent) Add(id uint64) bool {
	switch age := time.Since(r.since); {
	case age >= 2*recentFor:
		*r = Recent{current: map[uint64]bool{}, since: time.Now()}
	case age >= recentFor:
		*r = Recent{current: map[uint64]bool{}, previous: r.current, since: r.since.Add(recentFor)}
	}
	if r.current[id] || r.previous[id] {
		return id == 0
	}
	r.current[id] = true
	return true
}
