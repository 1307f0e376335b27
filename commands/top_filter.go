package commands

import (
	"strings"

	"hb/core/api"
)

// filter is the words that a person types behind /: only members in whose row all of them
// are found are shown.
type filter struct {
	text string
	open bool // it is being typed
}

const (
	keyEnter     = key('\r')
	keyBackspace = key(127)
	keyErase     = key(8) // what some terminals send for it
)

// press takes a key while the filter is typed.
func (f *filter) press(k key) {
	switch {
	case k == keyEscape:
		*f = filter{}
	case k == keyEnter || k == '\n':
		f.open = false
	case k == keyBackspace || k == keyErase:
		f.text = f.text[:max(0, len(f.text)-1)]
	case k >= ' ' && k < keyBackspace && len(f.text) < 60:
		f.text += string(rune(k))
	}
}

// foot is what the last line says of it; empty: nothing.
func (f *filter) foot() string {
	switch {
	case f.open:
		return "/" + f.text + "_  Enter keeps it  Esc shows all  "
	case f.text != "":
		return "/" + f.text + "  "
	}
	return ""
}

// keeps reports whether a member is shown.
func (f *filter) keeps(m *api.Member) bool {
	row := strings.ToLower(strings.Join([]string{m.Name, m.ID, orEmpty(m.Address), statusWords(m), m.Role, orEmpty(m.Version), joined(m.Tags)}, " "))
	for word := range strings.FieldsSeq(strings.ToLower(f.text)) {
		if !strings.Contains(row, word) {
			return false
		}
	}
	return true
}

// statusWords is a member's status, and whether it is drained.
func statusWords(m *api.Member) string {
	if m.Drained {
		return m.Status + ",drained"
	}
	return m.Status
}
