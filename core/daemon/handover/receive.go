package handover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/daemon/handover/archive"
	"hb/core/daemon/taskfiles"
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
	copies, err := s.takeUpload(r.Context(), a, progress.reader(r.Body), progress)
	progress.stop()
	if err != nil {
		refuse(w, err)
		return
	}
	_, _ = fmt.Fprint(w, copies) // a sender that has gone uploads again
}

func (s *Service) takeUpload(ctx context.Context, a arrival, body io.Reader, progress *progressReport) (copies int, err error) {
	body, short, err := readShort(body)
	if err != nil {
		return 0, err
	}
	roster, err := s.currentRoster(ctx)
	if err != nil {
		return 0, err
	}
	have := 1
	if a.pool == membersPool {
		have++ // the original
	}
	others := withoutSender(ctx, taskfiles.Rank(uint64(a.fence), roster.Others))
	wanted := max(0, roster.Copies-have)
	var early relay
	if !short && s.relaying.tryAcquire(a.pool) {
		defer s.relaying.release(a.pool)
		early = s.startRelay(ctx, a, others[:min(len(others), wanted)], progress)
	}
	err = s.store.put(a, io.TeeReader(body, early))
	early.end(err)
	if err != nil {
		return 0, err
	}
	synced := make(chan error, 1)
	s.env.Go(func() { synced <- s.store.sync(a.pool, a.fence) })
	relayed, others := early.wait(others)
	have += relayed
	made, failed := s.forward(ctx, a, others, roster.Copies-have, progress)
	if err := <-synced; err != nil {
		return 0, err
	}
	if have+made < roster.Copies {
		s.warnRarely(fmt.Sprintf("the results of a task are on %d members instead of %d: %v", have+made, roster.Copies, cmp.Or(failed, errOthersDown)))
		s.repairSoon()
	}
	return have + made, nil
}

var errOthersDown = errors.New("the others are down")

// serveCopy stores a copy that another member forwards.
func (s *Service) serveCopy(w http.ResponseWriter, r *http.Request) {
	a, ok := arrivalOf(w, r)
	if !ok {
		return
	}
	progress := reportProgress(w, s.limits)
	err := s.store.put(a, progress.reader(r.Body))
	if err == nil {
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
	a := arrival{fence: fence, pool: cmp.Or(query.Get("pool"), membersPool), spare: query.Has("spare")}
	if a.pool != membersPool && ledger.CheckPoolName(a.pool) != nil {
		http.Error(w, "expected the name of a pool", http.StatusBadRequest)
		return a, false
	}
	if nanos, err := strconv.ParseInt(query.Get("written"), 10, 64); err == nil {
		a.written = time.Unix(0, nanos)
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

// forward sends a copy that is here to the first n of the members at once, and to the next one for
// each that fails. It returns how many have taken it, and the first error.
func (s *Service) forward(ctx context.Context, a arrival, members []taskfiles.Peer, n int, progress *progressReport) (made int, failed error) {
	members = members[:min(len(members), max(0, n)+maxAsked)]
	results := make(chan error, len(members))
	pending := 0
	for {
		for len(members) > 0 && made+pending < n && ctx.Err() == nil {
			member := members[0]
			members = members[1:]
			pending++
			s.env.Go(func() { results <- s.forwardTo(ctx, a, member, progress) })
		}
		if pending == 0 {
			return made, failed
		}
		err := <-results
		pending--
		if err == nil {
			made++
		}
		failed = cmp.Or(failed, err)
	}
}

// forwardTo sends a copy that is here to one member.
func (s *Service) forwardTo(ctx context.Context, a arrival, member taskfiles.Peer, progress *progressReport) error {
	stored, err := s.store.open(a.fence)
	if err != nil {
		return err
	}
	defer stored.close()
	progress.addWaiting(1)
	release, err := s.forwarding.acquire(ctx, stored.pool, stored.size())
	progress.addWaiting(-1)
	if err != nil {
		return err
	}
	defer release()
	// Without the time of the first copy, two members could keep an expired one alive between them.
	query := url.Values{"pool": {stored.pool}, "written": {strconv.FormatInt(stored.info.ModTime().UnixNano(), 10)}}
	if a.spare {
		query.Set("spare", "")
	}
	_, err = s.upload(ctx, transfer{
		to: member, path: fmt.Sprintf("/copies/%v?%s", a.fence, query.Encode()), body: stored.reader(),
		silence: s.limits.forward, progress: progress.note,
	})
	if err != nil {
		return fmt.Errorf("%s: %w", member.Name(), err)
	}
	return nil
}

const (
	// smallCopy is the size up to which a copy does not wait behind larger ones.
	smallCopy = 1 << 20
	// forwardsPerKind is how many small copies, and how many large ones, a member forwards at a
	// time. The files that are sent with tasks need the other connections between members.
	forwardsPerKind = 6
	// forwardsPerPool is how many of those one pool may have.
	forwardsPerPool = 4
)

// forwardSlots limits the copies that are being forwarded.
type forwardSlots struct {
	mu    sync.Mutex
	slots map[slotKind]chan struct{}
}

// A slotKind names a semaphore. That of all pools has an empty pool.
type slotKind struct {
	pool  string
	large bool
}

// acquire waits until a copy of a pool may be forwarded.
func (f *forwardSlots) acquire(ctx context.Context, pool string, size int64) (release func(), err error) {
	own := f.semaphore(slotKind{pool, size > smallCopy}, forwardsPerPool)
	all := f.semaphore(slotKind{"", size > smallCopy}, forwardsPerKind)
	select {
	case own <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case all <- struct{}{}:
	case <-ctx.Done():
		<-own
		return nil, ctx.Err()
	}
	return func() {
		<-all
		<-own
	}, nil
}

func (f *forwardSlots) semaphore(kind slotKind, size int) chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.slots == nil {
		f.slots = map[slotKind]chan struct{}{}
	}
	if f.slots[kind] == nil {
		f.slots[kind] = make(chan struct{}, size)
	}
	return f.slots[kind]
}

// withoutSender removes the member that has sent a request from a list.
func withoutSender(ctx context.Context, members []taskfiles.Peer) []taskfiles.Peer {
	sender, _ := stream.Caller(ctx)
	return slices.DeleteFunc(members, func(p taskfiles.Peer) bool { return p.ID == core.NodeID(sender) })
}
