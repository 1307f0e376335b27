package replace

import (
	"fmt"
	"os"

	"hb/core/linux/platform"
)

// markAttribute is the extended attribute that holds a mark. A new version of the file does not inherit it.
const markAttribute = "user.hb.mark"

// Mark attaches a text to the file, which HasMark finds until the size or the time of the file changes.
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
	want, err := markOf(file, text)
	if err != nil {
		return false
	}
	got, err := readAttribute(func(b []byte) (int, error) { return platform.GetXattr(file, markAttribute, b) })
	return err == nil && string(got) == want
}

// markOf returns the value of markAttribute for a file in its present state.
func markOf(file *os.File, text string) (string, error) {
	info, err := file.Stat()
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s; size %d; modified %d", text, info.Size(), info.ModTime().UnixNano()), nil
}
