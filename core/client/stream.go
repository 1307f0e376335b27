package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"hb/core"
	"hb/core/api"
)

const (
	// lineBuffer is how much of a stream is read at a time.
	lineBuffer = 32 << 10
	// maxRawPiece is far more than a node sends in one piece of output.
	maxRawPiece = 16 << 20
)

// Output hands every piece of a task's output to each, in order and once, and
// gives the task at the end. With follow that is when it has ended. Output does not
// report that the end of the output is missing; [TaskHandle.Follow] does.
func (c *Client) Output(ctx context.Context, id string, follow bool, each func(*api.Output) error) (*api.Task, error) {
	last, err := c.output(ctx, id, follow, false, each, nil)
	return last.Task, err
}

// OutputOfTaken is Output of a task that the cluster has taken, and so knows for sure: it
// waits while there is no leader.
func (c *Client) OutputOfTaken(ctx context.Context, id string, follow bool, each func(*api.Output) error) (*api.Task, error) {
	last, err := c.output(ctx, id, follow, true, each, nil)
	return last.Task, err
}

// output returns the last line of the stream, which has the task. It calls waiting, unless that is
// nil, when the node says why no output comes.
func (c *Client) output(ctx context.Context, id string, follow, taken bool, each func(*api.Output) error, waiting func(string) error) (api.Output, error) {
	path := taskPath(id, "/output?follow="+strconv.FormatBool(follow)+"&raw=true")
	seen := map[uint32]uint64{}
	var last api.Output
	f := follower{client: c, path: func() string { return path }, leaderless: taken, in: bufio.NewReaderSize(nil, lineBuffer)}
	err := f.run(ctx, func(line []byte) error {
		var piece api.Output
		if err := json.Unmarshal(line, &piece); err != nil {
			return err
		}
		if piece.Task != nil {
			last = piece
			return nil
		}
		if piece.Waiting != "" && waiting != nil {
			return waiting(piece.Waiting)
		}
		if piece.Raw < 0 || piece.Raw > maxRawPiece {
			return core.Faultf(core.CodeInternal, "the node announces %d bytes of output at once", piece.Raw)
		}
		if piece.Raw > 0 {
			piece.Data, piece.Raw = make([]byte, piece.Raw), 0
			if _, err := io.ReadFull(f.in, piece.Data); err != nil {
				return interrupted{c.broken(ctx, err)}
			}
		}
		// After a reconnection the output begins anew.
		done := seen[piece.Attempt]
		if piece.Offset < done {
			piece.Data = piece.Data[min(done-piece.Offset, uint64(len(piece.Data))):]
			piece.Offset = done
		}
		piece.Gap = min(piece.Gap, piece.Offset-done) // what the member has dropped may have arrived before
		if len(piece.Data) == 0 {
			return nil
		}
		seen[piece.Attempt] = piece.Offset + uint64(len(piece.Data))
		return each(&piece)
	})
	if err == nil && last.Task == nil {
		err = core.Faultf(core.CodeInternal, "the node stopped sending the output of task %s before the end", id)
	}
	return last, err
}

// EventQuery says which events are wanted: those after a cursor (empty: from now
// on), of these kinds, about these subjects and with these details (none: any; a gap
// is told to all).
// Without Follow that is what the node has.
type EventQuery struct {
	Since  string
	After  Place // what has been heard before, besides
	Follow bool

	// Begun hears where the events of now begin, before there is one; nil: nobody does.
	Begun func(cursor string, at Place) error

	Kinds, Subjects, Details, By []string
}

func (q EventQuery) words() url.Values {
	words := url.Values{"follow": {strconv.FormatBool(q.Follow)}}
	if q.Since != "" {
		words.Set("since", q.Since)
	}
	if len(q.Kinds) > 0 {
		words["kind"] = q.Kinds
	}
	if len(q.Subjects) > 0 {
		words["subject"] = q.Subjects
	}
	if len(q.Details) > 0 {
		words["detail"] = q.Details
	}
	if len(q.By) > 0 {
		words["by"] = q.By
	}
	return words
}

// Log hands every entry from an index on to each; 0 is the oldest there is.
// Without follow it ends with what the node has. If the node has deleted the next
// entry, the error is a [*GapError].
func (c *Client) Log(ctx context.Context, from uint64, follow bool, each func(*api.Entry) error) error {
	path := func() string {
		return "/v1/log?follow=" + strconv.FormatBool(follow) + "&from=" + strconv.FormatUint(from, 10)
	}
	return follower{client: c, path: path}.run(ctx, func(line []byte) error {
		var entry api.Entry
		if err := json.Unmarshal(line, &entry); err != nil {
			return err
		}
		index, err := strconv.ParseUint(entry.Index, 10, 64)
		if err != nil {
			return err
		}
		if entry.Kind == "gap" {
			if index++; !api.SkipsEntries(from, index) { // the reader wants whatever is left
				return nil
			}
		}
		if api.SkipsEntries(from, index) {
			return &GapError{From: from, Next: index}
		}
		from = index + 1
		return each(&entry)
	})
}

// follower reads a stream to its end, over restarts of the node; path says
// where to go on.
type follower struct {
	client *Client
	path   func() string
	method string // empty: GET
	body   []byte
	begun  func(http.Header) error // at each connection; nil: nobody asks
	in     *bufio.Reader           // reads the stream, for a caller that needs what follows a line; may be nil

	leaderless bool // waits also while there is no leader, as in outlast
}

// interrupted is how a follower's callback reports that the stream itself has failed.
type interrupted struct{ error }

// callbackError is any other error of a callback. It ends the stream, whatever its kind.
type callbackError struct{ error }

// run hands each line on. It ends when the stream does, when each gives an
// error (which it returns), or when the node is away for good.
func (f follower) run(ctx context.Context, each func(line []byte) error) error {
	absence := absence{client: f.client}
	for away := false; ; {
		begun, err := f.once(ctx, each)
		if own, is := err.(callbackError); is {
			return own.error
		}
		if begun {
			absence.since = time.Time{}
		}
		away = away || begun || f.client.away(err) || f.leaderless && isCode(err, core.CodeNoQuorum)
		if err == nil || !away || f.client.NoReconnect || !IsTemporary(err) {
			return err
		}
		if !absence.pause(ctx, err) {
			return ended(ctx)
		}
	}
}

// once reads one connection's worth; begun says whether the node answered.
func (f follower) once(ctx context.Context, each func(line []byte) error) (begun bool, err error) {
	resp, err := f.client.do(ctx, cmp.Or(f.method, http.MethodGet), f.path(), f.body)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	if f.begun != nil {
		if err := f.begun(resp.Header); err != nil {
			return true, callbackError{err}
		}
	}
	r := f.in
	if r == nil {
		r = bufio.NewReaderSize(nil, lineBuffer)
	}
	r.Reset(resp.Body)
	for {
		line, err := r.ReadBytes('\n')
		if errors.Is(err, io.EOF) && len(line) == 0 {
			return true, nil
		}
		if err != nil {
			return true, f.client.broken(ctx, err)
		}
		if fault := api.DecodeError(line); fault != nil {
			return true, fault
		}
		switch err := each(line).(type) {
		case nil:
		case interrupted:
			return true, err.error
		default:
			return true, callbackError{err}
		}
	}
}
