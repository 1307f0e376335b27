// Package textfile reads files as people save them.
//
// Editors and shells of Windows put a byte-order mark in front, and save in UTF-16. Decode
// converts such a file to UTF-8. It refuses any other encoding, and guesses no code page.
// Line ends stay as they are, because each format has its own rule for CR LF.
//
// A file is read only if it is not larger than its reader has use for, so that a wrong
// name costs neither time nor memory.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// TooBig is the error of a file that is larger than its reader takes.
type TooBig struct {
	Size int64 // 0: it is not known, as of a pipe
	Most int64
}

// Error says how large the file is, and what is read.
func (e *TooBig) Error() string {
	if e.Size == 0 {
		return "it is longer than " + formatLimit(e.Most)
	}
	return fmt.Sprintf("it has %d bytes, and the limit is %s", e.Size, formatLimit(e.Most))
}

// formatLimit returns a number of bytes in the largest unit that divides it, as the manual gives limits.
func formatLimit(n int64) string {
	unit := "bytes"
	for _, larger := range []string{"KiB", "MiB", "GiB"} {
		if n == 0 || n%1024 != 0 {
			break
		}
		n /= 1024
		unit = larger
	}
	return fmt.Sprintf("%d %s", n, unit)
}

// Remaining returns the number of bytes between the offset of r and its end, if r is a regular file.
// Otherwise it returns 0. The result is only a hint, because a file may grow while it is read.
func Remaining(r io.Reader) int64 {
	f, ok := r.(*os.File)
	if !ok {
		return 0
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	offset, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return 0
	}
	return max(0, info.Size()-offset)
}

// Read gives a file of at most so many bytes. Errors do not name the file.
func Read(path string, most int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, bare(err)
	}
	defer f.Close()
	return ReadFrom(f, most)
}

// ReadFrom reads all that comes, if it is no more than so many bytes.
func ReadFrom(r io.Reader, most int64) ([]byte, error) {
	if size := Remaining(r); size > most {
		return nil, &TooBig{Size: size, Most: most}
	}
	b, err := io.ReadAll(io.LimitReader(r, most+1))
	switch {
	case err != nil:
		return nil, bare(err)
	case int64(len(b)) > most:
		return nil, &TooBig{Most: most}
	}
	return b, nil
}

// bare takes the path off an error: whoever reads the file names it.
func bare(err error) error {
	var path *fs.PathError
	if errors.As(err, &path) {
		return path.Err
	}
	return err
}

// Unmark gives a text without a byte-order mark, in UTF-8 if that says UTF-16. Any other
// encoding is left as it is.
func Unmark(b []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), b)
	if err != nil {
		return nil, err
	}
	if at := bytes.IndexByte(text, 0); at >= 0 {
		return nil, fmt.Errorf("line %d contains a zero byte: it is not a text file, or in UTF-16 without a byte-order mark; save it as UTF-8", lineOf(text, at))
	}
	return text, nil
}

// Decode gives a text in UTF-8 without a byte-order mark. It is refused if it is in
// another encoding that nothing marks.
func Decode(b []byte) ([]byte, error) {
	text, err := Unmark(b)
	if err != nil {
		return nil, err
	}
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size == 1 {
			return nil, fmt.Errorf("line %d is not in UTF-8 (byte %#x): save it as UTF-8", lineOf(text, at), text[at])
		}
		at += size
	}
	return text, nil
}

func lineOf(text []byte, at int) int { return bytes.Count(text[:at], []byte("\n")) + 1 }

// CheckLineEnds returns an error if the lines of a text end in CR alone, as on old Macs. Such a
// text would be read as one line.
func CheckLineEnds(text []byte) error {
	lines := bytes.TrimRight(text, "\r\n")
	if bytes.Contains(lines, []byte("\r")) && !bytes.Contains(lines, []byte("\n")) {
		return errors.New("its lines end in CR alone: save it with the line ends of Unix (LF)")
	}
	return nil
}
