package render

import (
	"fmt"

	"hb/core"
	"hb/core/api"
)

// Kept says what a node keeps of ended tasks, or "" for nothing.
func Kept(k *api.Kept) string {
	if k == nil || k.Since == nil {
		return ""
	}
	text := fmt.Sprintf("%s since %s", Plural(int(k.Records), "record"), core.Stamp(k.Since.UnixNano()))
	if k.OutputSince != nil {
		text += fmt.Sprintf("; %s of output since %s", Size(k.OutputBytes), core.Stamp(k.OutputSince.UnixNano()))
	}
	return text
}
