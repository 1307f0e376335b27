package blobs

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"hb/core"
	"hb/core/files/space"
)

// On disk a blob is a file named by its ID, with its sums in ID.sums beside it. What
// arrives is in ID.part; what has no name yet, in a file that begins with "new-".
const (
	sumsOf    = ".sums"
	partOf    = ".part"
	newPrefix = "new-"
)

// roomEvery is after how many pieces room is looked for again.
const roomEvery = 64

// Store is what a member has of blobs. Its methods may be called by several goroutines.
type Store struct {
	// Damaged, if it is set before the first use, is told the file of each blob that is deleted
	// because it is damaged. It must not call the Store.
	Damaged func(path string)

	dir  string
	disk Disk
	wait time.Duration // pieceWait

	mu        sync.Mutex // also held while a blob gets its name, or loses it
	arriving  map[ID]*arrival
	making    map[string]bool // files that are being written, and have no name of a blob yet
	recent    []named         // the sums that were read last, the newest first
	held      map[ID]int      // blobs that Clear leaves alone, and for how many
	states    map[ID]*copyState
	large     map[ID]largeBlob
	dirSynced bool // the name of dir survives a loss of power

	refused atomic.Pointer[time.Time] // see Refused

	allocating sync.Mutex // held from a look at the free space until the blocks are taken
	indexes    indexes
}

// named are the sums of a blob.
type named struct {
	id ID
	sums
}

// recentSums bounds what the sums in Store.recent take, but for the newest: whoever gives a
// blob piece by piece shall not read and check all its sums for each.
const (
	recentSums = 8 << 20
	mostRecent = 64 // of any size
)

// Open gives the store of a directory, which it makes when there is something to keep.
func Open(dir string) *Store { return OpenOn(thisDisk, dir) }

// OpenOn gives that of a directory on a certain disk.
func OpenOn(disk Disk, dir string) *Store {
	return &Store{dir: dir, disk: disk, wait: pieceWait, arriving: map[ID]*arrival{}, making: map[string]bool{}, held: map[ID]int{}, states: map[ID]*copyState{}, large: map[ID]largeBlob{}}
}

// Path is the file that has a blob which is here.
func (s *Store) Path(id ID) string { return filepath.Join(s.dir, id.String()) }

// Empty reports whether there has never been a blob here.
func (s *Store) Empty() bool {
	_, err := os.Lstat(s.dir)
	return errors.Is(err, fs.ErrNotExist)
}

// Has reports whether a blob is here, whole, and counts as a use of it.
func (s *Store) Has(id ID) bool {
	s.mu.Lock() // Clear does not drop it behind this answer
	defer s.mu.Unlock()
	return s.touch(id, time.Now())
}

// Hold keeps a blob from being dropped as unused, until release is called: to send a big one to
// others takes longer than it would be kept on a nearly full disk.
func (s *Store) Hold(id ID) (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held[id]++
	return func() {
		s.Has(id)
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.held[id]--; s.held[id] == 0 {
			delete(s.held, id)
		}
	}
}

// Put keeps what r gives, and returns when it is on disk. Expected is how much that will be,
// or -1; what the disk has no room for is refused before it is read. An error of r's comes
// back as it is.
func (s *Store) Put(r io.Reader, expected int64) (id ID, size int64, err error) {
	return s.put(r, expected, 1)
}

// PutInReserve is Put for a user who holds little: it may also use half of the space that Put
// leaves free for the log.
func (s *Store) PutInReserve(r io.Reader, expected int64) (id ID, size int64, err error) {
	return s.put(r, expected, 2)
}

// put is Put, leaving the usual free space divided by divisor.
func (s *Store) put(r io.Reader, expected, divisor int64) (id ID, size int64, err error) {
	if expected > MaxSize {
		return ID{}, 0, errTooBig
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return ID{}, 0, diskFault(err)
	}
	file, err := s.create()
	if err != nil {
		return ID{}, 0, diskFault(err)
	}
	defer s.discard(file)
	if err := s.allocate(file, max(0, expected), divisor); err != nil {
		return ID{}, 0, err
	}
	all, err := s.fill(file, r, expected, divisor)
	if err != nil {
		return ID{}, 0, err
	}
	id = all.id()
	if !s.Intact(context.Background(), id) {
		if err := s.settle(id, all, file); err != nil {
			return id, all.size, err
		}
	}
	return id, all.size, s.Last(id)
}

