package blobs

import (
	"context"
	"sync"
	"time"
)

const (
	// sending is how many pieces are on their way to one group at a time: so the first of them
	// are soon whole where they go, and are passed on. Nobody waits longer than sendingWait
	// for that: some who get one may be slow, or without power.
	sending     = 4
	sendingWait = 2 * time.Second
)

type groupKey struct{}

// WithGroup returns the context for a request whose pieces use the slots of a group, such as a pool
// of workers. Peers that stop reading then delay only their own group. Other requests are in the group "".
func WithGroup(ctx context.Context, group string) context.Context {
	return context.WithValue(ctx, groupKey{}, group)
}

// sendSlots limits the pieces that are being sent to each group. The zero value is ready for use.
type sendSlots struct {
	mu     sync.Mutex
	groups map[string]*slotGroup
}

type slotGroup struct {
	slots chan struct{}
	users int // requests that hold a slot or want one
}

// run calls send when the group of ctx has a free slot, after sendingWait, or when ctx ends.
func (s *sendSlots) run(ctx context.Context, send func()) {
	name, _ := ctx.Value(groupKey{}).(string)
	g := s.join(name)
	defer s.leave(name, g)
	late := time.NewTimer(sendingWait)
	defer late.Stop()
	select {
	case g.slots <- struct{}{}:
		defer func() { <-g.slots }()
	case <-late.C:
	case <-ctx.Done():
	}
	send()
}

func (s *sendSlots) join(name string) *slotGroup {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.groups == nil {
		s.groups = map[string]*slotGroup{}
	}
	if s.groups[name] == nil {
		s.groups[name] = &slotGroup{slots: make(chan struct{}, sending)}
	}
	s.groups[name].users++
	return s.groups[name]
}

func (s *sendSlots) leave(name string, g *slotGroup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	g.users--
	if g.users == 0 {
		delete(s.groups, name)
	}
}
