package handover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"syscall"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/authority"
	"hb/core/daemon/handover/archive"
	"hb/core/files/copies"
	"hb/core/files/transfer"
	"hb/netutil/stream"
)

// serveUpload takes an archive from the machine that ran its attempt, and forwards it. The answer is
// the number of members that have it on their disks.
func (s *Service) serveUpload(w http.ResponseWriter, r *http.Request) {
	a, ok := arrivalOf(w, r)
	if !ok {
		return
	}
	progress := reportProgress(w, s.limits)
	made, err := s.takeUpload(r.Context(), a, transfer.WatchBody(r, progress.reader), progress)
	progress.stop()
	if err != nil {
		refuse(w, err)
		return
	}
	_, _ = fmt.Fprint(w, made) // a sender that has gone uploads again
}

func (s *Service) takeUpload(ctx context.Context, a arrival, body io.Reader, progress *progressReport) (made int, err error) {
	if a.again {
		if made, err := s.countExisting(ctx, a.fence); made > 0 || err != nil {
			return made, err
		}
	}
	part, err := s.admit(a)
	if err != nil {
		return 0, err
	}
	defer part.close()
	body, short, err := readShort(body)
	if err != nil {
		return 0, err
	}
	place := copies.Place{File: copies.File{Key: copies.ResultKey(a.fence), Pool: a.pool}}
	if a.pool == membersPool {
		place.Holders = []core.NodeID{a.sender} // it has the original
	}
	var early relay
	if !short && s.relaying.tryAcquire(a.pool) {
		defer s.relaying.release(a.pool)
		early = s.startRelay(ctx, a, s.copier.Targets(ctx, place.File, place.Holders), progress)
	}
	place.File, err = s.accept(part, io.TeeReader(body, early))
	early.end(err)
	if err != nil {
		return 0, err
	}
	synced := make(chan error, 1)
	s.env.Go(func() { synced <- s.store.sync(a.pool, a.fence) })
	place.Holders = append(place.Holders, early.wait()...)
	progress.setWaiting(true)
	placed, err := s.copier.Place(s.env.Context, place) // also if the sender has gone
	progress.setWaiting(false)
	if err := cmp.Or(err, <-synced); err != nil {
		return 0, err
	}
	if placed.Why != "" {
		s.warnRarely("the results of a task have too few copies so far: " + placed.Why)
	}
	return placed.Copies, nil
}

// countExisting returns how many members have a result. It returns 0 only if all deny that, so a
// worker cannot change what it has handed over.
func (s *Service) countExisting(ctx context.Context, fence core.Fence) (int, error) {
	found, err := s.newSurvey(answerLimit).members(ctx, []uint64{uint64(fence)})
	if err != nil {
		return 0, err
	}
	if len(found[0].Holders) == 0 && found[0].Silent > 0 {
		return 0, errors.New("a member that does not answer may have them")
	}
	return len(found[0].Holders), nil
}

var errLeaving = errors.New("it is leaving the cluster")

// admit decides whether this member takes an archive. It must be called before the body is read,
// because the first read tells the sender to go ahead. The caller closes the writer.
func (s *Service) admit(a arrival) (*partWriter, error) {
	if s.copier.Leaving() {
		return nil, errLeaving
	}
	return s.store.create(a)
}

// accept stores an archive that was admitted.
func (s *Service) accept(part *partWriter, body io.Reader) (copies.File, error) {
	counted := &io.LimitedReader{R: body, N: math.MaxInt64}
	err := part.fill(counted)
	if err == nil && s.copier.Leaving() {
		err = errLeaving // it may have listed its copies without this one
	}
	return copies.File{Key: copies.ResultKey(part.fence), Size: math.MaxInt64 - counted.N, Pool: part.pool}, err
}

// serveCopy stores a copy that another member forwards.
func (s *Service) serveCopy(w http.ResponseWriter, r *http.Request) {
	a, ok := arrivalOf(w, r)
	if !ok {
		return
	}
	part, err := s.admit(a)
	if err != nil {
		refuse(w, err)
		return
	}
	defer part.close()
	progress := reportProgress(w, s.limits)
	file, err := s.accept(part, transfer.WatchBody(r, progress.reader))
	if err == nil {
		s.copier.Tell(copies.Added{File: file, Forwarded: true})
		err = s.store.sync(a.pool, a.fence)
	}
	progress.stop()
	if err != nil {
		refuse(w, err)
	}
}

// arrivalOf reads what a request says about its archive. If that is invalid, it refuses the request.
func arrivalOf(w http.ResponseWriter, r *http.Request) (arrival, bool) {
	fence, ok := fenceOf(w, r)
	if !ok {
		return arrival{}, false
	}
	query := r.URL.Query()
	a := arrival{fence: fence, pool: cmp.Or(query.Get("pool"), membersPool), again: query.Has("again")}
	a.sender = senderOf(r)
	if a.pool != membersPool && authority.CheckPoolName(a.pool) != nil {
		http.Error(w, "expected the name of a pool", http.StatusBadRequest)
		return a, false
	}
	if nanos, err := strconv.ParseInt(query.Get("written"), 10, 64); err == nil {
		a.written = time.Unix(0, nanos)
	}
	if size, err := strconv.ParseUint(r.Header.Get(sizeHeader), 10, 60); err == nil {
		a.announced = int64(size)
	}
	return a, true
}

// refuse answers that an archive was not stored. Its status says whether to try this member again.
func refuse(w http.ResponseWriter, err error) {
	status := http.StatusServiceUnavailable
	switch {
	case errors.Is(err, errNoRoom), errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		status = http.StatusInsufficientStorage
	case errors.Is(err, archive.ErrMalformed):
		status = http.StatusBadRequest
	}
	http.Error(w, err.Error(), status)
}

// senderOf returns the machine that has sent a request, or 0. A node without certificates has to say that itself.
func senderOf(r *http.Request) core.NodeID {
	caller, _ := stream.Caller(r.Context())
	claimed, _ := core.ParseNodeID(r.URL.Query().Get("from"))
	return cmp.Or(core.NodeID(caller), claimed)
}
