package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
	"hb/core/consensus/recovery"
	"hb/core/files/blobs"
	"hb/core/files/space"
	"hb/core/node"
	"hb/core/wire"
)

const (
	// fetchFirst and fetchMost bound the pause between two attempts to get missing records.
	fetchFirst = 250 * time.Millisecond
	fetchMost  = time.Minute
	// partialMost is after how many members that lack some records a node stops asking for them.
	partialMost = 5
	// fitEvery is after how many bytes of a copy the history is held to its share of the disk.
	fitEvery = 256 << 10
	// compactEvery is how often the history's file is checked for changes and for unused space.
	compactEvery = 5 * time.Second
	// All of it is read again after verifyRest times as long as that took, or verifyMost at the latest.
	verifyRest = 10_000
	verifyMost = 6 * time.Hour
)

// openHistory opens the history in the data directory.
func (d *daemon) openHistory(id *wire.Identity) {
	d.history = history.Open(d.options.Config.Node.Data, func(text string) { d.logger.line(true, text) })
	d.history.OnDamage(func(text string) {
		// Recent damage to another file matters more, and stays on record.
		if last := d.damage.last.Load(); last == nil || strings.Contains(last.text, history.FileName) || time.Since(last.at) > damageShown {
			d.recordDamage(text)
		}
	})
	d.records = history.NewTasks(d.history)
	d.records.Replay = func(upTo uint64) (ledger.Moved, error) { return recovery.Moved(d.files, upTo) }
	d.claimHistory(id)
}

// claimHistory sets the owner of the history, if that is known.
func (d *daemon) claimHistory(id *wire.Identity) {
	self, cluster := core.NodeID(id.GetNode()), id.GetCluster()
	if len(cluster) == 0 && d.credentials != nil { // it is about to join
		certified := d.credentials.now.Load().Identity
		self, cluster = certified.Node, certified.Cluster[:]
	}
	d.records.SetSelf(self)
	if err := d.history.Claim(cluster); err != nil {
		d.logger.line(true, fmt.Sprintf("this node cannot open its history: %v", err))
	}
}

func (d *daemon) closeHistory() {
	if err := cmp.Or(d.records.Settle(), d.history.Close()); err != nil {
		d.logger.line(true, fmt.Sprintf("this node cannot write the last of its history: %v", err))
	}
}

// syncHistory waits until the records that have left the ledger are on disk: a snapshot lacks them,
// and takes the place of the log that has them. It reports whether they are.
func (d *daemon) syncHistory() bool {
	for {
		err := d.records.Sync()
		if err == nil {
			return true
		}
		if !isFull(err) {
			d.queue.tell(node.DiskFailed{Err: err})
			return false
		}
		select {
		case <-time.After(fullRetry):
		case <-d.ctx.Done():
			return false
		}
	}
}

// keepHistory stores what the ledger hands over, and has what is missing fetched, until the node
// ends.
func (d *daemon) keepHistory() {
	missing := make(chan struct{}, 1)
	d.group.Go(func() { d.fetchHistory(missing) })
	d.group.Go(func() { d.history.Run(d.ctx.Done()) })
	compact, verifyAt := time.NewTicker(compactEvery), time.Time{}
	defer compact.Stop()
	for said := ""; ; {
		var err error
		select {
		case <-d.records.Added():
			err = d.fitHistory()
		case <-compact.C:
			if began := time.Now(); began.After(verifyAt) {
				err = d.history.Verify()
				verifyAt = began.Add(min(verifyRest*time.Since(began), verifyMost))
			}
			err = cmp.Or(err, d.compactHistory())
		case <-d.ctx.Done():
			return
		}
		if err != nil && err.Error() != said && d.ctx.Err() == nil {
			said = err.Error()
			d.logger.line(true, "this node cannot maintain its history: "+said)
		}
		if d.records.Fetching() && len(missing) == 0 { // a repair may have lost records, too
			missing <- struct{}{}
		}
	}
}

// fitHistory deletes records if they take more than their share of the disk. It does not wait for
// the next sweep, before which a small disk may be full.
func (d *daemon) fitHistory() error {
	s, err := d.records.Summary()
	if err != nil {
		return err
	}
	u, err := space.Of(d.options.Config.Node.Data)
	limit := history.Limit(u.Share().Bytes)
	if err != nil || s.Bytes <= limit {
		return err
	}
	view, err := d.retention(d.ctx)
	if err != nil {
		return err
	}
	dropped, err := d.records.Shrink(limit, time.Now().UnixNano(), history.LastRunsOf(view.Schedules))
	if len(dropped) > 0 && time.Since(time.Unix(0, s.DroppedAt)) > fetchMost {
		d.logger.line(true, fmt.Sprintf("the records of tasks may take %d MiB here: this node is deleting some before their time; hb status counts them", limit>>20))
	}
	return err
}

