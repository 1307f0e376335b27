package results

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger/directory"
	"hb/core/daemon/taskfiles"
	"hb/core/files/space"
	"hb/core/files/transfer"
)

// fetchLoop calls fetchMissing with backoff whenever records are missing.
func (k *Keeper) fetchLoop(missing <-chan struct{}) {
	for logged := ""; ; {
		select {
		case <-missing:
		case <-k.env.Context.Done():
			return
		}
		for pause := minFetchPause; k.records.Fetching(); pause = min(2*pause, maxFetchPause) {
			err := k.fetchMissing()
			if err != nil && pause == maxFetchPause && err.Error() != logged && k.env.Context.Err() == nil {
				logged = err.Error()
				k.env.Log(true, "this node lacks older records of tasks, and cannot get them yet: "+logged)
			}
			if !k.env.Sleep(pause) {
				return
			}
		}
	}
}

// fetchMissing asks one member after the other for the first records that are missing. It gives
// them up only when every member has answered.
func (k *Keeper) fetchMissing() error {
	view, err := k.view(k.env.Context)
	if err != nil {
		return err
	}
	others, err := k.peers.Peers(k.env.Context)
	if err != nil {
		return err
	}
	after, upTo, err := k.records.Missing()
	if err != nil {
		return err
	}
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	answered := map[core.NodeID]bool{view.Self: true}
	var failed error
	partial, dropped := 0, k.records.Status().Dropped
	for _, m := range others {
		lacks, err := k.importFrom(k.env.Context, m, after, upTo)
		if lacks {
			partial++
		}
		answered[m.ID], failed = err == nil, cmp.Or(failed, err)
		if a, u, err := k.records.Missing(); err != nil || a != after || u < upTo {
			return err
		}
		if partial >= maxPartialCopies || partial > 0 && k.records.Status().Dropped > dropped { // no room for more
			break
		}
	}
	if partial > 0 {
		return k.records.Accept()
	}
	for _, m := range view.Members {
		if m.State != directory.Left && !answered[core.NodeID(m.Row.Id)] {
			return cmp.Or(failed, fmt.Errorf("%s, which may have them, is down", m.Row.Name))
		}
	}
	k.env.Log(true, fmt.Sprintf("no member has the records of the tasks that left the log between its entries %d and %d: they are lost", after, upTo))
	return k.records.GiveUp(after, upTo)
}

// importFrom copies records from a member, and reports whether that one lacks some of them.
func (k *Keeper) importFrom(ctx context.Context, m taskfiles.Peer, after, upTo uint64) (partial bool, err error) {
	path := fmt.Sprintf("/history/%d/%d", after, upTo)
	answer, err := k.peers.Call(ctx, m, taskfiles.Request{Path: path, Options: transfer.Options{Patience: taskfiles.DiskPatience}})
	if err != nil {
		return false, err
	}
	if answer.StatusCode != http.StatusOK {
		return false, errors.Join(fmt.Errorf("member %v answers %s", m.ID, answer.Status), answer.Body.Close())
	}
	partial, err = k.records.Merge(&shrinkingReader{from: answer.Body, keeper: k})
	return partial, cmp.Or(err, answer.Body.Close(), k.shrink())
}

// A shrinkingReader reads an export. It holds the history to its share of the disk meanwhile, and
// fails if the log's reserve is not free.
type shrinkingReader struct {
	from   io.Reader
	keeper *Keeper
	unseen int // bytes since the last check
}

// Read implements io.Reader.
func (r *shrinkingReader) Read(p []byte) (int, error) {
	if r.unseen >= history.CheckQuotaEvery {
		r.unseen = 0
		u, _ := space.Of(r.keeper.dir) // the sweeper reports an error
		if err := cmp.Or(r.keeper.shrink(), u.Check(space.Amount{})); err != nil {
			return 0, err
		}
	}
	n, err := r.from.Read(p)
	r.unseen += n
	return n, err
}

// serveExport answers importFrom.
func (k *Keeper) serveExport(w http.ResponseWriter, r *http.Request) {
	after, bad := strconv.ParseUint(r.PathValue("after"), 10, 64)
	upTo, err := strconv.ParseUint(r.PathValue("upTo"), 10, 64)
	if cmp.Or(bad, err) != nil {
		http.Error(w, "expected two indexes of the log", http.StatusBadRequest)
		return
	}
	// A member that is behind would answer that it has nothing, and may be the only one that will.
	if view, err := k.view(r.Context()); err != nil || view.Applied < upTo {
		http.Error(w, "this member has not applied the log so far", http.StatusServiceUnavailable)
		return
	}
	if k.records.Export(w, after, upTo) != nil {
		panic(http.ErrAbortHandler)
	}
}
