package handover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"strconv"

	"hb/core/daemon/handover/archive"
	"hb/core/files/copies"
)

// mover implements taskfiles.Mover for results.
type mover struct{ *Service }

// IsEmpty implements taskfiles.Mover.
func (s mover) IsEmpty() bool {
	pools, _ := s.store.pools() // retention reports the error
	return len(pools) == 0 && s.originals.isEmpty()
}

// Move implements taskfiles.Mover.
func (s mover) Move(ctx context.Context, e copies.Effect) copies.Event {
	switch e := e.(type) {
	case copies.List:
		return s.list()
	case copies.Ask:
		return s.ask(ctx, e)
	case copies.Send:
		return s.send(ctx, e)
	}
	return nil
}

func (s mover) list() (listed copies.Listed) {
	fences, _, failed := s.originals.list()
	for _, f := range fences {
		listed.Files = append(listed.Files, originalFile(f))
	}
	err := s.store.eachFile(func(pool string, info fs.FileInfo) {
		if fence, err := parseFence(info.Name()); err == nil {
			listed.Files = append(listed.Files, copies.File{Key: copies.ResultKey(fence), Size: info.Size(), Pool: pool})
		}
	})
	if err := cmp.Or(failed, err); err != nil {
		s.warnRarely("this node cannot list its results, and so cannot repair their copies: " + err.Error())
		return copies.Listed{Why: err.Error()}
	}
	return listed
}

func (s mover) ask(ctx context.Context, e copies.Ask) copies.Answered {
	q := isPresent
	if e.Verify {
		q = isWhole
	}
	var has []bool
	member, err := s.copier.Peer(e.To)
	if err == nil {
		has, err = s.askHas(ctx, member, q, e.Keys, answerLimit)
	}
	if err != nil {
		return copies.Answered{ID: e.ID, Why: err.Error()}
	}
	return copies.Answered{ID: e.ID, Has: has}
}

func (s mover) send(ctx context.Context, e copies.Send) copies.Sent {
	member, err := s.copier.Peer(e.To)
	if err != nil {
		return copies.Sent{ID: e.ID, Outcome: copies.Failed, Why: err.Error()}
	}
	sent := copies.Sent{ID: e.ID}
	stored, err := s.store.open(e.Key.Fence())
	switch {
	case err == nil:
		defer stored.close()
		path := copyPath(e, stored.pool, stored.info.ModTime().UnixNano())
		_, err = s.upload(ctx, delivery{to: member, path: path, body: stored.reader(), size: stored.size, silence: s.limits.forward})
	case isMissing(err):
		sent.Copies, err = s.sendOriginal(ctx, e, member)
	default:
		err = localError{err}
	}
	sent.Outcome = outcomeOf(err)
	switch sent.Outcome {
	case copies.Failed, copies.Refused:
		sent.Why = fmt.Sprintf("%s: %v", member.Name(), err)
	case copies.Unsendable, copies.Gone:
		sent.Why = err.Error()
	}
	return sent
}

func outcomeOf(err error) copies.Outcome {
	_, local := errors.AsType[localError](err)
	switch {
	case err == nil:
		return copies.Stored
	case local:
		return copies.Unsendable
	case errors.Is(err, errDeleted), errors.Is(err, archive.ErrDamaged), isUnneeded(err):
		return copies.Gone
	case isFinal(err):
		return copies.Refused
	}
	return copies.Failed
}

// copyPath returns the path and the query that store a copy on a member. Written is the time of the
// first copy, without which two members could keep an expired one alive between them.
func copyPath(e copies.Send, pool string, written int64) string {
	query := url.Values{"pool": {pool}, "written": {strconv.FormatInt(written, 10)}}
	return fmt.Sprintf("/copies/%v?%s", e.Key.Fence(), query.Encode())
}
