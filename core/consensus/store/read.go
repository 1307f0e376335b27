package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"syscall"
)

// block is the unit in which the kernel reads a file, and fails to.
const block = 4096

// filler stands for bytes that cannot be read. Zeros would pass for the end of a log. Being in
// the data, it also marks a copy of the file as damaged.
const filler = "hb: unreadable.\n"

// isMediaError reports whether a read failed for a bad sector or a bad checksum.
func isMediaError(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) || errors.Is(err, syscall.EUCLEAN)
}

// readFile reads a whole file. After a media error it reads each block again, and returns
// filler for those that still fail. A file with a bad inode is one block of filler.
func readFile(fs FS, name string) ([]byte, error) {
	data, err := readBlocks(fs, name)
	if isMediaError(err) {
		return fillerBlock(), nil
	}
	return data, err
}

func fillerBlock() []byte { return bytes.Repeat([]byte(filler), block/len(filler)) }

func readBlocks(fs FS, name string) ([]byte, error) {
	f, err := fs.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	data := make([]byte, size)
	n, err := f.ReadAt(data, 0)
	if err == nil || err == io.EOF {
		return data[:n], nil
	} else if !isMediaError(err) {
		return nil, err
	}
	for at := n - n%block; at < len(data); at += block {
		part := data[at:min(at+block, len(data))]
		if _, err := f.ReadAt(part, int64(at)); isMediaError(err) {
			copy(part, fillerBlock())
		} else if err != nil && err != io.EOF {
			return nil, err
		}
	}
	return data, nil
}

// readError describes the first block of a file's data, from an offset on, that could not be
// read. It returns "" if there is none.
func readError(data []byte, from int) string {
	for at := from - from%block; at < len(data); at += block {
		if bytes.HasPrefix(data[at:], []byte(filler+filler)) {
			return fmt.Sprintf("%v at byte %d", syscall.EIO, at)
		}
	}
	return ""
}
