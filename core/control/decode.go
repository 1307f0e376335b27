package control

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"hb/core"
	"hb/core/api"
)

const (
	// maxBody bounds a body in JSON. A task's spec has 64 KiB, which escapes make
	// longer.
	maxBody = 256<<10 - 1<<10
	// maxValues bounds the values in it: a word that says nothing takes three
	// bytes here, and sixteen in a list.
	maxValues = api.MaxValues
)

// decode reads a JSON body. A field that this version does not know is
// refused: it may mean that the task must not run as this version would.
//
// It allocates up to nine times maxBody, for the body, for text with escapes, and for lists of
// short words.
func decode(r *http.Request, into any) error { return decodeFrom(r.Body, into, maxValues) }

// decodeFrom is decode for a body with up to the given number of values.
func decodeFrom(from io.Reader, into any, values int) error {
	// Text in another encoding is refused: the decoder would change it.
	text := transform.NewReader(from, unicode.BOMOverride(encoding.UTF8Validator))
	size := bytes.MinRead
	if buffered, ok := from.(interface{ Len() int }); ok {
		size += buffered.Len()
	}
	buffer := bytes.NewBuffer(make([]byte, 0, size))
	_, err := buffer.ReadFrom(&lists{from: text, values: values})
	if err != nil {
		return notUnderstood(err)
	}
	body := buffer.Bytes()
	if len(bytes.TrimSpace(body)) == 0 { // nothing is {}
		return nil
	}
	// Without AllowInvalidUTF8(false), the decoder would replace an unpaired surrogate by U+FFFD.
	err = jsonv2.Unmarshal(body, into, json.DefaultOptionsV1(), jsonv2.RejectUnknownMembers(true), jsontext.AllowInvalidUTF8(false))
	if err != nil {
		return notUnderstood(err)
	}
	return nil
}

// noFields wraps the handler of a request that takes no fields. It rejects a non-empty JSON
// object, whose fields might be meant to restrict the request. Other bodies are ignored.
func noFields(h handler) handler {
	return func(r *http.Request) (any, error) {
		var fields map[string]json.RawMessage
		if decode(r, &fields) == nil && len(fields) > 0 {
			return nil, notUnderstood(fmt.Errorf("unknown field %q", slices.Min(slices.Collect(maps.Keys(fields)))))
		}
		return h(r)
	}
}

// notUnderstood words an error of the decoder's, or of what it read from.
func notUnderstood(err error) error {
	var fault *core.Fault
	if errors.As(err, &fault) {
		return fault
	}
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		return core.Faultf(core.CodeBadInput, "the request is not in UTF-8")
	}
	return core.Faultf(core.CodeUsage, "this hb does not understand the request: %v", err)
}

// lists is a body in JSON that ends in a fault where it has too many values, or a null
// in a list: the decoder would take it for an empty word.
type lists struct {
	from          io.Reader
	values        int // that may still come
	text, escaped bool
	before        byte // outside of text, without spaces
}

// Read counts commas outside of text.
func (l *lists) Read(b []byte) (int, error) {
	n, err := l.from.Read(b)
	for _, one := range b[:n] {
		switch {
		case l.escaped:
			l.escaped = false
		case one == '"':
			l.text = !l.text
		case l.text:
			l.escaped = one == '\\'
		case one == ',':
			l.values--
		case one == 'n' && (l.before == '[' || l.before == ','):
			return 0, core.Faultf(core.CodeUsage, "the request has a null in a list")
		}
		if !l.text && one > ' ' {
			l.before = one
		}
	}
	if l.values < 0 {
		return 0, core.Faultf(core.CodeBadInput, "the request is too big: at most %d values fit", maxValues).
			WithHint("if these are the arguments of a task, divide them among several tasks, as hb run --each does")
	}
	return n, err
}
