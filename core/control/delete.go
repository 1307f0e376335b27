package control

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// deleteTimeout is how long workers have to confirm a deletion. Clients wait twice as long.
const deleteTimeout = 5 * time.Second

// Deleter is a Backend that can reach workers.
type Deleter interface {
	// DeleteOnWorker deletes the output and files of the attempts with these fences.
	DeleteOnWorker(ctx context.Context, worker core.NodeID, fences []uint64) error
}

// deleteTask expires a task at once, and responds with its last record.
func (s server) deleteTask(r *http.Request) (any, error) {
	id, err := pathTask(r)
	if err != nil {
		return nil, err
	}
	ctx := r.Context()
	t, err := one[*wire.Task](ctx, s, tasks.Get{Task: id})
	if err != nil {
		return nil, err
	}
	if !callerOf(ctx).owns(t.GetSpec()) {
		return nil, core.Faultf(core.CodeDenied, "only its submitter or an administrator may delete task %s", ledger.Name(t))
	}
	fences, err := fencesByNode(ctx, s, t) // while the elements are still known
	if err != nil {
		return nil, err
	}
	if t, err = one[*wire.Task](ctx, s, tasks.Delete{Task: id}); err != nil {
		return nil, err
	}
	out := taskOf(forCaller(ctx, t), s.namesIn(ctx, t), nil)
	out.KeptOn, err = deleteOnWorkers(context.WithoutCancel(ctx), s, fences)
	return out, err
}

// fencesByNode returns the fences of the attempts of a task and of its elements.
func fencesByNode(ctx context.Context, s server, t *wire.Task) (map[core.NodeID][]uint64, error) {
	fences := map[core.NodeID][]uint64{}
	add := func(t *wire.Task) {
		for _, a := range t.Attempts {
			fences[core.NodeID(a.Node)] = append(fences[core.NodeID(a.Node)], a.Fence)
		}
	}
	add(t)
	for after, size := 0, pageSize(ctx); after < int(t.Elements); after += size {
		page, err := one[tasks.ListView](ctx, s, tasks.ListElements{Task: core.TaskID(t.Id), After: after, Limit: size})
		if err != nil {
			return nil, err
		}
		for _, element := range page.Tasks {
			add(element)
		}
	}
	return fences, nil
}

// deleteOnWorkers tells the workers among the nodes to delete their attempts, since they do not
// read the log. It returns the names of those that have not confirmed it, and have not left.
func deleteOnWorkers(ctx context.Context, s server, fences map[core.NodeID][]uint64) ([]string, error) {
	d, ok := s.backend.(Deleter)
	if !ok || len(fences) == 0 {
		return nil, nil
	}
	nodes, err := one[status.MembersView](ctx, s, status.GetMembers{Of: slices.Collect(maps.Keys(fences))})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
	defer cancel()
	failed := make([]string, len(nodes.Members))
	var calls sync.WaitGroup
	for i, m := range nodes.Members {
		calls.Go(func() {
			if m.Pool != "" && m.Status != core.Left && d.DeleteOnWorker(ctx, m.ID, fences[m.ID]) != nil {
				failed[i] = m.Name
			}
		})
	}
	calls.Wait()
	return slices.DeleteFunc(failed, func(name string) bool { return name == "" }), nil
}
