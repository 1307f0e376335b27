package ledger

import (
	"strings"

	"hb/core"
	"hb/core/wire"
)

// The end of every task is compared with the event of every schedule, so their length is limited.
const (
	// shortEvent is the length, in bytes, up to which an event is always accepted.
	shortEvent = 1000
	// maxLongEvents is how many bytes all longer events may have together.
	maxLongEvents = 1 << 20
)

// roomForEvent refuses a schedule whose event is long, if the others leave no room for it.
func (s *State) roomForEvent(sc *wire.Schedule) *wire.Verdict {
	if len(sc.Event) <= shortEvent || s.features < core.FeaturesEventBounds {
		return nil
	}
	total := len(sc.Event)
	for _, other := range s.schedules {
		if other.Name == sc.Name && len(other.Event) >= len(sc.Event) {
			return nil
		}
		if other.Name != sc.Name && len(other.Event) > shortEvent {
			total += len(other.Event)
		}
	}
	if total <= maxLongEvents {
		return nil
	}
	v := refuse(core.CodeBadInput, "schedule %q: its event has %d bytes; events of more than %d bytes would take %d together, and the limit is %d",
		sc.Name, len(sc.Event), shortEvent, total, maxLongEvents)
	v.Hint = "list fewer names, or use * for all jobs"
	return v
}

// listHas reports whether a comma-separated list has a name. It does not split the list, which may be long.
func listHas(list, name string) bool {
	if name == "" || strings.Contains(name, ",") {
		return false
	}
	for {
		at := strings.Index(list, name)
		if at < 0 {
			return false
		}
		end := at + len(name)
		if (at == 0 || list[at-1] == ',') && (end == len(list) || list[end] == ',') {
			return true
		}
		var more bool
		_, list, more = strings.Cut(list[end:], ",")
		if !more {
			return false
		}
	}
}
