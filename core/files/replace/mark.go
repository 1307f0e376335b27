package replace

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/cespare/xxhash/v2"

	"hb/core/bundle/sparse"
	"hb/core/linux/platform"
)

// markAttribute is the extended attribute that holds a mark. A new version of the file does not inherit it.
const markAttribute = "user.hb.mark"

// maxOldHoles is how many bytes the holes of a file could have when hb 0.12 marked it.
const maxOldHoles = 1 << 30

// Mark attaches a text to the file, which HasMark finds until the contents or the time of the file change.
// The caller must have set both. Mark fails on file systems without extended attributes.
func (f *File) Mark(text string) (err error) {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	sum, err := sparse.Scan(f.File, info).Sum64()
	if err != nil {
		return err
	}
	// Setting an attribute needs the permission to write, even through a descriptor that has it.
	if info.Mode()&0o200 == 0 {
		if err := f.Chmod(info.Mode() | 0o200); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, f.Chmod(info.Mode())) }()
	}
	return platform.SetXattr(f.File, markAttribute, fmt.Appendf(nil, "%sblocks %x", markPrefix(text, info), sum))
}

// HasMark reports whether the file called name in dir was marked with text, and has not changed since.
func HasMark(dir *os.Root, name, text string) bool {
	file, err := openOld(dir, name)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // nothing was written
	got, err := readAttribute(func(b []byte) (int, error) { return platform.GetXattr(file, markAttribute, b) })
	info, statErr := file.Stat()
	if err != nil || statErr != nil {
		return false
	}
	checksum, ok := strings.CutPrefix(string(got), markPrefix(text, info))
	if !ok {
		return false
	}
	contents := sparse.Scan(file, info)
	if strings.HasPrefix(checksum, "xxh64 ") {
		return hasOldChecksum(contents, checksum)
	}
	sum, err := contents.Sum64()
	return err == nil && checksum == fmt.Sprintf("blocks %x", sum)
}

// markPrefix returns the part of a file's mark that comes before the checksum.
func markPrefix(text string, info fs.FileInfo) string {
	return fmt.Sprintf("%s; modified %d; ", text, info.ModTime().UnixNano())
}

// hasOldChecksum checks a mark of hb 0.12, whose checksum covers the zeros of holes, too.
func hasOldChecksum(contents *sparse.File, checksum string) bool {
	if contents.Holes() > maxOldHoles {
		return false
	}
	hash := xxhash.New()
	_, err := io.Copy(hash, io.NewSectionReader(contents, 0, contents.Size))
	return err == nil && checksum == fmt.Sprintf("xxh64 %x", hash.Sum64())
}
