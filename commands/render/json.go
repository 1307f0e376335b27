package render

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// JSON writes one value on one line. Unlike encoding/json alone it leaves <, >
// and & as they are, and escapes the control and format characters beyond
// ASCII, which some terminals obey.
func JSON(w io.Writer, v any) error {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := w.Write(escapeUnsafe(b.Bytes()))
	return err
}

// Record gives a value that is an object in JSON as a document of its own, with its
// schema first.
func Record(schema string, of any) any { return record{schema, of} }

type record struct {
	schema string
	of     any
}

// MarshalJSON implements json.Marshaler.
func (r record) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	if err := JSON(&b, r.of); err != nil {
		return nil, err
	}
	return append(fmt.Appendf(nil, `{"schema":%q,`, r.schema), b.Bytes()[1:]...), nil
}

// escapeUnsafe replaces the characters beyond ASCII that Safe escapes with \u escapes. In
// JSON they occur only inside strings, so the value stays the same.
func escapeUnsafe(b []byte) []byte {
	unsafe := func(r rune) bool { return r >= utf8.RuneSelf && !harmless(r) }
	var out []byte
	for {
		i := bytes.IndexFunc(b, unsafe)
		if i < 0 && out == nil {
			return b
		}
		if i < 0 {
			return append(out, b...)
		}
		r, n := utf8.DecodeRune(b[i:])
		out, b = append(out, b[:i]...), b[i+n:]
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
}