var errTooBig = core.Faultf(core.CodeBadInput, "the files are too big: at most %d GiB are allowed", MaxSize>>30)

// create makes a file without a name, which Clear leaves alone until discard.
func (s *Store) create() (*os.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	file, err := os.CreateTemp(s.dir, newPrefix)
	if err == nil {
		s.making[filepath.Base(file.Name())] = true
	}
	return file, err
}

// discard closes a file of create's, and removes it unless it has its name by then.
func (s *Store) discard(file *os.File) {
	file.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	os.Remove(file.Name())
	delete(s.making, filepath.Base(file.Name()))
}

// settle gives a file with all that a blob has its name.
func (s *Store) settle(id ID, all sums, file *os.File) error {
	beside, err := s.create()
	if err != nil {
		return diskFault(err)
	}
	defer s.discard(beside)
	if _, err = beside.Write(all.encode()); err == nil {
		err = s.name(id, all, beside.Name(), file.Name())
	}
	if err != nil {
		return diskFault(err)
	}
	return nil
}

// name gives the sums of a blob and its contents their names, both or none as others see it.
func (s *Store) name(id ID, all sums, sums, contents string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state(id).checked && s.there(id) {
		// Another transfer has finished first. Its file may have been synced, and reported as a copy.
		return os.Remove(contents)
	}
	if err := os.Rename(sums, s.Path(id)+sumsOf); err != nil {
		return err
	}
	now := time.Now() // its first use, by the clock that Clear is told
	if err := errors.Join(os.Chtimes(contents, now, now), os.Rename(contents, s.Path(id))); err != nil {
		return err
	}
	stored, _ := s.Size(id)
	s.states[id] = &copyState{checked: true, modified: modified(s.Path(id)), size: stored}
	s.remember(id, all)
	s.noteLarge(id, all.size, now)
	return nil
}

// Room returns an error if the disk has no room for so many more bytes.
func (s *Store) Room(more int64) error { return s.room(more, 1) }

// roomToWrite is like room, for a blob that is refused if there is none.
func (s *Store) roomToWrite(more, divisor int64) error {
	err := s.room(more, divisor)
	if errors.Is(err, core.CodeError(core.CodeBusy)) {
		s.refused.Store(new(time.Now()))
	}
	return err
}

// Refused returns when the store last had no room for a blob, or nil.
func (s *Store) Refused() *time.Time { return s.refused.Load() }

func (s *Store) room(more, divisor int64) error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return diskFault(err)
	}
	free, size, err := s.disk.Space(s.dir)
	if err != nil {
		return diskFault(err)
	}
	if keep := (space.Usage{Total: space.Amount{Bytes: size}}).Reserve().Bytes / divisor; free-more < keep {
		return core.Faultf(core.CodeBusy, "the disk of %s has no room for it: %d MiB are free, of which %d are reserved for the log", s.dir, free>>20, keep>>20).
			WithHint("free some space, or try again when other tasks have ended")
	}
	return nil
}

// diskFault is what a client hears of this machine's disk.
func diskFault(err error) *core.Fault {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return core.Faultf(core.CodeBusy, "the disk is full: %v", err)
	}
	return core.Faultf(core.CodeIO, "this member cannot store the files of tasks: %v", err)
}

// Reader reads a blob, and gives no byte that was not in it when it was made. One that turns
// out to be damaged is dropped, so that it is fetched again.
type Reader struct {
	store *Store
	id    ID
	file  *os.File
	sums  sums
	next  int
	rest  []byte
	buf   []byte
}

// Read opens a blob that is here; fs.ErrNotExist: it is not.
func (s *Store) Read(id ID) (*Reader, error) {
	all, err := s.sumsOf(id)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(s.Path(id))
	if err != nil {
		return nil, err
	}
	return &Reader{store: s, id: id, file: file, sums: all, buf: make([]byte, PieceSize)}, nil
}

