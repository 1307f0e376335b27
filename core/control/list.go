package control

import (
	"fmt"
	"net/http"
	"time"

	"hb/core"
	"hb/core/ledger"
)

// taskQuery reads the parameters of GET /v1/tasks.
func (s server) taskQuery(r *http.Request) (q ledger.Query, err error) {
	words := r.URL.Query()
	q.Status, q.Name, q.By = words["status"], words.Get("name"), words.Get("by")
	limit, _, err := count(r, "limit")
	if err != nil {
		return q, err
	}
	q.Limit = int(min(limit, ledger.MaxOpen+ledger.KeepRecords))
	if q.Newest, err = yesNo(r, "newest"); err != nil {
		return q, err
	}
	if who := words.Get("node"); who != "" {
		if q.Nodes, err = s.everCalled(r.Context(), who); err != nil {
			return q, err
		}
	}
	if since := words.Get("since"); since != "" {
		at, err := time.Parse(time.RFC3339Nano, since)
		if err != nil {
			return q, core.Faultf(core.CodeUsage, "since=%s is not a time like 2026-03-01T12:00:00Z", since)
		}
		q.Since = at.UnixNano()
	}
	if after := words.Get("after"); after != "" {
		q.After, err = parseCursor(after)
	}
	return q, err
}

func parseCursor(word string) (c ledger.Cursor, err error) {
	if n, err := fmt.Sscanf(word, "%d-%d", &c.Order, &c.Cause); n != 2 || err != nil {
		return c, core.Faultf(core.CodeUsage, "after=%s is not what \"next\" of the previous page says", word)
	}
	return c, nil
}

func cursorWord(c ledger.Cursor) string { return fmt.Sprintf("%d-%d", c.Order, c.Cause) }
