package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"hb/core"
	"hb/core/api"
)

// Place is how far somebody has heard the events of the log: an entry, and how many
// of its events. A node that is started again tells what its log says once more,
// under new cursors; with the place nobody hears it twice.
type Place struct {
	Index uint64
	Seen  int
}

// beginningOf reads them. A node of before feature level 5 sends none.
func beginningOf(h http.Header) (cursor string, behind Place, known bool) {
	cursor = h.Get(api.CursorHeader)
	index, err := strconv.ParseUint(h.Get(api.IndexHeader), 10, 64)
	return cursor, Place{Index: index + 1}, cursor != "" && err == nil
}

// memory is a follower's memory.
type memory struct {
	Place
	cursor uint64
	until  Place // what a node that was started again tells once more
	again  int   // of Seen
	// connected is Index when the present answer began, and live what that was when until was set.
	// Between live and until, the follower has heard only what the node had stored.
	connected, live uint64
}

// fresh says whether an event is new, and remembers it.
func (h *memory) fresh(e *api.Event) (bool, error) {
	cursor, err := strconv.ParseUint(e.Cursor, 10, 64)
	if err != nil {
		return false, fmt.Errorf("an event with the cursor %q: %w", e.Cursor, err)
	}
	if cursor>>api.CursorInstanceBits != h.cursor>>api.CursorInstanceBits {
		h.until, h.again, h.live = h.Place, 0, h.connected
	}
	h.cursor = cursor
	if e.Index == nil {
		return true, nil
	}
	index, err := strconv.ParseUint(*e.Index, 10, 64)
	if err != nil {
		return false, fmt.Errorf("an event with the index %q: %w", *e.Index, err)
	}
	if h.live < index && index <= h.until.Index && core.IsFrequentEvent(e.Kind) {
		return true, nil
	}
	if index < h.until.Index {
		return false, nil
	}
	if index == h.until.Index && h.again < h.until.Seen {
		h.again++
		return false, nil
	}
	if index != h.Index {
		h.Place = Place{Index: index}
	}
	h.Seen++
	return true, nil
}

// foreignGap is the cursor of the gap with which a node answers a cursor that is not its own.
const foreignGap = "1"

// logEndsBefore reports whether the node's log may not have reached the entry before an index.
func (c *Client) logEndsBefore(ctx context.Context, index uint64) bool {
	s, err := c.Status(ctx)
	if err != nil || s.Commit == nil {
		return true
	}
	commit, _ := strconv.ParseUint(*s.Commit, 10, 64)
	return commit+1 < index
}

// Events hands every event that is wanted to each, with the place behind it.
func (c *Client) Events(ctx context.Context, q EventQuery, each func(*api.Event, Place) error) error {
	known := memory{Place: q.After}
	known.cursor, _ = strconv.ParseUint(q.Since, 10, 64)
	path := func() string { return "/v1/events?" + q.words().Encode() }
	begun := func(h http.Header) error {
		known.connected = known.Index
		cursor, behind, is := beginningOf(h)
		if !is || q.Since != "" {
			return nil
		}
		q.Since, known.Place = cursor, behind
		known.cursor, _ = strconv.ParseUint(cursor, 10, 64)
		if q.Begun == nil {
			return nil
		}
		return q.Begun(cursor, behind)
	}
	return follower{client: c, path: path, begun: begun}.run(ctx, func(line []byte) error {
		var event api.Event
		if err := json.Unmarshal(line, &event); err != nil {
			return err
		}
		if event.Kind == "gap" && event.Cursor == foreignGap && c.logEndsBefore(ctx, known.Index) {
			known = memory{} // the place is of another cluster, and would hide the events of this one
		}
		fresh, err := known.fresh(&event)
		if err != nil {
			return err
		}
		q.Since = event.Cursor
		if !fresh {
			return nil
		}
		return each(&event, known.Place)
	})
}
