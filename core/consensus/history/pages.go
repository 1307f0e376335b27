package history

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"os"
)

// bbolt trusts its file: a changed bit can hide keys, or make it recurse or allocate without end.
// So the file is read here first, without a mapping. This is version 2 of its format, in the
// machine's byte order:
//
//	page     number (8 bytes), kind (2), count of elements (2), count of further pages (4)
//	meta     page; magic, version, page size, flags (4 each); root, sequence, free list,
//	         count of pages, transaction, FNV-1a of all these (8 each)
//	branch   page; for each element: offset, key length (4 each), child (8)
//	leaf     page; for each element: flags, offset, key length, value length (4 each)
//	bucket   root, sequence (8 each); if the root is 0, a leaf
//	free     page; page numbers (8 each), of which the first is the count if that is 0xffff
const (
	pageHeader, elementSize, bucketHeader = 16, 16, 16
	branchPage, leafPage, freePage        = 0x01, 0x02, 0x10

	metaPageSize, metaRoot, metaFree, metaPages, metaTx, metaSum, metaEnd = 24, 32, 48, 56, 64, 72, 80

	// maxDepth and maxNode are more than the height of any tree and the size of any node.
	maxDepth = 32
	maxNode  = 4 * maxValue
)

var native = binary.NativeEndian

// pages reads a bbolt file that may be damaged. It skips what is not sound, and keeps the first
// reason in damage.
type pages struct {
	in                    *os.File
	size                  int64 // of a page
	root, free, count, tx uint64
	seen                  []bool // by page number
	buffers               [maxDepth][]byte
	damage                error
}

func metaChecksum(meta []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(meta[pageHeader:metaSum]) // never fails
	return h.Sum64()
}

// readPages reads the newer of the two meta pages that is valid.
func readPages(in *os.File) *pages {
	p, meta := &pages{in: in}, make([]byte, metaEnd)
	for at := int64(0); at <= cmp.Or(p.size, 64<<10); at = cmp.Or(max(p.size, 2*at), 4<<10) {
		if _, err := in.ReadAt(meta, at); err != nil || metaChecksum(meta) != native.Uint64(meta[metaSum:]) {
			continue
		}
		if tx := native.Uint64(meta[metaTx:]); tx >= p.tx {
			p.size, p.tx = int64(native.Uint32(meta[metaPageSize:])), tx
			p.root, p.free, p.count = native.Uint64(meta[metaRoot:]), native.Uint64(meta[metaFree:]), native.Uint64(meta[metaPages:])
		}
	}
	info, err := in.Stat()
	if err != nil || p.size == 0 {
		p.fail("it has no valid header")
		return p
	}
	if there := uint64(info.Size() / p.size); there < p.count {
		p.fail("it has been truncated")
		p.count = there
	}
	p.seen = make([]bool, p.count)
	return p
}

// setTx sets the number of the last transaction of a new, closed file.
func setTx(path string, tx uint64) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	for i, meta := range [][]byte{content, content[os.Getpagesize():]} {
		native.PutUint64(meta[metaTx:], tx+tx%2+uint64(i)) // bbolt puts even numbers in the first page
		native.PutUint64(meta[metaSum:], metaChecksum(meta))
	}
	return os.WriteFile(path, content, 0o600)
}

func (p *pages) fail(format string, args ...any) {
	if p.damage == nil {
		p.damage = fmt.Errorf("%w: %s", errDamaged, fmt.Sprintf(format, args...))
	}
}

// take notes that a page is in use, and reports whether it exists and was not before.
func (p *pages) take(number uint64) bool {
	if number < 2 || number >= p.count || p.seen[number] {
		p.fail("page %d is missing or used twice", number)
		return false
	}
	p.seen[number] = true
	return true
}

// read returns a page with its further pages, or nil. It is valid until the next read at that depth.
func (p *pages) read(number uint64, depth int) []byte {
	if depth >= maxDepth || !p.take(number) {
		p.fail("the tree is too deep")
		return nil
	}
	for length := p.size; ; {
		if int64(cap(p.buffers[depth])) < length {
			p.buffers[depth] = make([]byte, length)
		}
		page := p.buffers[depth][:length]
		_, err := p.in.ReadAt(page, int64(number)*p.size)
		further := uint64(native.Uint32(page[12:]))
		whole := int64(1+further) * p.size
		if err != nil || native.Uint64(page) != number || whole > maxNode || number+further >= p.count {
			p.fail("page %d cannot be read", number)
			return nil
		}
		if length >= whole {
			return page
		}
		length = whole
	}
}

