package daemon

import (
	"io"

	"hb/core"
	"hb/core/api"
	"hb/core/delta"
	"hb/core/files/blobs"
	"hb/core/wire"
)

// Sent implements control.Deltas.
func (d *daemon) Sent(sender string, b *wire.Blob) { d.luggage.store.Sent(sender, blobs.ID(b.Id)) }

// Offer implements control.Deltas.
func (d *daemon) Offer(sender string, size int64) api.Offer {
	bases, chunks := d.luggage.store.Offer(sender, size)
	offer := api.Offer{Bases: []string{}, Chunks: delta.EncodeChunks(chunks)}
	for _, id := range bases {
		offer.Bases = append(offer.Bases, id.String())
	}
	return offer
}

// Patch implements control.Deltas.
func (d *daemon) Patch(sender string, bases []string, size int64, r io.Reader) (_ io.ReadCloser, err error) {
	ids := make([]blobs.ID, len(bases))
	for i, base := range bases {
		if ids[i], err = blobs.ParseID(base); err != nil {
			return nil, core.Faultf(core.CodeUsage, "%v", err)
		}
	}
	return d.luggage.store.Patch(sender, ids, size, r)
}
