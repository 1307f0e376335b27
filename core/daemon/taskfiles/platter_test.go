package taskfiles

import (
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"hb/core/files/blobs"
)

// platter is the disk of a machine in a test. When the power goes it damages what was not
// synced, and it can be full, and change bits.
type platter struct {
	dir string

	mu     sync.Mutex
	chance *rand.Rand
	full   bool
	spare  int64           // unless 0, the bytes that are free beyond the log's reserve
	off    int             // how often the power went
	dirty  map[uint64]bool // files, by inode, that were written to and not synced
	rotten map[string]bool // blobs that it has changed by itself
}

func newPlatter(dir string, seed uint64) *platter {
	return &platter{dir: dir, chance: rand.New(rand.NewPCG(seed, 2)), dirty: map[uint64]bool{}, rotten: map[string]bool{}}
}

var errPowerless = errors.New("there is no power")

// disk is what a node sees of it, until the power goes.
func (p *platter) disk() blobs.Disk {
	p.mu.Lock()
	defer p.mu.Unlock()
	life := p.off
	do := func(file *os.File, dirty bool, work func() error) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if life != p.off {
			return errPowerless
		}
		if p.full && dirty {
			return syscall.ENOSPC
		}
		p.dirty[inode(file)] = dirty
		return work()
	}
	return blobs.Disk{
		Space: func(string) (free, size int64, err error) {
			p.mu.Lock()
			defer p.mu.Unlock()
			if p.full {
				return 1 << 20, 100 << 30, nil
			}
			if p.spare > 0 {
				return 4<<30 + p.spare, 100 << 30, nil
			}
			return 90 << 30, 100 << 30, nil
		},
		Write: func(file *os.File, b []byte, at int64) error {
			return do(file, true, func() error {
				_, err := file.WriteAt(b, at)
				return err
			})
		},
		Sync: func(file *os.File) error { return do(file, false, func() error { return nil }) },
	}
}

func inode(file *os.File) uint64 {
	info, err := file.Stat()
	if err != nil {
		return 0
	}
	return info.Sys().(*syscall.Stat_t).Ino
}

// fill makes it full, or gives it room again.
func (p *platter) fill(full bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.full = full
}

// powerOff damages files that were not synced.
func (p *platter) powerOff() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.off++
	for _, path := range p.files() {
		if file, err := os.OpenFile(path, os.O_RDWR, 0); err == nil {
			if p.dirty[inode(file)] {
				p.spoil(file)
			}
			_ = file.Close()
		}
	}
	clear(p.dirty)
}

// rot changes a bit of a file that belongs to a blob.
func (p *platter) rot() {
	p.mu.Lock()
	defer p.mu.Unlock()
	files := slices.DeleteFunc(p.files(), func(path string) bool { return strings.Contains(path, "new-") })
	if len(files) > 0 {
		path := files[p.chance.IntN(len(files))]
		if file, err := os.OpenFile(path, os.O_RDWR, 0); err == nil {
			name, _, _ := strings.Cut(filepath.Base(path), ".")
			p.rotten[name] = true
			p.spoil(file)
			_ = file.Close()
		}
	}
}

func (p *platter) files() []string {
	all, _ := filepath.Glob(filepath.Join(p.dir, "*"))
	return all
}

func (p *platter) spoil(file *os.File) {
	if info, err := file.Stat(); err == nil && info.Size() > 0 {
		at, b := p.chance.Int64N(info.Size()), make([]byte, 1)
		_, _ = file.ReadAt(b, at)
		b[0] ^= 1 << p.chance.IntN(8)
		_, _ = file.WriteAt(b, at)
	}
}

// hasHad reports whether a blob is there for good: whole and synced, or changed by the disk
// itself.
func (p *platter) hasHad(id blobs.ID, contents []byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rotten[id.String()] {
		return true
	}
	file, err := os.Open(filepath.Join(p.dir, id.String()))
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	b, err := io.ReadAll(file)
	return err == nil && string(b) == string(contents) && !p.dirty[inode(file)]
}
