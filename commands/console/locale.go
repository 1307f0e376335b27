package console

import (
	"bytes"
	"io"
	"os"
	"strings"
)

// cutMark stands where a text was cut to fit, and asciiMark, as wide, where the locale
// has no such character.
const cutMark, asciiMark = "…", "~"

// IsUTF8 reports whether the locale uses UTF-8.
func IsUTF8() bool {
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if value := os.Getenv(name); value != "" {
			value = strings.ToUpper(value)
			return strings.Contains(value, "UTF-8") || strings.Contains(value, "UTF8")
		}
	}
	return false
}

// asciiWriter writes to a terminal whose locale is not UTF-8.
type asciiWriter struct{ w io.Writer }

// Write replaces cutMark with asciiMark.
func (a asciiWriter) Write(b []byte) (int, error) {
	if _, err := a.w.Write(bytes.ReplaceAll(b, []byte(cutMark), []byte(asciiMark))); err != nil {
		return 0, err
	}
	return len(b), nil
}

// ForLocale returns lines with only such marks as the locale can show.
func ForLocale(lines []string) []string {
	if IsUTF8() {
		return lines
	}
	out := make([]string, len(lines))
	for i, line := range lines {
		out[i] = strings.ReplaceAll(line, cutMark, asciiMark)
	}
	return out
}
