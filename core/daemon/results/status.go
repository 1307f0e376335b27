package results

import (
	"cmp"
	"context"
	"time"

	"hb/core/api"
	"hb/core/metric"
	"hb/core/node/tasks"
)

// Status describes the records and outputs that are kept, or returns nil if the node is stopping.
// It does not wait for the disk.
func (k *Keeper) Status(ctx context.Context) *api.Kept {
	reply := <-k.env.Ask(ctx, tasks.GetRetention{Brief: true})
	view, ok := reply.Body.(tasks.RetentionView)
	if !ok {
		return nil
	}
	stored, output := k.records.Status(), k.sweeper.Kept()
	kept := &api.Kept{
		Records: stored.Records + int64(view.Ended), RecordBytes: stored.Bytes, Keys: view.Keys,
		Since:   timeOf(min(cmp.Or(stored.Since, view.Since), cmp.Or(view.Since, stored.Since))),
		Outputs: output.Count, OutputBytes: output.Bytes, OutputSince: timeOf(output.Since),
		DroppedRecords: stored.Dropped, DroppedOutputs: stored.DroppedOutputs,
		Dropped: timeOf(stored.DroppedAt), Fetching: stored.Fetching, LostUntil: timeOf(stored.LostUntil),
		HistoryDamaged: timeOf(k.db.Damaged()),
	}
	if stored.DroppedJob != "" {
		kept.DroppedJob = &stored.DroppedJob
	}
	if err := k.db.Fault(); err != nil && !isFull(err) { // a full disk is a problem of its own
		kept.HistoryFault = err.Error()
		kept.Fetching = false // other members cannot help
	}
	return kept
}

// timeOf returns a Unix time in nanoseconds, or nil for 0.
func timeOf(nanos int64) *time.Time {
	if nanos == 0 {
		return nil
	}
	return new(time.Unix(0, nanos).UTC())
}

// Metrics returns Status as metrics.
func (k *Keeper) Metrics() []metric.Family {
	kept := k.Status(k.env.Context)
	if kept == nil {
		return nil
	}
	both := func(name, help, kind string, records, outputs int64) metric.Family {
		return metric.By(name, help, kind, "what", []string{"records", "outputs"}, map[string]uint64{"records": uint64(records), "outputs": uint64(outputs)})
	}
	seconds := func(t *time.Time) int64 { return cmp.Or(t, new(time.Now())).Unix() }
	return []metric.Family{
		both("hb_kept", "Records of ended tasks, and outputs of attempts, that this node keeps.", "gauge", kept.Records, kept.Outputs),
		both("hb_kept_bytes", "What they take on its disk.", "gauge", kept.RecordBytes, kept.OutputBytes),
		both("hb_kept_since_timestamp_seconds", "Unix time of the oldest of them; now if there is none.", "gauge", seconds(kept.Since), seconds(kept.OutputSince)),
		both("hb_dropped_early_total", "Those that this node has deleted before their time, for lack of room.", "counter", kept.DroppedRecords, kept.DroppedOutputs),
		metric.Gauge("hb_kept_fetching", "Whether this node lacks older records that other members may have (1) or not (0).", metric.Truth(kept.Fetching)),
		metric.Gauge("hb_task_keys", "Values of --key that are taken in the cluster.", float64(kept.Keys)),
	}
}
