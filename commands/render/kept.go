package render

import (
	"fmt"
	"time"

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

// Missing says what a node lacks of ended tasks, leaving out losses from before a time, or "" for
// nothing.
func Missing(k *api.Kept, since time.Time) string {
	switch {
	case k == nil:
	case k.Dropped != nil && k.DroppedJob != nil && k.Dropped.After(since):
		return fmt.Sprintf("for lack of room this node has deleted %s and %s early, last of %s at %s",
			Plural(int(k.DroppedOutputs), "output"), Plural(int(k.DroppedRecords), "record"), *k.DroppedJob, core.Stamp(k.Dropped.UnixNano()))
	case k.Fetching:
		return "this node has not got all older records of tasks from the other members yet"
	case k.LostUntil != nil && k.LostUntil.After(since):
		return "some records of tasks from before " + core.Stamp(k.LostUntil.UnixNano()) + " are lost"
	case k.HistoryDamaged != nil && k.HistoryDamaged.After(since):
		return "this node found its history.db damaged, deleted or replaced at " + core.Stamp(k.HistoryDamaged.UnixNano()) + ": it may lack earlier events"
	}
	return ""
}
