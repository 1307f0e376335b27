package replace

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/cespare/xxhash/v2"

	"hb/core/linux/platform"
)

// markAttribute is the extended attribute that holds a mark. A new version of the file does not inherit it.
const markAttribute = "user.hb.mark"

// maxHoles is how many bytes the holes of a marked file may have. They take time to read, but none to write.
const maxHoles = 1 << 30

// Mark attaches a text to the file, which HasMark finds until the contents or the time of the file change.
// The caller must have set both. Mark fails on file systems without extended attributes.
func (f *File) Mark(text string) error {
	mark, err := markOf(f.File, text)
	if err != nil {
		return err
	}
	return platform.SetXattr(f.File, markAttribute, []byte(mark))
}

// HasMark reports whether the file called name in dir was marked with text, and has not changed since.
func HasMark(dir *os.Root, name, text string) bool {
	file, err := openOld(dir, name)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // nothing was written
	got, err := readAttribute(func(b []byte) (int, error) { return platform.GetXattr(file, markAttribute, b) })
	if err != nil || !strings.HasPrefix(string(got), text) {
		return false
	}
	want, err := markOf(file, text)
	return err == nil && string(got) == want
}

// markOf returns the value of markAttribute for a file in its present state.
func markOf(file *os.File, text string) (string, error) {
	info, err := file.Stat()
	if err != nil {
		return "", err
	}
	if holes := info.Size() - 512*platform.Stat(info).Blocks; holes > maxHoles {
		return "", errors.New("the file has too many holes to be read")
	}
	hash := xxhash.New()
	if _, err := io.Copy(hash, io.NewSectionReader(file, 0, info.Size())); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s; modified %d; xxh64 %x", text, info.ModTime().UnixNano(), hash.Sum64()), nil
}