// tree yields the elements of the leaves below a page. first is the key that its parent has for it.
func (p *pages) tree(page, first []byte, depth int, yield func(flags uint32, key, value []byte)) {
	if len(page) < pageHeader {
		p.fail("a page is missing")
		return
	}
	number, kind, count := native.Uint64(page), native.Uint16(page[8:]), int(native.Uint16(page[10:]))
	if kind != branchPage && kind != leafPage || count == 0 && (first != nil || kind == branchPage) {
		p.fail("page %d has a wrong header", number)
		return
	}
	end := int64(pageHeader + count*elementSize) // of the last key or value
	for i := 0; i < count && pageHeader+(i+1)*elementSize <= len(page); i++ {
		at := pageHeader + i*elementSize
		field := func(n int) int64 { return int64(native.Uint32(page[at+4*n:])) }
		from, keyLength, length := int64(at)+field(0), field(1), int64(0)
		if kind == leafPage {
			from, keyLength, length = int64(at)+field(1), field(2), field(3)
		}
		if from != end || from+keyLength+length > int64(len(page)) {
			p.fail("page %d has a wrong element", number)
		}
		if end = from + keyLength + length; end > int64(len(page)) {
			continue
		}
		key := page[from : from+keyLength]
		if i == 0 && first != nil && !bytes.Equal(key, first) {
			p.fail("page %d does not begin with the key that leads to it", number)
		}
		if kind == leafPage {
			yield(uint32(field(0)), key, page[from+keyLength:end])
		} else {
			p.tree(p.read(native.Uint64(page[at+8:]), depth+1), key, depth+1, yield)
		}
	}
	if end > int64(len(page)) || int64(len(page))-end >= p.size {
		p.fail("page %d has a wrong length", number)
		return
	}
	p.takeFurther(page)
}

func (p *pages) takeFurther(page []byte) {
	for i := int64(1); i < int64(len(page))/p.size && native.Uint64(page) != 0; i++ {
		p.take(native.Uint64(page) + uint64(i))
	}
}

// each yields the sound entries of the wanted buckets. stored, which is a value with its checksum,
// and key are valid during the call only.
func (p *pages) each(wanted func(Bucket) bool, yield func(bucket Bucket, key, stored []byte)) {
	p.tree(p.read(p.root, 0), nil, 0, func(flags uint32, name, value []byte) {
		bucket := Bucket(name)
		if flags != 1 || len(value) < bucketHeader {
			p.fail("the bucket %.20q has a wrong header", name)
		}
		if len(value) < bucketHeader || !wanted(bucket) {
			return
		}
		page := value[bucketHeader:]
		if root := native.Uint64(value); root != 0 {
			page = p.read(root, maxDepth/2)
		} else if len(page) >= pageHeader && (native.Uint64(page) != 0 || native.Uint32(page[12:]) != 0) {
			p.fail("the bucket %.20q has a wrong header", name)
		}
		p.tree(page, nil, maxDepth/2, func(flags uint32, key, stored []byte) {
			if flags != 0 {
				p.fail("a value has wrong flags")
			}
			if sound(key, stored) {
				yield(bucket, key, stored)
			} else {
				p.fail("a value has the wrong checksum")
			}
		})
	})
}

// freeList returns the free pages. Call it after each, so that it finds those that are in use.
func (p *pages) freeList() (free []uint64) {
	page := p.read(p.free, 0)
	if page == nil {
		return nil
	}
	p.takeFurther(page)
	count, list := uint64(native.Uint16(page[10:])), page[pageHeader:]
	if count == 0xffff {
		count, list = native.Uint64(list), list[8:]
	}
	if native.Uint16(page[8:]) != freePage || count > uint64(len(list)/8) {
		p.fail("the list of free pages has a wrong header")
		return nil
	}
	for i := range count {
		if number := native.Uint64(list[8*i:]); p.take(number) {
			free = append(free, number)
		}
	}
	return free
}