// compactHistory checks the file, and gives its unused space back.
func (d *daemon) compactHistory() error {
	u, _ := space.Of(d.options.Config.Node.Data) // the sweeper reports an error
	return d.history.Compact(u.Free.Bytes - u.Reserve().Bytes)
}

func (d *daemon) fetchHistory(missing <-chan struct{}) {
	for said := ""; ; {
		select {
		case <-missing:
		case <-d.ctx.Done():
			return
		}
		for pause := fetchFirst; d.records.Fetching(); pause = min(2*pause, fetchMost) {
			err := d.fetchMissing()
			if err != nil && pause == fetchMost && err.Error() != said && d.ctx.Err() == nil {
				said = err.Error()
				d.logger.line(true, "this node lacks older records of tasks, and cannot get them yet: "+said)
			}
			select {
			case <-time.After(pause):
			case <-d.ctx.Done():
				return
			}
		}
	}
}

// fetchMissing asks one member after the other for the first records that are missing. It gives
// them up only when every member has answered.
func (d *daemon) fetchMissing() error {
	view, err := d.retention(d.ctx)
	if err != nil {
		return err
	}
	others, _, _, err := d.luggage.others(d.ctx, blobs.ID{})
	if err != nil {
		return err
	}
	after, upTo, err := d.records.Missing()
	if err != nil {
		return err
	}
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	answered := map[core.NodeID]bool{view.Self: true}
	var failed error
	partial, dropped := 0, d.records.Status().Dropped
	for _, m := range others {
		err := d.luggage.give(m, func(ctx context.Context) error {
			lacks, err := d.importFrom(ctx, m, after, upTo)
			if lacks {
				partial++
			}
			return err
		})
		answered[m.id], failed = err == nil, cmp.Or(failed, err)
		if a, u, err := d.records.Missing(); err != nil || a != after || u < upTo {
			return err
		}
		if partial >= partialMost || partial > 0 && d.records.Status().Dropped > dropped { // no room for more
			break
		}
	}
	if partial > 0 {
		return d.records.Accept()
	}
	for _, m := range view.Members {
		if m.State != ledger.Left && !answered[core.NodeID(m.Row.Id)] {
			return cmp.Or(failed, fmt.Errorf("%s, which may have them, is down", m.Row.Name))
		}
	}
	d.logger.line(true, fmt.Sprintf("no member has the records of the tasks that left the log between its entries %d and %d: they are lost", after, upTo))
	return d.records.GiveUp(after, upTo)
}

// importFrom copies records from a member, and reports whether that one lacks some of them.
func (d *daemon) importFrom(ctx context.Context, m member, after, upTo uint64) (partial bool, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%v/history/%d/%d", m.at, after, upTo), nil)
	if err != nil {
		return false, err
	}
	answer, err := d.luggage.fetcher.Client().Do(r)
	if err != nil {
		return false, err
	}
	if answer.StatusCode != http.StatusOK {
		return false, errors.Join(fmt.Errorf("member %v answers %s", m.id, answer.Status), answer.Body.Close())
	}
	partial, err = d.records.Merge(&fittingReader{from: answer.Body, d: d})
	return partial, cmp.Or(err, answer.Body.Close(), d.fitHistory())
}

// A fittingReader reads an export. It holds the history to its share of the disk meanwhile, and
// fails if the log's reserve is not free.
type fittingReader struct {
	from   io.Reader
	d      *daemon
	unseen int // bytes since the last check
}

// Read implements io.Reader.
func (r *fittingReader) Read(p []byte) (int, error) {
	if r.unseen >= fitEvery {
		r.unseen = 0
		u, _ := space.Of(r.d.options.Config.Node.Data) // fitHistory returns the error
		if err := cmp.Or(r.d.fitHistory(), u.Check(space.Amount{})); err != nil {
			return 0, err
		}
	}
	n, err := r.from.Read(p)
	r.unseen += n
	return n, err
}

// giveHistory answers importFrom.
func (d *daemon) giveHistory(w http.ResponseWriter, r *http.Request) {
	after, bad := strconv.ParseUint(r.PathValue("after"), 10, 64)
	upTo, err := strconv.ParseUint(r.PathValue("upTo"), 10, 64)
	if cmp.Or(bad, err) != nil {
		http.Error(w, "expected two indexes of the log", http.StatusBadRequest)
		return
	}
	// A member that is behind would answer that it has nothing, and may be the only one that will.
	if view, err := d.retention(r.Context()); err != nil || view.Applied < upTo {
		http.Error(w, "this member has not applied the log so far", http.StatusServiceUnavailable)
		return
	}
	if d.records.Export(w, after, upTo) != nil {
		panic(http.ErrAbortHandler)
	}
}

// isFull reports whether a write has failed for lack of room. bbolt keeps only the text of some
// errors.
func isFull(err error) bool {
	return strings.Contains(err.Error(), syscall.ENOSPC.Error()) || strings.Contains(err.Error(), syscall.EDQUOT.Error())
}
