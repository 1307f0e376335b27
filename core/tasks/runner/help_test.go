package runner

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// bench is a runner under test whose journal syncs only when told to.
type bench struct {
	*testing.T
	*Machine
	opt  Options
	now  core.Instant
	seen []Effect // of the last step
	disk []*wire.Record
	wet  []Journal // written, not synced
}

func newBench(t *testing.T, slots int) *bench {
	b := &bench{T: t, opt: Options{Node: 1, Instance: 1, Slots: slots}, now: core.Instant(time.Hour)}
	b.Machine = New(b.opt, nil)
	b.do(Tick{})
	b.want("adopt;")
	return b
}

func (b *bench) do(ev Event) []Effect {
	b.seen = append(b.seen[:0:0], b.Step(b.now, ev)...)
	for _, f := range b.seen {
		if j, ok := f.(Journal); ok {
			b.wet = append(b.wet, j)
		}
	}
	return b.seen
}

// after lets time pass and takes a step if the machine asked for one.
func (b *bench) after(d time.Duration) []Effect {
	b.now = b.now.Add(d)
	b.seen = nil
	if b.Next() <= b.now {
		b.do(Tick{})
	}
	return b.seen
}

// sync puts on disk what was written.
func (b *bench) sync() []Effect { return b.syncSome(len(b.wet)) }

// syncSome puts the first n writes on disk.
func (b *bench) syncSome(n int) []Effect {
	if n == 0 {
		return nil
	}
	for _, j := range b.wet[:n] {
		b.disk = append(b.disk, j.Records...)
	}
	last := b.wet[n-1].Seq
	b.wet = b.wet[n:]
	return b.do(Journaled{last})
}

// restart crashes the runner; what was not synced is gone.
func (b *bench) restart() []Effect {
	b.wet = nil
	b.opt.Instance++
	b.Machine = New(b.opt, kept(b.disk))
	return b.do(Tick{})
}

// kept is what a store keeps of a journal: the attempts that are not forgotten.
func kept(disk []*wire.Record) []*wire.Record {
	forgotten := map[uint64]bool{}
	for _, r := range disk {
		forgotten[r.GetForgotten()] = true
	}
	var rest []*wire.Record
	for _, r := range disk {
		if _, gone := r.Body.(*wire.Record_Forgotten); !gone && !forgotten[fenceOf(r)] {
			rest = append(rest, r)
		}
	}
	return rest
}

func fenceOf(r *wire.Record) uint64 {
	switch b := r.Body.(type) {
	case *wire.Record_Intent:
		return b.Intent.Grant.Fence
	case *wire.Record_Started:
		return b.Started.Fence
	case *wire.Record_Ended:
		return b.Ended.Fence
	}
	return r.GetForgotten()
}

// grant grants attempt 1 of task n, with the fence n.
func (b *bench) grant(n int) []Effect { return b.do(Granted{Grant: grant(n, 1, n)}) }

// once grants attempt 1 of task n, which must not run twice.
func (b *bench) once(n int) []Effect {
	g := grant(n, 1, n)
	g.Spec.Once = true
	return b.do(Granted{Grant: g})
}

// running takes attempt 1 of task n until it runs.
func (b *bench) running(n int) {
	b.Helper()
	b.grant(n)
	b.sync()
	b.want(fmt.Sprintf("exec %d;", n))
	b.do(started(core.Fence(n), 100+n))
	b.sync()
}

// reported takes it until its end is reported.
func (b *bench) reported(n int, r *wire.Result) {
	b.Helper()
	b.running(n)
	b.do(ended(core.Fence(n), r))
	b.sync()
}

// forgotten takes it from there until nothing of it is left in the journal.
func (b *bench) forgotten(n int) {
	b.Helper()
	b.do(Acked{core.Fence(n)})
	b.after(soon)
	b.sync()
}

// started, ended, unbegun and gone are what the runner process says.
func started(f core.Fence, pid int) Event {
	s := &wire.Started{Fence: uint64(f), Pid: int64(pid), StartTicks: 7, Boot: "boot"}
	return Answer{&wire.FromRunner_Started{Started: s}}
}

func ended(f core.Fence, r *wire.Result) Event {
	return Answer{&wire.FromRunner_Ended{Ended: &wire.Done{Fence: uint64(f), Result: r}}}
}

