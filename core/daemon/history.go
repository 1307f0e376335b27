package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/wire"
)

// fetchFirst and fetchMost bound the pause between two attempts to get missing records.
const (
	fetchFirst = 250 * time.Millisecond
	fetchMost  = time.Minute
)

// openHistory opens the history in the data directory.
func (d *daemon) openHistory(id *wire.Identity) {
	d.history = history.Open(d.options.Config.Node.Data, func(text string) { d.logger.line(true, text) })
	d.records = history.NewTasks(d.history)
	d.claimHistory(id)
}

// claimHistory sets the owner of the history, if that is known.
func (d *daemon) claimHistory(id *wire.Identity) {
	if id == nil {
		return
	}
	d.records.SetSelf(core.NodeID(id.Node))
	if err := d.history.Claim(id.Cluster); err != nil {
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
	for {
		select {
		case <-d.records.Added():
		case <-time.After(fetchMost): // a repair may have lost records
		case <-d.ctx.Done():
			return
		}
		if d.records.Fetching() && len(missing) == 0 { // it stores what was added, too
			missing <- struct{}{}
		}
	}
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
	for _, m := range others {
		err := d.luggage.give(m, func(ctx context.Context) error { return d.importFrom(ctx, m, after, upTo) })
		answered[m.id], failed = err == nil, cmp.Or(failed, err)
		if a, u, err := d.records.Missing(); err != nil || a != after || u < upTo {
			return err
		}
	}
	for _, m := range view.Members {
		if m.State != ledger.Left && !answered[core.NodeID(m.Row.Id)] {
			return cmp.Or(failed, fmt.Errorf("%s, which may have them, is down", m.Row.Name))
		}
	}
	d.logger.line(true, fmt.Sprintf("no member has the records of the tasks that left the log between its entries %d and %d: they are lost", after, upTo))
	return d.records.GiveUp(after, upTo)
}

func (d *daemon) importFrom(ctx context.Context, m member, after, upTo uint64) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%v/history/%d/%d", m.at, after, upTo), nil)
	if err != nil {
		return err
	}
	answer, err := d.luggage.fetcher.Client().Do(r)
	if err != nil {
		return err
	}
	if answer.StatusCode != http.StatusOK {
		return errors.Join(fmt.Errorf("member %v answers %s", m.id, answer.Status), answer.Body.Close())
	}
	return cmp.Or(d.records.Import(answer.Body), answer.Body.Close())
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
