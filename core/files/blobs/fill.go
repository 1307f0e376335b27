package blobs

import (
	"context"
	"crypto/sha256"
	"hash/maphash"
	"io"
	"os"
	"sync"
)

// fillers is how many pieces of a new blob are being read, hashed or written at a time.
const fillers = 4

// pieceSums are the entries of one piece in sums.pieces and sums.seen.
type pieceSums struct {
	sha  [sha256.Size]byte
	fast uint64
}

// fill copies r to a file, and returns its sums.
func (s *Store) fill(file *os.File, r io.Reader, expected, divisor int64) (sums, error) {
	var (
		all    sums
		hashed []*pieceSums
		group  sync.WaitGroup
	)
	out, seed, slots := pieceWriter{disk: s.disk}, maphash.MakeSeed(), make(chan struct{}, fillers)
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	defer group.Wait()
	for n, end := 0, error(nil); end == nil && ctx.Err() == nil; n++ {
		if n%roomEvery == 0 {
			if err := s.roomToWrite(unallocated(file, expected), divisor); err != nil {
				return sums{}, err
			}
		}
		slots <- struct{}{}
		buf := buffers.Get().(*[PieceSize]byte)
		var length int
		if length, end = io.ReadFull(r, buf[:]); end != nil && end != io.EOF && end != io.ErrUnexpectedEOF {
			return sums{}, end
		}
		if all.size += int64(length); all.size > MaxSize {
			return sums{}, errTooBig
		}
		if length == 0 {
			break
		}
		piece, sum := buf[:length], new(pieceSums)
		hashed = append(hashed, sum)
		group.Go(func() {
			*sum = pieceSums{sha256.Sum256(piece), maphash.Bytes(seed, piece)}
			if err := out.write(file, n, piece); err != nil {
				fail(err)
			}
			buffers.Put(buf)
			<-slots
		})
	}
	group.Wait()
	all = all.remembering()
	all.seed = seed
	for n, sum := range hashed {
		all.pieces = append(all.pieces, sum.sha[:]...)
		all.seen[n].Store(sum.fast)
	}
	return all, context.Cause(ctx)
}
