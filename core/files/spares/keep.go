package spares

import (
	"context"
	"errors"
	"hash/maphash"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"hb/core/bundle/sparse"
)

// maxVariants is how many files that differ only in their contents can be kept once at a time.
// A reproducible build gives all its files one time of modification.
const maxVariants = 4

// A variant is one of the files that agree in all but their contents.
type variant struct {
	user, name string
	attributes
	n int
}

// A holder is an ended attempt whose directory has a kept copy.
type holder struct {
	dir    string
	serial uint64 // of the copy
}

// holders has the holder of each variant. The zero value is ready to use.
type holders struct {
	mu     sync.Mutex
	seed   maphash.Seed
	byHash map[uint64]holder
}

// get returns the holder of v, or the zero value.
func (h *holders) get(v variant) holder {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byHash == nil {
		return holder{}
	}
	return h.byHash[maphash.Comparable(h.seed, v)]
}

// swap makes next the holder of v if there is none, or if former is the holder. It reports whether it did.
func (h *holders) swap(v variant, former, next holder) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byHash == nil || len(h.byHash) >= maxFiles {
		h.byHash = map[uint64]holder{}
		h.seed = maphash.MakeSeed()
	}
	hash := maphash.Comparable(h.seed, v)
	if known, ok := h.byHash[hash]; ok && known != former {
		return false
	}
	h.byHash[hash] = next
	return true
}

// A keeper replaces the unchanged files of one ended attempt by links to kept copies.
type keeper struct {
	*Loan
	ctx        context.Context
	own, other directory
	hasPoolDir bool
}

// keep links the unchanged files of the attempt. A file that cannot be linked stays as it is.
func (l *Loan) keep(ctx context.Context) {
	// The runner takes the directory from the attempt's user. If that has failed, the user can still change it.
	info, err := os.Lstat(l.attempt.Dir)
	if err != nil || int(stampOf(info).uid) != os.Geteuid() {
		return
	}
	k := keeper{Loan: l, ctx: ctx, own: directory{root: l.attempt.Dir}}
	defer k.own.close()
	defer k.other.close()
	for _, f := range l.files {
		if ctx.Err() != nil {
			return
		}
		k.keepFile(f)
	}
}

// keepFile links a file that the attempt has left unchanged, and that no process has open.
func (k *keeper) keepFile(f *file) {
	open, err := k.own.open(f.name)
	if err != nil {
		return
	}
	defer func() { _ = open.Close() }() // it was only read
	info, err := open.Stat()
	if err != nil || !k.looksUnchanged(f, stampOf(info)) {
		return
	}
	if f.copy != nil && !f.copy.isUntouched(&k.pool.watcher, open) {
		f.copy = nil
	}
	if f.copy == nil && isOpenElsewhere(open) {
		return
	}
	k.link(f, open, variant{user: k.attempt.User, name: f.name, attributes: stampOf(info).attributes})
}

// link replaces an open file by a hard link to an equal file of another attempt. If no attempt has
// one, the open file becomes the kept copy. Unless f.copy is nil, the caller holds a lease on the open file.
//
// After linking, this attempt becomes the holder, because its directory expires last. Doing that
// before the link would let another attempt link to this one's private copy and keep it on the disk.
func (k *keeper) link(f *file, open *os.File, v variant) {
	var unusable holder
	for k.ctx.Err() == nil {
		h := k.pool.holders.get(v)
		if h == (holder{}) || h == unusable {
			if k.hold(f, open, v, h) {
				return
			}
			continue
		}
		err := k.linkIfEqual(f, open, v.attributes, h)
		switch {
		case err == nil:
			k.pool.holders.swap(v, h, holder{k.attempt.Dir, h.serial})
			return
		case errors.Is(err, errDifferent) && v.n+1 < maxVariants:
			v.n++
		default:
			unusable = h
		}
	}
}