// Read reads on.
func (r *Reader) Read(b []byte) (int, error) {
	if len(r.rest) == 0 {
		if r.next == pieces(r.sums.size) {
			return 0, io.EOF
		}
		piece, err := r.store.whole(r.id, r.file, r.sums, r.next, r.buf)
		if err != nil {
			return 0, err
		}
		r.rest, r.next = piece, r.next+1
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// Skip passes over n bytes. It neither reads nor checks the pieces that lie wholly within them.
func (r *Reader) Skip(n int64) error {
	buffered := min(n, int64(len(r.rest)))
	r.rest = r.rest[buffered:]
	n -= buffered
	for n >= PieceSize && r.next+1 < pieces(r.sums.size) { // the last piece may be shorter
		n -= PieceSize
		r.next++
	}
	_, err := io.CopyN(io.Discard, r, n)
	return err
}

// Close closes it.
func (r *Reader) Close() error { return r.file.Close() }

// errDamaged says that the disk does not give back what was written.
var errDamaged = errors.New("it is damaged on this machine's disk")

// pieceOf reads a piece of a file into buf, and checks it.
func pieceOf(file *os.File, all sums, piece int, buf []byte) ([]byte, error) {
	b, err := unchecked(file, all, piece, buf)
	if err == nil && !all.fits(piece, b) {
		return nil, errDamaged
	}
	return b, err
}

// unchecked reads a piece for another member, who checks it anyway.
func unchecked(file *os.File, all sums, piece int, buf []byte) ([]byte, error) {
	b := buf[:all.length(piece)]
	if _, err := file.ReadAt(b, int64(piece)*PieceSize); err != nil && err != io.EOF {
		return nil, err
	}
	return b, nil
}

// whole reads a piece of a blob that is here, and drops the blob if that is damaged.
func (s *Store) whole(id ID, file *os.File, all sums, piece int, buf []byte) ([]byte, error) {
	b, err := pieceOf(file, all, piece, buf)
	if errors.Is(err, errDamaged) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.isCurrent(id, file) { // else a good copy has replaced it
			s.dropDamaged(id)
		}
	}
	return b, err
}

// sumsOf returns the sums of a blob that is here. If their file is damaged, it computes them anew.
func (s *Store) sumsOf(id ID) (sums, error) {
	all, err := s.storedSums(id)
	if errors.Is(err, errSums) {
		return s.rebuildSums(id)
	}
	return all, err
}

func (s *Store) storedSums(id ID) (sums, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := slices.IndexFunc(s.recent, func(n named) bool { return n.id == id }); at >= 0 {
		return s.recent[at].sums, nil
	}
	if !s.there(id) {
		return sums{}, fs.ErrNotExist
	}
	b, err := os.ReadFile(s.Path(id) + sumsOf)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return sums{}, err
	}
	all, err := decode(id, b)
	if err != nil {
		return sums{}, err
	}
	s.remember(id, all)
	return all, nil
}

// remember keeps the sums of a blob in memory. The caller holds the lock.
func (s *Store) remember(id ID, all sums) {
	s.recent = slices.Insert(s.recent, 0, named{id, all})
	for n, took := 1, len(all.pieces); n < len(s.recent); n++ {
		if took += len(s.recent[n].pieces); took > recentSums || n == mostRecent {
			s.recent = slices.Delete(s.recent, n, len(s.recent))
		}
	}
}

// piece gives one of a blob that is here, or is arriving: then it waits for the piece until
// done is closed.
func (s *Store) piece(id ID, piece int, buf []byte, done <-chan struct{}) ([]byte, error) {
	s.mu.Lock()
	a := s.arriving[id]
	s.mu.Unlock()
	if a != nil {
		b, err := a.piece(piece, buf, s.wait, done)
		if err == nil || !s.there(id) {
			return b, err
		}
	} // it has just become whole
	all, err := s.sumsOf(id)
	if err != nil {
		return nil, err
	}
	if piece < 0 || piece >= pieces(all.size) {
		return nil, fs.ErrNotExist
	}
	file, err := os.Open(s.Path(id))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return s.whole(id, file, all, piece, buf)
}

// drop deletes a blob. The caller has the lock.
func (s *Store) drop(id ID) error {
	s.recent = slices.DeleteFunc(s.recent, func(n named) bool { return n.id == id })
	delete(s.states, id)
	delete(s.large, id)
	err := os.Remove(s.Path(id))
	if gone := os.Remove(s.Path(id) + sumsOf); err == nil && !errors.Is(gone, fs.ErrNotExist) {
		err = gone
	}
	return err
}
