package sim

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// full is what the hosts of a run have that tasks can need: every other one has two gpus.
func full(i int) []*wire.Amount {
	return []*wire.Amount{{Name: "gpu", Amount: uint64(2 - i%2)}, {Name: wire.Memory, Amount: hostMemoryMiB << 20}}
}

// equip has a host say what it has, now or when it starts.
func (w *World) equip(i int, has []*wire.Amount) {
	h := w.hosts[i]
	h.offer = &wire.Offer{Free: true, Has: has}
	if h.up() {
		h.deliver(h.life, node.Reconfigured{Slots: w.options.Slots, Offer: h.offer})
	}
}

// reload gives a host less for a while, whatever is in use there.
func (c *chaos) reload() {
	i := c.victim()
	c.w.equip(i, full(i)[:c.luck.IntN(2)])
	c.w.after(c.lasting(), func() { c.w.equip(i, full(i)) })
}

// needs draws what a task needs and bounds.
func (c *crowd) needs(s *wire.Spec) {
	percent := func(n int) bool { return c.luck.IntN(100) < n }
	if percent(12) {
		s.Need = []*wire.Amount{{Name: "gpu", Amount: uint64(1 + c.luck.IntN(2))}}
	}
	if percent(5) {
		s.Need = append(s.Need, &wire.Amount{Name: wire.Memory, Amount: uint64(1+c.luck.IntN(8)) << 20})
	}
	if percent(6) {
		s.AtMost = []*wire.Amount{{Name: fmt.Sprintf("crowd-%d", c.luck.IntN(2)), Amount: uint64(1 + c.luck.IntN(3))}}
	}
}

// shareBook holds the processes that have something of their host, or an at-most key.
type shareBook struct{ running []*child }

// execute is a process that began. What the log has granted is there for it alone, whatever
// still ran on its host when the log had given that up.
func (b *shareBook) execute(k *child) error {
	b.running = slices.DeleteFunc(b.running, func(o *child) bool { return !o.alive })
	taken, holders := map[string]uint64{}, map[string]uint64{}
	for _, other := range append(b.running, k) {
		for _, has := range other.has {
			if other.host == k.host {
				taken[has.Name] += has.Amount
			}
		}
		for _, key := range other.Spec.GetAtMost() {
			holders[key.Name]++
		}
	}
	for _, has := range k.has {
		for _, other := range b.running {
			if other.host == k.host && samePiece(has, other.has) {
				return fmt.Errorf("task %s begins on n%d with %v, of which task %s has some", k.Task, k.host+1, has, other.Task)
			}
		}
		for _, there := range full(k.host) {
			if there.Name == has.Name && taken[has.Name] > there.Amount {
				return fmt.Errorf("task %s begins on n%d, and now %d of %d %s are taken", k.Task, k.host+1, taken[has.Name], there.Amount, has.Name)
			}
		}
	}
	if len(k.has) > 0 || len(k.Spec.GetAtMost()) > 0 {
		b.running = append(b.running, k)
	}
	for _, other := range b.running {
		for _, key := range other.Spec.GetAtMost() {
			if holders[key.Name] > key.Amount {
				return fmt.Errorf("task %s begins, and now %d run with %q: task %s allows %d", k.Task, holders[key.Name], key.Name, other.Task, key.Amount)
			}
		}
	}
	return nil
}

func samePiece(has *wire.Share, others []*wire.Share) bool {
	return slices.ContainsFunc(others, func(o *wire.Share) bool {
		return o.Name == has.Name && slices.ContainsFunc(o.Pieces, func(n uint32) bool { return slices.Contains(has.Pieces, n) })
	})
}

// refusedForNow says whether a task was refused because its members have less for a while.
func refusedForNow(body node.Request, f *core.Fault) bool {
	q, submit := body.(tasks.Submit)
	return submit && f.Code == core.CodeDenied && len(q.Spec.Need) > 0
}
