package daemon

import (
	"context"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/files/space"
	"hb/core/node/tasks"
	"hb/core/retention"
	"hb/core/tasks/runnerd"
)

var errStopping = retention.ErrStopping

// outputDisk implements retention.Disk on a data directory.
type outputDisk struct {
	*runnerd.Output
	dir  string
	live *attempts
}

func (o outputDisk) Usage() (space.Usage, error) { return space.Of(o.dir) }

func (o outputDisk) Outputs() ([]history.Output, bool, error) {
	fences, known := o.live.fences()
	if !known {
		return nil, false, nil // what an earlier run of this node has left may still run
	}
	left, err := o.List(func(f core.Fence) bool { return slices.Contains(fences, f) })
	outputs := make([]history.Output, len(left))
	for i, l := range left {
		outputs[i] = history.Output{Fence: l.Fence, Bytes: l.Bytes, Inodes: l.Inodes, Written: l.Written, Failed: l.Failed}
	}
	return outputs, true, err
}

func (d *daemon) newSweeper(dir string, keep time.Duration) *retention.Sweeper {
	return retention.New(retention.Options{
		Disk: outputDisk{runnerd.OutputOf(dir), dir, &d.tasks.live}, Records: d.records, Keep: keep, Now: time.Now, Log: d.logger.line,
		View: func() (tasks.RetentionView, error) { return d.retention(d.ctx) },
	})
}

func (d *daemon) retention(ctx context.Context) (tasks.RetentionView, error) {
	reply := <-d.Ask(ctx, tasks.GetRetention{})
	if view, ok := reply.Body.(tasks.RetentionView); ok {
		return view, nil
	}
	return tasks.RetentionView{}, errStopping
}

// keptBlobs returns the blobs of the tasks that have ended and not expired.
func (d *daemon) keptBlobs() (map[string]bool, error) {
	view, err := d.retention(d.ctx)
	if err != nil {
		return nil, err
	}
	kept := map[string]bool{}
	note := func(id []byte) { kept[string(id)] = true }
	view.Records.EndedBlobs(note)
	return kept, d.records.Blobs(note)
}
