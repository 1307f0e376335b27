package blobs

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/maphash"
	"sync/atomic"

	"hb/core"
)

const (
	// PieceSize is the length of every piece of a blob but the last.
	PieceSize = 256 << 10
	// MaxSize bounds a blob: its sums take 8 MiB then.
	MaxSize = core.MaxBlobSize
)

// ID names a blob by its contents.
type ID [sha256.Size]byte

// String writes an ID in hexadecimal.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// ParseID reads what String has written.
func ParseID(word string) (id ID, err error) {
	b, err := hex.DecodeString(word)
	if err != nil || len(b) != len(id) {
		return ID{}, fmt.Errorf("%.80q is not the ID of a file, which has %d hexadecimal digits", word, 2*len(id))
	}
	return ID(b), nil
}

// sums are the SHA-256 of each piece of a blob of that size.
type sums struct {
	size   int64
	pieces []byte // sha256.Size bytes each
	// seen has a fast, keyed hash of each piece whose SHA-256 this process has checked, or 0. It
	// is enough to notice that the disk has changed the piece since. It may be nil.
	seen []atomic.Uint64
	seed maphash.Seed
}

// remembering returns s with room to remember which pieces were checked.
func (s sums) remembering() sums {
	s.seen, s.seed = make([]atomic.Uint64, pieces(s.size)), maphash.MakeSeed()
	return s
}

// pieces is how many pieces a blob of a size has.
func pieces(size int64) int { return int((size + PieceSize - 1) / PieceSize) }

// id is that of the blob with these sums.
func (s sums) id() ID {
	h := sha256.New()
	h.Write(binary.BigEndian.AppendUint64([]byte("hb blob\n"), uint64(s.size)))
	h.Write(s.pieces)
	return ID(h.Sum(nil))
}

// length is that of a piece.
func (s sums) length(piece int) int {
	return int(min(PieceSize, s.size-int64(piece)*PieceSize))
}

// fits reports whether these bytes are the piece.
func (s sums) fits(piece int, b []byte) bool {
	if len(b) != s.length(piece) {
		return false
	}
	var fast uint64
	if s.seen != nil {
		if fast = maphash.Bytes(s.seed, b); fast != 0 && fast == s.seen[piece].Load() {
			return true
		}
	}
	if sum := sha256.Sum256(b); string(sum[:]) != string(s.pieces[piece*sha256.Size:][:sha256.Size]) {
		return false
	}
	if s.seen != nil {
		s.seen[piece].Store(fast)
	}
	return true
}

// encode writes the sums for a file, or for another member.
func (s sums) encode() []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(s.size)), s.pieces...)
}

// errSums says that sums are not those of the blob that is meant.
var errSums = errors.New("the sums of its pieces are damaged")

// decode reads the sums of a blob, and believes none but the right ones.
func decode(id ID, b []byte) (sums, error) {
	if len(b) < 8 {
		return sums{}, errSums
	}
	s := sums{size: int64(binary.BigEndian.Uint64(b)), pieces: b[8:]}
	if s.size < 0 || s.size > MaxSize || len(s.pieces) != pieces(s.size)*sha256.Size || s.id() != id {
		return sums{}, errSums
	}
	return s.remembering(), nil
}
