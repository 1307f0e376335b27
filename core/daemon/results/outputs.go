package results

import (
	"cmp"
	"context"
	"slices"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/daemon/retention"
	"hb/core/files/copies"
	"hb/core/files/space"
	"hb/core/node/tasks"
	"hb/core/tasks/stored"
	"hb/core/tasks/workdir"
)

// outputDisk implements retention.Disk on a data directory.
type outputDisk struct {
	*stored.Results
	dir    string
	live   func() ([]core.Fence, bool)
	copies Copies // nil if there are none
}

// Copies holds the results of attempts that ran on other machines. They expire like this machine's own.
type Copies interface {
	// List returns all copies, in any order.
	List() ([]stored.Result, error)
	// Drop deletes a copy, if it is there.
	Drop(core.Fence) error
	// IsOriginal reports whether this machine must see to the copies of one of its own results.
	IsOriginal(core.Fence) bool
	retention.Replicas
	history.Copies
}

func (o outputDisk) Drop(f core.Fence) error {
	err := o.Results.Drop(f)
	if o.copies != nil {
		err = cmp.Or(err, o.copies.Drop(f))
	}
	return err
}

func (o outputDisk) Usage() (space.Usage, error) { return space.Of(o.dir) }

func (o outputDisk) Outputs() ([]history.Output, bool, error) {
	isApart := workdir.IsApart(o.dir)
	return o.outputs(func(r stored.Result) space.Amount {
		if isApart {
			return space.Amount{Bytes: r.Bytes - r.Work.Bytes, Inodes: r.Inodes - r.Work.Inodes}
		}
		return space.Amount{Bytes: r.Bytes, Inodes: r.Inodes}
	})
}

// workDisk implements retention.WorkDisk on the directory work.
type workDisk struct{ outputDisk }

func (w workDisk) IsApart() bool { return workdir.IsApart(w.dir) }

func (w workDisk) Usage() (space.Usage, error) { return space.Of(workdir.Dir(w.dir)) }

func (w workDisk) Outputs() ([]history.Output, bool, error) {
	return w.outputs(func(r stored.Result) space.Amount { return r.Work })
}

// outputs lists the results on a disk. The function size returns the space that a result takes there.
func (o outputDisk) outputs(size func(stored.Result) space.Amount) ([]history.Output, bool, error) {
	fences, known := o.live()
	if !known {
		return nil, false, nil // what an earlier run of this node has left may still run
	}
	left, err := o.List(func(f core.Fence) bool { return slices.Contains(fences, f) })
	var accepted []stored.Result
	if err == nil && o.copies != nil {
		accepted, err = o.copies.List()
		accepted = stored.Merge(accepted)
		left = stored.Merge(append(left, accepted...))
	}
	outputs := make([]history.Output, len(left))
	for i, l := range left {
		taken := size(l)
		out := history.Output{Fence: l.Fence, Bytes: taken.Bytes, Inodes: taken.Inodes, Written: l.Written, Failed: l.Failed}
		if len(accepted) > 0 && accepted[0].Fence == l.Fence {
			out.Copy, accepted = true, accepted[1:]
		}
		if out.Copy || o.copies != nil && o.copies.IsOriginal(l.Fence) {
			out.Worth = copies.Last
		}
		outputs[i] = out
	}
	return outputs, true, err
}

func (k *Keeper) view(ctx context.Context) (tasks.RetentionView, error) {
	reply := <-k.env.Ask(ctx, tasks.GetRetention{})
	if view, ok := reply.Body.(tasks.RetentionView); ok {
		return view, nil
	}
	return tasks.RetentionView{}, retention.ErrStopping
}

// Blobs returns the blobs of the tasks that have ended and not expired.
func (k *Keeper) Blobs() (map[string]bool, error) {
	view, err := k.view(k.env.Context)
	if err != nil {
		return nil, err
	}
	kept := map[string]bool{}
	note := func(id []byte) { kept[string(id)] = true }
	view.Records.EndedBlobs(note)
	return kept, k.records.Blobs(note)
}
