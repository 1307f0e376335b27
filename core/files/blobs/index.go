package blobs

import (
	"io"
	"os"
	"slices"
	"sync"

	"hb/core/delta"
)

// maxIndexes is how many indexes stay in memory. Together they have at most delta.MaxChunks.
const maxIndexes = 32

// indexes holds the chunks of the blobs that were needed last.
type indexes struct {
	mu     sync.Mutex // also held while one is computed, so that it is computed once
	recent []index    // the newest first
}

type index struct {
	id     ID
	chunks []delta.Chunk
}

// of returns the chunks of the blob in a file.
func (x *indexes) of(id ID, file *os.File) ([]delta.Chunk, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	found := index{id: id}
	if at := slices.IndexFunc(x.recent, func(i index) bool { return i.id == id }); at >= 0 {
		found = x.recent[at]
		x.recent = slices.Delete(x.recent, at, at+1)
	} else {
		var err error
		if found.chunks, err = delta.Index(io.NewSectionReader(file, 0, MaxSize)); err != nil {
			return nil, err
		}
	}
	x.recent = slices.Insert(x.recent, 0, found)
	for n, held := 1, len(found.chunks); n < len(x.recent); n++ {
		if held += len(x.recent[n].chunks); held > delta.MaxChunks || n == maxIndexes {
			x.recent = slices.Delete(x.recent, n, len(x.recent))
		}
	}
	return found.chunks, nil
}
