package daemon

import (
	"cmp"
	"context"
	"time"

	"hb/core/api"
	"hb/core/metric"
	"hb/core/node/tasks"
)

// Kept implements control.Keeper. It does not wait for the disk.
func (d *daemon) Kept(ctx context.Context) *api.Kept {
	reply := <-d.Ask(ctx, tasks.GetRetention{Brief: true})
	view, ok := reply.Body.(tasks.RetentionView)
	if !ok || d.records == nil {
		return nil
	}
	stored, output := d.records.Status(), d.sweeper.Kept()
	k := &api.Kept{
		Records: stored.Records + int64(view.Ended), RecordBytes: stored.Bytes, Keys: view.Keys,
		Since:   timeOf(min(cmp.Or(stored.Since, view.Since), cmp.Or(view.Since, stored.Since))),
		Outputs: output.Count, OutputBytes: output.Bytes, OutputSince: timeOf(output.Since),
		DroppedRecords: stored.Dropped, DroppedOutputs: stored.DroppedOutputs,
		Dropped: timeOf(stored.DroppedAt), Fetching: stored.Fetching, LostUntil: timeOf(stored.LostUntil),
		HistoryDamaged: timeOf(d.history.Damaged()),
	}
	if stored.DroppedJob != "" {
		k.DroppedJob = &stored.DroppedJob
	}
	return k
}

// timeOf returns a Unix time in nanoseconds, or nil for 0.
func timeOf(nanos int64) *time.Time {
	if nanos == 0 {
		return nil
	}
	return new(time.Unix(0, nanos).UTC())
}

// keptFigures are the metrics of Kept.
func (d *daemon) keptFigures() []metric.Family {
	k := d.Kept(d.ctx)
	if k == nil {
		return nil
	}
	both := func(name, help, kind string, records, outputs int64) metric.Family {
		return metric.By(name, help, kind, "what", []string{"records", "outputs"}, map[string]uint64{"records": uint64(records), "outputs": uint64(outputs)})
	}
	seconds := func(t *time.Time) int64 { return cmp.Or(t, new(time.Now())).Unix() }
	return []metric.Family{
		both("hb_kept", "Records of ended tasks, and outputs of attempts, that this node keeps.", "gauge", k.Records, k.Outputs),
		both("hb_kept_bytes", "What they take on its disk.", "gauge", k.RecordBytes, k.OutputBytes),
		both("hb_kept_since_timestamp_seconds", "Unix time of the oldest of them; now if there is none.", "gauge", seconds(k.Since), seconds(k.OutputSince)),
		both("hb_dropped_early_total", "Those that this node has deleted before their time, for lack of room.", "counter", k.DroppedRecords, k.DroppedOutputs),
		metric.Gauge("hb_kept_fetching", "Whether this node lacks older records that other members may have (1) or not (0).", metric.Truth(k.Fetching)),
		metric.Gauge("hb_task_keys", "Values of --key that are taken in the cluster.", float64(k.Keys)),
	}
}
