package bundle

import (
	"archive/tar"
	"encoding/binary"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Origin says how a file in a task's directory came to be. It travels in the PAX record
// "comment", which every tar ignores.
type Origin int

// The origins of files.
const (
	Unknown   Origin = iota // the member does not say: it runs an older hb
	Created                 // the task made it
	Unchanged               // it was sent, and still has the size and time that it came with
	Changed                 // it was sent, and the task changed it
)

const (
	commentKey       = "comment"
	createdComment   = "hb created"
	unchangedComment = "hb unchanged"
	changedComment   = "hb changed " // and the Unix time in nanoseconds that it was sent with
	skippedComment   = "hb skipped " // and why, in a global header
	warningComment   = "hb warning " // and its text, in a global header
)

// Results makes Pack treat an Item as what a task has left in its directory.
type Results struct {
	// Dir is the absolute path of that directory. Absolute links into it become relative.
	Dir string
	// Sent lists the files that were unpacked there; nil: unknown.
	Sent *Manifest
	// Skip puts a note into the bundle for each file that cannot be packed, instead of failing.
	Skip bool
	// Unreadable, if it is not nil, gets the error of each file that was skipped because it cannot be read.
	Unreadable func(error)
}

// relative returns the target of the link at name. A target within r.Dir is made relative.
func (r *Results) relative(name, target string) string {
	if r == nil || r.Dir == "" || !strings.HasPrefix(target+"/", r.Dir+"/") {
		return target
	}
	if rel, err := filepath.Rel(path.Join(r.Dir, path.Dir(name)), target); err == nil {
		return rel
	}
	return target
}

// annotate writes the origin of the file at name into its header.
func (r *Results) annotate(h *tar.Header, name string, info fs.FileInfo) {
	if r == nil || r.Sent == nil || info.IsDir() {
		return
	}
	comment := createdComment
	switch sent, was := r.Sent.files[xxhash.Sum64String(name)]; {
	case was && sent == stampOf(info):
		comment = unchangedComment
	case was:
		comment = fmt.Sprint(changedComment, sent.modified)
	}
	h.PAXRecords = map[string]string{commentKey: comment}
}

// originOf reads what annotate has written. The time is zero unless the origin is Changed.
func originOf(h *tar.Header) (Origin, time.Time) {
	switch comment := h.PAXRecords[commentKey]; comment {
	case createdComment:
		return Created, time.Time{}
	case unchangedComment:
		return Unchanged, time.Time{}
	default:
		word, changed := strings.CutPrefix(comment, changedComment)
		if nanos, err := strconv.ParseInt(word, 10, 64); changed && err == nil {
			return Changed, time.Unix(0, nanos)
		}
	}
	return Unknown, time.Time{}
}

// Manifest records the size and time of each file that was unpacked. The zero value is empty.
type Manifest struct {
	files map[uint64]stamp // by the hash of the name
}

type stamp struct{ size, modified int64 }

func stampOf(info fs.FileInfo) stamp { return stamp{info.Size(), info.ModTime().UnixNano()} }

// manifestRecord is the length of one file in an encoded Manifest.
const manifestRecord = 24

func (m *Manifest) add(name string, info fs.FileInfo) {
	if m.files == nil {
		m.files = map[uint64]stamp{}
	}
	m.files[xxhash.Sum64String(name)] = stampOf(info)
}

// Bytes encodes m for ParseManifest.
func (m *Manifest) Bytes() []byte {
	b := make([]byte, 0, len(m.files)*manifestRecord+8)
	for name, s := range m.files { // their order does not matter
		for _, n := range [...]uint64{name, uint64(s.size), uint64(s.modified)} {
			b = binary.BigEndian.AppendUint64(b, n)
		}
	}
	return binary.BigEndian.AppendUint64(b, xxhash.Sum64(b))
}

// ParseManifest decodes a Manifest. It returns nil if b is damaged or incomplete.
func ParseManifest(b []byte) *Manifest {
	end := len(b) - 8
	if end < 0 || end%manifestRecord != 0 || binary.BigEndian.Uint64(b[end:]) != xxhash.Sum64(b[:end]) {
		return nil
	}
	m := &Manifest{files: make(map[uint64]stamp, end/manifestRecord)}
	for b = b[:end]; len(b) > 0; b = b[manifestRecord:] {
		m.files[binary.BigEndian.Uint64(b)] = stamp{int64(binary.BigEndian.Uint64(b[8:])), int64(binary.BigEndian.Uint64(b[16:]))}
	}
	return m
}

// HasSize reports whether a file was unpacked under this name, with this size. A nil Manifest has none.
func (m *Manifest) HasSize(name string, size int64) bool {
	if m == nil {
		return false
	}
	sent, was := m.files[xxhash.Sum64String(name)]
	return was && sent.size == size
}

// Unchanged reports whether a file was unpacked under this name, with this size and time.
func (m *Manifest) Unchanged(name string, info fs.FileInfo) bool {
	sent, was := m.files[xxhash.Sum64String(name)]
	return was && sent == stampOf(info)
}
