package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
	"hb/core/daemon/retention"
	"hb/core/files/space"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// outputDisk is the disk of a host as its sweeper sees it.
type outputDisk struct {
	total, foreign space.Amount // foreign is what other programs take
	outputs        []history.Output
}

func (d *outputDisk) used() (sum space.Amount) {
	for _, o := range d.outputs {
		sum.Bytes, sum.Inodes = sum.Bytes+o.Bytes, sum.Inodes+o.Inodes
	}
	return sum
}

func (d *outputDisk) usage() space.Usage {
	used := d.used()
	return space.Usage{Total: d.total, Free: space.Amount{Bytes: d.total.Bytes - d.foreign.Bytes - used.Bytes, Inodes: d.total.Inodes - d.foreign.Inodes - used.Inodes}}
}

func (d *outputDisk) Usage() (space.Usage, error) { return d.usage(), nil }

func (d *outputDisk) Outputs() ([]history.Output, bool, error) {
	return slices.SortedFunc(slices.Values(d.outputs), func(a, b history.Output) int { return cmp.Compare(a.Fence, b.Fence) }), true, nil
}

func (d *outputDisk) Drop(f core.Fence) error {
	d.outputs = slices.DeleteFunc(d.outputs, func(o history.Output) bool { return o.Fence == f })
	return nil
}

// swept is a cluster whose first host has a sweeper.
type swept struct {
	*World
	*retention.Sweeper
	t    *testing.T
	disk *outputDisk
}

func newSwept(t *testing.T, seed uint64, hosts int, total space.Amount) *swept {
	w := startCluster(t, seed, hosts)
	c := &swept{World: w, t: t, disk: &outputDisk{total: total}}
	c.Sweeper = retention.New(retention.Options{
		Disk: c.disk, Records: w.hosts[0].records, Keep: ledger.DefaultKeep, Log: func(bool, string) {},
		Now: func() time.Time { return time.Unix(0, int64(epoch+w.now)) },
		View: func() (tasks.RetentionView, error) {
			return answer[tasks.RetentionView](t, w, w.Ask(0, tasks.GetRetention{})), nil
		},
	})
	return c
}

// leaveOutput runs a task, and puts an output of that size on the disk.
func (c *swept) leaveOutput(spec *wire.Spec, size space.Amount) core.TaskID {
	id := c.mintTask()
	spec.Argv = []string{Work, "1ms"}
	answer[tasks.Submitted](c.t, c.World, c.Ask(0, tasks.Submit{Task: id, Spec: spec}))
	until(c.t, c.World, 10*time.Second, func() bool { return c.Task(id) != nil && ledger.IsFinal(c.Task(id).Status) })
	pass(c.t, c.World, 100*time.Millisecond)
	fence := core.Fence(c.Task(id).Attempts[0].Fence)
	c.disk.outputs = append(c.disk.outputs, history.Output{Fence: fence, Bytes: size.Bytes, Inodes: size.Inodes, Written: int64(epoch + c.now)})
	return id
}

