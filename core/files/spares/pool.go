package spares

import (
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"hb/core"
)

// An Attempt describes the files of one attempt.
type Attempt struct {
	Fence core.Fence
	Dir   string // into which they are unpacked
	// User names the submitter and the account. Attempts of different users share nothing.
	User string
	// Bundle is the ID of the bundle. Its first Shared bytes have the files that other elements get, too.
	Bundle string
	Shared int64
	// Slots is how many attempts the machine runs at once. It is 0 if the attempt needs no slot.
	Slots int
}

// A Pool holds the spares and kept copies of one machine. It is safe for concurrent use.
type Pool struct {
	dir     string
	serial  atomic.Uint64
	watcher watcher
	holders holders
	stored  chan struct{}

	mu     sync.Mutex // is never held while the disk is used
	loans  map[core.Fence]*Loan
	groups map[groupKey]*group
}

// New returns a Pool that keeps its spares in dir, on the file system of the attempts' directories.
func New(dir string) *Pool {
	p := &Pool{dir: dir, stored: make(chan struct{}, 1), loans: map[core.Fence]*Loan{}, groups: map[groupKey]*group{}}
	p.serial.Store(rand.Uint64() >> 1) // an earlier run may have left files
	return p
}

// Close deletes the spares, and releases what the Pool holds in the kernel.
func (p *Pool) Close() {
	p.watcher.close()
	Clear(p.dir)
}

// Clear deletes the spares in the directory of a Pool, and reports whether there were any.
func Clear(dir string) (deleted bool) {
	entries, _ := os.ReadDir(dir) // most machines have no such directory
	for _, e := range entries {
		if os.Remove(filepath.Join(dir, e.Name())) == nil {
			deleted = true
		}
	}
	return deleted
}

// newPath returns an unused path in the Pool's directory.
func (p *Pool) newPath() string {
	return p.dir + "/" + strconv.FormatUint(p.serial.Add(1), 36)
}

// Begin returns the Loan with which an attempt is to be unpacked. An element waits while enough
// others have the same shared files. The caller must call Finish, and later End, Recall or Forget.
func (p *Pool) Begin(ctx context.Context, a Attempt) (*Loan, error) {
	l := &Loan{
		attempt: a, pool: p, byName: map[string]*file{},
		admitted: make(chan struct{}), finished: make(chan struct{}), done: make(chan struct{}),
	}
	p.mu.Lock()
	if err := ctx.Err(); err != nil {
		p.mu.Unlock()
		return nil, err
	}
	p.loans[a.Fence] = l
	if a.Shared > 0 {
		p.enqueue(l)
	}
	p.mu.Unlock()
	if a.Shared == 0 {
		return l, nil
	}
	if err := p.awaitTurn(ctx, l); err != nil {
		l.Finish()
		p.Recall(a.Fence)
		return nil, err
	}
	return l, nil
}

// Has reports whether the Pool still has work to do in the directory of an attempt.
func (p *Pool) Has(f core.Fence) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.loans[f] != nil
}

// claim returns the Loan of an attempt, or nil. It reports whether the caller is the first who
// wants to end it, and therefore must call release.
func (p *Pool) claim(f core.Fence) (l *Loan, first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l = p.loans[f]
	if l == nil || l.isEnding {
		return l, false
	}
	l.isEnding = true
	if l.isOut {
		l.group.returning++
	}
	return l, true
}

// release ends a Loan that the caller has claimed, and makes its spares available to other elements.
func (p *Pool) release(l *Loan) {
	for _, f := range l.files {
		if f.copy != nil {
			f.copy.unwatch(&p.watcher)
		}
	}
	p.watcher.drain()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.loans, l.attempt.Fence)
	if l.group != nil {
		p.leave(l)
	}
	close(l.done)
}

// End links the unchanged files of an attempt whose processes have ended, and makes spares of its
// untouched shared files. It passes that work to spawn, and does not block.
func (p *Pool) End(ctx context.Context, f core.Fence, spawn func(func())) {
	l, first := p.claim(f)
	if !first {
		return
	}
	spawn(func() {
		<-l.finished
		l.keep(ctx)
		p.release(l)
	})
}

// Wait returns when the work that End has begun for an attempt is done.
func (p *Pool) Wait(f core.Fence) {
	p.mu.Lock()
	l := p.loans[f]
	isEnding := l != nil && l.isEnding
	p.mu.Unlock()
	if isEnding {
		<-l.done
	}
}

// Recall takes the shared files out of the directory of an attempt that will not start. It waits
// for the unpacking to end. The caller deletes the directory afterwards.
func (p *Pool) Recall(f core.Fence) {
	l, first := p.claim(f)
	if first {
		<-l.finished
		l.takeBack()
		p.release(l)
	}
	if l != nil {
		<-l.done
	}
}

// Forget leaves the files of an attempt as they are, because a process may go on using them.
// Like End, it does not block.
func (p *Pool) Forget(f core.Fence, spawn func(func())) {
	l, first := p.claim(f)
	if !first {
		return
	}
	spawn(func() {
		<-l.finished
		p.release(l)
	})
}
