package top

import (
	"strings"

	"hb/commands/console/live"
	"hb/commands/render"
	"hb/core/api"
)

// filter holds the words typed after /. A member is shown if its row has all of them.
type filter struct {
	text string
	open bool // it is being typed
}

const (
	keyEnter     = live.Key('\r')
	keyBackspace = live.Key(127)
	keyErase     = live.Key(8) // what some terminals send for it
)

// Press edits the filter.
func (f *filter) Press(k live.Key) {
	switch {
	case k == live.KeyEscape:
		*f = filter{}
	case k == keyEnter || k == '\n':
		f.open = false
	case k == keyBackspace || k == keyErase:
		f.text = f.text[:max(0, len(f.text)-1)]
	case k >= ' ' && k < keyBackspace && len(f.text) < 60:
		f.text += string(rune(k))
	}
}

// foot returns the filter for the last line of the screen.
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
	row := strings.ToLower(strings.Join([]string{m.Name, m.ID, render.Text(m.Address), statusWords(m), render.Role(m.Role, m.Pool), render.Text(m.Version), render.Tags(m.Tags)}, " "))
	for word := range strings.FieldsSeq(strings.ToLower(f.text)) {
		if !strings.Contains(row, word) {
			return false
		}
	}
	return true
}

// statusWords returns a member's status, and whether it is drained.
func statusWords(m *api.Member) string {
	if m.Drained {
		return m.Status + ",drained"
	}
	return m.Status
}
