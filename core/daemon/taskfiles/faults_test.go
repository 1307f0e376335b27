package taskfiles

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/files/blobs"
	"hb/core/wire"
)

// storm is a time in which machines lose their power, disks are full and change bits, and
// streams break, while tasks are submitted that bring something.
type storm struct {
	*sites
	seed   uint64
	mu     sync.Mutex
	chance *rand.Rand
	fence  uint64
	known  []brings
}

// brings is a task that was acknowledged.
type brings struct {
	id       blobs.ID
	contents []byte
}

func (s *storm) upTo(n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.chance.IntN(n)
}

// one is a machine that has power; nil: the one that was looked at has none.
func (s *storm) one() (*site, *Manager) {
	one := s.all[s.upTo(len(s.all))]
	s.sites.mu.Lock()
	defer s.sites.mu.Unlock()
	if one.plug == nil {
		return nil, nil
	}
	return one, one.node
}

// submit has a task acknowledged, however long that takes, and runs it.
func (s *storm) submit(contents []byte) {
	for {
		pass(time.Duration(s.upTo(5000)) * time.Millisecond)
		_, node := s.one()
		if node == nil || node.makeRoom(int64(len(contents))) != nil {
			continue
		}
		id, _, err := node.store.Put(bytes.NewReader(contents), int64(len(contents)))
		if err != nil {
			continue
		}
		shared, err := node.share(node.o.Context, id, &wire.Spec{All: s.upTo(2) == 0})
		if err != nil || shared.AtRisk != "" {
			continue // the client hears of too few copies, and may want that; here none does
		}
		s.want(id, true)
		held := 0
		for _, one := range s.all {
			if one.disk.hasHad(id, contents) {
				held++
			}
		}
		if held < 2 {
			s.t.Errorf("seed %d: a task is acknowledged, and what it brings is on %d disks", s.seed, held)
		}
		s.mu.Lock()
		s.known = append(s.known, brings{id, contents})
		s.mu.Unlock()
		for _, node := s.one(); node == nil || s.run(node, id, contents) != nil; _, node = s.one() {
			pass(time.Duration(s.upTo(10)) * time.Second)
		}
		return
	}
}

// run brings what a task needs to a machine, and looks whether it is that.
func (s *storm) run(node *Manager, id blobs.ID, contents []byte) error {
	s.mu.Lock()
	s.fence++
	fence := core.Fence(s.fence)
	s.mu.Unlock()
	spec := &wire.Spec{Input: &wire.Blob{Id: id[:], Size: uint64(len(contents))}}
	if err := node.Prepare(node.o.Context, Attempt{Fence: fence, Spec: spec}); err != nil {
		return err
	}
	order := &wire.RunnerExec{Fence: uint64(fence)}
	node.SetPaths(order, spec)
	if b, err := os.ReadFile(order.Input); err == nil && !bytes.Equal(b, contents) {
		s.t.Errorf("seed %d: a task gets wrong bytes", s.seed)
	}
	return nil
}

// rage lets things go wrong for a while, and mends all in the end.
func (s *storm) rage(rotten *site) {
	s.cut, s.late, s.flip = 400, 200, 300
	for range 60 {
		pass(time.Duration(s.upTo(4000)) * time.Millisecond)
		one := s.all[s.upTo(len(s.all))]
		switch s.upTo(6) {
		case 0:
			if one.plug != nil {
				one.stop()
			}
		case 1, 2:
			if one.plug == nil {
				one.start()
			}
		case 3:
			one.disk.fill(true)
		case 4:
			one.disk.fill(false)
		case 5:
			rotten.disk.rot()
		}
	}
	s.sites.links.mu.Lock()
	s.cut, s.late, s.flip = 0, 0, 0
	s.sites.links.mu.Unlock()
	for _, one := range s.all {
		one.disk.fill(false)
		if one.plug == nil {
			one.start()
		}
	}
}

// Whatever happens to machines, disks and streams: no task gets a wrong byte, none is
// acknowledged before two disks have what it brings, and that is not lost with one of them;
// and what nothing refers to any more goes.
func TestWhatTasksBringOutlivesAllFaults(t *testing.T) {
	seeds := uint64(12)
	if testing.Short() {
		seeds = 2
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			real := time.Now()
			synctest.Test(t, func(t *testing.T) {
				pass(time.Until(real.Add(time.Hour))) // the times of files are the real ones
				s := &storm{sites: newSites(t, seed, 5), seed: seed, chance: rand.New(rand.NewPCG(seed, 3))}
				for _, one := range s.all {
					one.start()
				}
				var tasks sync.WaitGroup
				for n := range 6 {
					contents := noise(seed<<8+uint64(n), s.upTo(8*blobs.PieceSize))
					tasks.Go(func() { s.submit(contents) })
				}
				s.rage(s.all[s.upTo(len(s.all))])
				tasks.Wait()
				for _, task := range s.known {
					for _, one := range s.all {
						if err := s.run(one.node, task.id, task.contents); err != nil {
							t.Errorf("when all is well again a task cannot have what it brought: %v", err)
						}
					}
					s.want(task.id, false)
				}
				for _, one := range s.all {
					one.disk.fill(true) // then it goes soon
				}
				pass(blobs.AtLeast + 3*cleanEvery)
				for _, one := range s.all {
					if left := one.disk.files(); len(left) > 0 {
						t.Errorf("nothing refers to %v", left)
					}
					one.stop()
				}
			})
		})
	}
}