// hold makes an open file the kept copy in place of former's. It reports false if another attempt was first.
func (k *keeper) hold(f *file, open *os.File, v variant, former holder) bool {
	self := holder{k.attempt.Dir, k.pool.serial.Add(1)}
	isUntouched := f.copy != nil
	if isUntouched {
		f.copy = nil
		_ = setLease(open, unix.F_UNLCK) // a fetch could not open the kept copy
	}
	if !k.pool.holders.swap(v, former, self) {
		return false
	}
	if isUntouched {
		k.group.equalTo.Store(f.name, self.serial)
	}
	return true
}

// looksUnchanged reports whether a file has the size, the time and the names that it was sent with.
func (k *keeper) looksUnchanged(f *file, now stamp) bool {
	if now.size != f.size || now.modified != f.modified || now.links != uint64(1+len(f.links)) {
		return false
	}
	for _, name := range f.links {
		info, err := k.own.top.Lstat(name)
		if err != nil || stampOf(info) != now {
			return false
		}
	}
	return true
}

var errDifferent = errors.New("the files differ")

// linkIfEqual replaces an open file by a link to a holder's copy, and makes a spare of it if it is untouched.
func (k *keeper) linkIfEqual(f *file, open *os.File, want attributes, h holder) error {
	kept, err := k.borrow(f.name, h)
	if err != nil {
		return err
	}
	err = k.compare(f, open, want, kept, h.serial)
	if err == nil {
		err = k.replace(f, open, kept)
	}
	if err != nil {
		return errors.Join(err, os.Remove(kept))
	}
	return nil
}

// borrow links a holder's file into the Pool's directory, where nobody can exchange it, and returns that path.
func (k *keeper) borrow(name string, h holder) (string, error) {
	if !k.hasPoolDir {
		if err := k.pool.makeDir(); err != nil {
			return "", err
		}
		k.hasPoolDir = true
	}
	if k.other.root != h.dir {
		k.other.close()
		k.other.root = h.dir
	}
	at := k.pool.newPath()
	return at, k.other.linkOut(name, at)
}

// compare returns errDifferent unless an open file equals the kept copy at a path. Of the untouched
// copies of a shared file, at most one is read.
func (k *keeper) compare(f *file, open *os.File, want attributes, kept string, serial uint64) error {
	info, err := os.Lstat(kept)
	if err != nil {
		return err
	}
	if stampOf(info).attributes != want {
		return errDifferent
	}
	if f.copy != nil {
		if known, _ := k.group.equalTo.Load(f.name); known == serial {
			return nil
		}
	}
	if !isEqual(k.ctx, open, kept) {
		return errDifferent
	}
	if f.copy != nil {
		k.group.equalTo.Store(f.name, serial)
	}
	return nil
}

// isEqual reports whether an open file has the contents of the one at path. It reports false once ctx is done.
func isEqual(ctx context.Context, open *os.File, path string) bool {
	other, err := os.OpenFile(path, readFlags, 0)
	if err != nil {
		return false
	}
	defer func() { _ = other.Close() }() // it was only read
	mine, err := open.Stat()
	theirs, otherErr := other.Stat()
	return err == nil && otherErr == nil && sparse.Equal(ctx, sparse.Scan(open, mine), sparse.Scan(other, theirs))
}

// replace gives all names of an open file to the one at the path kept, which loses that path.
func (k *keeper) replace(f *file, open *os.File, kept string) error {
	for _, name := range f.links {
		another := k.pool.newPath()
		if err := os.Link(kept, another); err != nil {
			return err
		}
		if err := k.own.moveIn(another, name); err != nil {
			return errors.Join(err, os.Remove(another))
		}
	}
	if f.copy != nil {
		return k.exchange(f, open, kept)
	}
	return k.own.moveIn(kept, f.name)
}

// exchange replaces an open file by the one at the path kept, and makes a spare of it.
func (k *keeper) exchange(f *file, open *os.File, kept string) error {
	if k.own.exchange(kept, f.name) == nil {
		k.addSpare(f, open, kept)
		return nil
	}
	spare := k.pool.newPath() // not every file system can exchange names
	if err := k.own.linkOut(f.name, spare); err != nil {
		return err
	}
	if err := k.own.moveIn(kept, f.name); err != nil {
		return errors.Join(err, os.Remove(spare))
	}
	k.addSpare(f, open, spare)
	return nil
}
