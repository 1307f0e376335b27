package taskfiles

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/files/blobs"
	"hb/core/node/status"
	"hb/core/wire"
)

const (
	// reportEvery is how often a client hears that the copies of its files make progress.
	reportEvery = 500 * time.Millisecond
	// slowDisk is the rate, in bytes a second, at which a member is expected to hash or sync a blob at least.
	slowDisk = 5 << 20
	// maxSourceName limits what another machine says about its source.
	maxSourceName = 100
)

// reportCopying tells the client of a request how the copies of a blob get on, until stop is called. The bytes
// of other new blobs count as progress, because this one may be queued behind them. So does the time that
// hashing and syncing may take, which members do not report.
func (m *Manager) reportCopying(ctx context.Context, id blobs.ID, copies int) (stop func()) {
	stopMeter := m.Fetcher.Meter(id)
	ctx, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() {
		_, before := m.Fetcher.Metered(id)
		moved := time.Now()
		for {
			select {
			case <-time.After(reportEvery):
			case <-ctx.Done():
				return
			}
			own, all := m.Fetcher.Metered(id)
			if all > before {
				before = all
				moved = time.Now()
			}
			size, _ := m.store.Size(id) // 0 while this member fetches it
			if time.Since(moved) < reportEvery+time.Duration(size/slowDisk)*time.Second {
				control.ReportCopied(ctx, own, max(own, size*int64(copies)))
			}
		}
	})
	return func() {
		cancel()
		reporter.Wait()
		stopMeter()
	}
}

// SourceOf implements control.Transfers.
func (m *Manager) SourceOf(ctx context.Context, machine core.NodeID, spec *wire.Spec) string {
	var ids []string
	for id := range ledger.BlobsOf(spec) {
		if len(id) == len(blobs.ID{}) {
			ids = append(ids, blobs.ID(id).String())
		}
	}
	view, err := ask[status.MembersView](ctx, m, status.GetMembers{Of: []core.NodeID{machine}})
	switch {
	case err != nil || len(view.Members) == 0:
		return ""
	case view.Members[0].Self:
		return m.sourceOf(ids)
	case !isUp(view.Members[0]):
		return ""
	}
	answer, err := m.Call(ctx, PeerOf(view.Members[0]), Request{Path: "/source?of=" + strings.Join(ids, ",")})
	if err != nil {
		return ""
	}
	defer func() { _ = answer.Body.Close() }() // it was only read
	name, err := io.ReadAll(io.LimitReader(answer.Body, maxSourceName))
	if err != nil || answer.StatusCode != http.StatusOK {
		return ""
	}
	return strings.Map(printable, string(name))
}

// serveSource answers SourceOf.
func (m *Manager) serveSource(w http.ResponseWriter, r *http.Request) {
	_, _ = io.WriteString(w, m.sourceOf(strings.Split(r.URL.Query().Get("of"), ","))) // the asker notices a failure
}

// sourceOf names the member from which one of some blobs is on its way here, or returns "".
func (m *Manager) sourceOf(ids []string) string {
	for _, word := range ids {
		id, _ := blobs.ParseID(word) // no blob has the zero ID
		addr, ok := m.Fetcher.Source(id)
		if !ok {
			continue
		}
		if v, ok := m.memberAt(addr); ok {
			return v.Name
		}
		return addr.String()
	}
	return ""
}