func (c *swept) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// Tasks leave output while other programs fill and free the disk. Whenever evicting can make room
// for a task and the log, it does; otherwise nothing is evicted.
func TestOutputIsEvictedExactlyWhenThatMakesRoom(t *testing.T) {
	outcomes := map[string]int{}
	for seed := range uint64(6) {
		luck := rand.New(rand.NewPCG(seed, 0))
		c := newSwept(t, 950+seed, 1, space.Amount{Bytes: 1 << (28 + 3*seed), Inodes: 1 << (12 + 2*seed)})
		reserve := c.disk.usage().Reserve()
		for step := range 40 {
			c.leaveOutput(&wire.Spec{Name: fmt.Sprint("job", luck.IntN(3))}, space.Amount{Bytes: 1 + luck.Int64N(reserve.Bytes/2), Inodes: 1 + luck.Int64N(reserve.Inodes/2)})
			pass(t, c.World, time.Minute/10)
			// Only one of the two is scarce.
			of := func(a *space.Amount) *int64 { return []*int64{&a.Bytes, &a.Inodes}[seed%2] }
			used, need := c.disk.used(), space.Amount{}
			free := luck.Int64N(3 * *of(&reserve))
			*of(&c.disk.foreign), *of(&need) = *of(&c.disk.total)-*of(&used)-free, 1+luck.Int64N(*of(&reserve))
			lack := space.Amount{}
			*of(&lack) = *of(&need) + *of(&reserve) - free
			c.must(c.MakeRoom(lack.Bytes, lack.Inodes))
			outcome, after := "evicted", c.disk.usage()
			ok := after.Check(need) == nil && (len(c.disk.outputs) == 0 || *of(&after.Free) < 3**of(&reserve))
			if *of(&lack) <= 0 {
				outcome, ok = "had room", c.disk.used() == used
			} else if *of(&lack) > *of(&used) {
				outcome, ok = "hopeless", c.disk.used() == used
			}
			outcomes[outcome]++
			if !ok {
				t.Fatalf("seed %d, step %d (%s): for %+v, outputs went from %+v to %+v, and the disk is %+v", seed, step, outcome, need, used, c.disk.used(), after)
			}
		}
	}
	if len(outcomes) != 3 {
		t.Errorf("the seeds reach only %v", outcomes)
	}
}

// The jump is measured from the time of the start, however long the machine has been up.
func TestAnOnlyVoterDoubtsAJumpThatIsShorterThanItsUptime(t *testing.T) {
	c := newSwept(t, 960, 1, space.Amount{Bytes: 1 << 40, Inodes: 1 << 20})
	kept := c.leaveOutput(&wire.Spec{Name: "pay", Key: "pay"}, space.Amount{Bytes: 1, Inodes: 1})
	c.Kill(0)
	c.hosts[0].zero += core.Instant(30 * day)
	c.SetClock(0, 20*day)
	c.Restart(0)
	pass(t, c.World, 3*time.Minute)
	c.must(c.Sweep(true))
	if record, err := c.Records.Task(kept); record == nil || err != nil || c.referee.ledger.Keys() != 1 {
		t.Errorf("want the record (%v, %v) and its key (%d)", record != nil, err, c.referee.ledger.Keys())
	}
}

func TestAnOnlyVotersWrongClockDeletesNothing(t *testing.T) {
	for _, how := range []struct {
		hosts, restarts int
	}{{1, 0}, {1, 1}, {2, 0}, {2, 2}} {
		t.Run(fmt.Sprint(how), func(t *testing.T) {
			c := newSwept(t, 960, how.hosts, space.Amount{Bytes: 1 << 40, Inodes: 1 << 20})
			kept := c.leaveOutput(&wire.Spec{Name: "pay", Key: "pay"}, space.Amount{Bytes: 1, Inodes: 1})
			c.leaveOutput(&wire.Spec{Name: "brief", Key: "brief", KeepNanos: int64(time.Minute)}, space.Amount{Bytes: 1, Inodes: 1})
			if how.restarts > 0 {
				c.PowerCut(0)
			}
			c.SetClock(0, 20*day)
			for range how.restarts {
				c.PowerCut(0)
				c.Restart(0)
				reach(t, c.World, 20*time.Second, node.Condition{Kind: "leader"})
				c.must(c.Sweep(true))
				pass(t, c.World, 70*time.Second)
			}
			pass(t, c.World, 3*time.Minute)
			c.must(c.Sweep(true))
			record, err := c.Records.Task(kept)
			if keys := c.referee.ledger.Keys(); record == nil || err != nil || keys != 1 || len(c.disk.outputs) == 0 {
				t.Errorf("want the record (%v, %v), its output (%v), and 1 key of 2 (%d)", record != nil, err, c.disk.outputs, keys)
			}
		})
	}
}
