package control

import (
	"fmt"
	"net/http"
	"net/url"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
)

// taskQuery reads the parameters of GET /v1/tasks.
func (s server) taskQuery(r *http.Request) (q ledger.Query, err error) {
	words := r.URL.Query()
	q.Status, q.Name, q.By, q.Schedule = words["status"], words.Get("name"), words.Get("by"), words.Get("schedule")
	q.Pool = words.Get("pool")
	limit, _, err := count(r, "limit")
	if err != nil {
		return q, err
	}
	q.Limit = int(min(limit, 1<<30))
	if q.Newest, err = yesNo(r, "newest"); err != nil {
		return q, err
	}
	if who := words.Get("node"); who != "" {
		if q.Nodes, err = s.everCalled(r.Context(), who); err != nil {
			return q, err
		}
	}
	if q.Since, err = timeIn(words, "since"); err != nil {
		return q, err
	}
	if q.Until, err = timeIn(words, "until"); err != nil {
		return q, err
	}
	if prefix := words.Get("id"); prefix != "" {
		if q.FirstID, q.LastID, err = core.TaskIDRange(prefix); err != nil || len(prefix) < core.MinTaskPrefix {
			return q, core.Faultf(core.CodeUsage, "id=%s is not the first %d or more characters of a task's ID", prefix, core.MinTaskPrefix)
		}
	}
	if after := words.Get("after"); after != "" {
		q.After, err = parseCursor(after)
	}
	return q, err
}

// timeIn returns the time in a parameter as Unix nanoseconds, or 0 if it is absent.
func timeIn(words url.Values, name string) (int64, error) {
	word := words.Get(name)
	if word == "" {
		return 0, nil
	}
	at, err := time.Parse(time.RFC3339Nano, word)
	if err != nil {
		return 0, core.Faultf(core.CodeUsage, "%s=%s is not a time like 2026-03-01T12:00:00Z", name, word)
	}
	return max(1, int64(at.Sub(time.Unix(0, 0)))), nil // Sub saturates, where UnixNano overflows
}

func parseCursor(word string) (c ledger.Cursor, err error) {
	if n, err := fmt.Sscanf(word, "%d-%d", &c.Order, &c.Cause); n != 2 || err != nil {
		return c, core.Faultf(core.CodeUsage, "after=%s is not what \"next\" of the previous page says", word)
	}
	return c, nil
}

func cursorWord(c ledger.Cursor) string { return fmt.Sprintf("%d-%d", c.Order, c.Cause) }