func unbegun(f core.Fence) Event { return Answer{&wire.FromRunner_Unbegun{Unbegun: uint64(f)}} }

func gone(f core.Fence) Event { return Answer{&wire.FromRunner_Gone{Gone: uint64(f)}} }

func (b *bench) want(what string) {
	b.Helper()
	if got := shape(b.seen); got != what {
		b.Fatalf("it did %q, not %q", got, what)
	}
}

// shape puts effects into words; Held, Note and Release are looked at where they
// matter.
func shape(effects []Effect) string {
	s := ""
	for _, f := range effects {
		switch f := f.(type) {
		case Journal:
			s += "journal"
			for _, r := range f.Records {
				s += " " + shapeRecord(r)
			}
			s += ";"
		case Start:
			s += shapeStart(f)
		case Order:
			s += shapeOrder(f.Body)
		case Report:
			s += fmt.Sprintf("report %d %s;", f.Done.Fence, shapeResult(f.Done.Result))
		case Refuse:
			s += fmt.Sprintf("refuse %d;", f.Refused.Fence)
		}
	}
	return s
}

func shapeStart(s Start) string {
	if s.Abreast > 0 {
		return fmt.Sprintf("queue at %d %d;", s.Abreast, s.Grant.Fence)
	}
	return fmt.Sprintf("exec %d;", s.Grant.Fence)
}

func shapeOrder(o wire.RunnerOrder) string {
	switch o := o.(type) {
	case *wire.ToRunner_Recall:
		return fmt.Sprintf("recall %d;", o.Recall)
	case *wire.ToRunner_Terminate:
		return fmt.Sprintf("terminate %d after %v;", o.Terminate.Fence, time.Duration(o.Terminate.GraceNanos))
	case *wire.ToRunner_Adopt:
		s := "adopt"
		for _, a := range o.Adopt.Attempts {
			s += fmt.Sprintf(" %d pid %d", a.Fence, a.Pid)
		}
		return s + ";"
	case *wire.ToRunner_Disown:
		return fmt.Sprintf("disown %d;", o.Disown)
	case *wire.ToRunner_Drop:
		return fmt.Sprintf("drop %d;", o.Drop)
	}
	return ""
}

func shapeRecord(r *wire.Record) string {
	switch r.Body.(type) {
	case *wire.Record_Intent:
		return fmt.Sprint("intent ", fenceOf(r))
	case *wire.Record_Started:
		return fmt.Sprint("started ", fenceOf(r))
	case *wire.Record_Ended:
		return fmt.Sprint("ended ", fenceOf(r))
	}
	return fmt.Sprint("forgotten ", r.GetForgotten())
}

func shapeResult(r *wire.Result) string {
	switch {
	case r.Lost:
		return "lost"
	case r.TimedOut:
		return "timed out"
	case r.Cancelled:
		return "cancelled"
	}
	return fmt.Sprint("exit ", r.Exit)
}

// held is what the last step told of the fences that are here.
func (b *bench) held() string {
	s := "nothing"
	for _, f := range b.seen {
		if h, ok := f.(Held); ok {
			s = fmt.Sprint(h.Fences)
		}
	}
	return s
}

// released reports whether the last step let the runner process forget how an attempt ended.
func (b *bench) released(f core.Fence) bool {
	for _, e := range b.seen {
		if o, is := e.(Order); is {
			if r, is := o.Body.(*wire.ToRunner_Release); is && core.Fence(r.Release) == f {
				return true
			}
		}
	}
	return false
}

func tid(n int) core.TaskID { return core.MintTaskID(int64(n), [10]byte{9: byte(n)}) }

func grant(task, attempt, fence int) *wire.Grant {
	id := tid(task)
	return &wire.Grant{
		Task: id[:], Attempt: uint32(attempt), Fence: uint64(fence),
		Spec: &wire.Spec{Name: "job", Argv: []string{"job", "--secret"}},
	}
}

func kill(task, fence int) Killed {
	id := tid(task)
	return Killed{&wire.Kill{Task: id[:], Fence: uint64(fence)}}
}

// TestMain draws longer histories than rapid does by itself, for a runner's
// faults need a crash in the midst of things.
func TestMain(m *testing.M) {
	for name, value := range map[string]string{"rapid.checks": "400", "rapid.steps": "100"} {
		if err := flag.Set(name, value); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run())
}
