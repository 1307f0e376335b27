package control

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"net/http"
	"sync/atomic"
	"time"

	"hb/core"
)

// A longList is a JSON document with one long list. It is written an item at a time, so that a
// client that reads slowly holds the memory of one item, not of all.
type longList struct {
	// doc points to the document, whose list is empty. Items may change the fields behind the list.
	doc   any
	field string // the JSON name of the list
	items iter.Seq2[any, error]
}

// listOf returns the longList whose items are those of list, converted.
func listOf[T, U any](doc any, field string, list []T, convert func(T) U) *longList {
	return &longList{doc, field, func(yield func(any, error) bool) {
		for _, item := range list {
			if !yield(convert(item), nil) {
				return
			}
		}
	}}
}

// split returns the document up to the first item, and from the last.
func (l *longList) split() (head, tail []byte, err error) {
	b, err := json.Marshal(l.doc)
	if err != nil {
		return nil, nil, err
	}
	open := fmt.Sprintf("%q:[", l.field)
	at := bytes.Index(b, []byte(open+"]"))
	if at < 0 {
		return nil, nil, fmt.Errorf("%T has no empty list %s", l.doc, l.field)
	}
	return b[:at+len(open)], b[at+len(open):], nil
}

// writeTo writes the document and a newline.
func (l *longList) writeTo(w io.Writer) error {
	head, _, err := l.split()
	if err != nil {
		return err
	}
	out := bufio.NewWriter(w) // it keeps its first error for the next Write, and for Flush
	_, _ = out.Write(head)
	separator := ""
	for item, err := range l.items {
		if err != nil {
			return err
		}
		b, err := json.Marshal(item)
		if err != nil {
			return err
		}
		_, _ = out.WriteString(separator)
		if _, err := out.Write(b); err != nil {
			return err
		}
		separator = ","
	}
	_, tail, err := l.split()
	if err != nil {
		return err
	}
	_, _ = out.Write(append(tail, '\n'))
	return out.Flush()
}

// lister answers a request with a longList, or with an error.
type lister func(r *http.Request) (*longList, error)

// ServeHTTP writes the longList. An error on the way breaks the connection.
func (list lister) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	l, err := list(r)
	if err != nil {
		refuse(w, audited(r, err))
		return
	}
	w.Header()["Content-Type"] = []string{"application/json"}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(answerLimit)) // without one it is only not hurried
	if err := l.writeTo(yieldingWriter{r.Context(), w}); err != nil {
		panic(http.ErrAbortHandler)
	}
}

// Answers that are no long lists are in memory until they are read. Those of users who are not
// administrators take at most maxUnread bytes together, not counting those below smallAnswer.
const (
	smallAnswer = 64 << 10
	maxUnread   = 64 << 20
)

// bounded returns a handler that refuses a large answer while too many are unread.
func (h handler) bounded(unread *atomic.Int64) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		status, b := h.answer(r)
		if size := int64(len(b)); size >= smallAnswer && r.Method == http.MethodGet && callerOf(r.Context()).Right < Admin {
			if all := unread.Add(size); all > maxUnread && all > size {
				unread.Add(-size)
				status, b = refusal(core.Faultf(core.CodeBusy, "too many large answers of this node have not been read yet").WithHint("try again"))
			} else {
				defer unread.Add(-size)
			}
		}
		answer(w, status, b)
	}
}
