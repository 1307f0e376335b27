package ledger

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// TestWhateverIsGrantedIsThere draws logs of tasks with needs and at-most keys, on members
// that come and go and have more or less. When a grant is made its member has all that it
// and the others there take; Check sees the rest.
func TestWhateverIsGrantedIsThere(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := New(core.ClusterID{1}, "test")
		var begin []*wire.Command
		for id := range uint64(3) {
			begin = append(begin, upAt(id+1, string(rune('a'+id)), uint32(core.FeaturesNow)))
		}
		s.Apply(1, &wire.Entry{Commands: append(begin, raise(uint32(core.FeaturesNow)))})
		granted := 0
		for range rapid.IntRange(1, 80).Draw(rt, "entries") {
			e := &wire.Entry{WallNanos: s.wall + 1, Commands: []*wire.Command{drawNeedy(rt, s)}}
			o := s.Apply(s.applied+1, e)[0]
			if err := Check(s); err != nil {
				rt.Fatalf("after %v: %v", e, err)
			}
			if a := o.Command.GetAssign(); a != nil && o.Verdict == nil {
				granted++
				for _, taken := range s.Taken(core.NodeID(a.Node)) {
					if asked := amountOf(o.Task.Spec.Need, taken.Name); asked > 0 && taken.Amount > amountOf(s.directory.Resources(core.NodeID(a.Node)), taken.Name) {
						rt.Fatalf("%v was granted, and now %v of %v is taken", o.Task, taken, s.directory.Resources(core.NodeID(a.Node)))
					}
				}
			}
			whole, err := Decode(s.Encode())
			if err != nil || !bytes.Equal(whole.Encode(), s.Encode()) || Check(whole) != nil {
				rt.Fatalf("a snapshot differs: %v, %v", err, Check(whole))
			}
		}
		rt.Logf("%d grants", granted)
	})
}

// drawNeedy draws a command of such a log, with a good chance to fit.
func drawNeedy(rt *rapid.T, s *State) *wire.Command {
	node := uint64(rapid.IntRange(1, 3).Draw(rt, "node"))
	m, _ := s.directory.Member(core.NodeID(node))
	n := byte(rapid.IntRange(1, 12).Draw(rt, "n"))
	t, known := s.Task(tid(n))
	some := func(what string) []*wire.Amount {
		var list []*wire.Amount
		for _, name := range []string{"gpu", "licence"} {
			if amount := rapid.IntRange(0, 3).Draw(rt, what+" "+name); amount > 0 {
				list = append(list, &wire.Amount{Name: name, Amount: uint64(amount)})
			}
		}
		return list
	}
	switch kind := rapid.IntRange(0, 9).Draw(rt, "kind"); {
	case kind == 0:
		c := offers(node, true)
		c.GetOffer().Has = some("has")
		return c
	case kind == 1 && m.State == directory.Up:
		return down(Crash, node, m.Row.Instance)
	case kind == 1 || m.State != directory.Up:
		c := upAt(node, m.Row.Name, uint32(core.FeaturesNow))
		c.GetMemberUp().Rows[0].Instance = m.Row.Instance + 1
		return c
	case !known:
		spec := spec("true")
		spec.Need, spec.AtMost, spec.Retries = some("needs"), some("at most"), 9
		return submit(n, spec)
	case t.Status == Queued:
		return assign(n, NextAttempt(t), node, m.Row.Instance)
	case OpenAttempt(t) == nil:
		return expire(n)
	case kind == 2:
		return cancel(n)
	case kind == 3:
		return unstarted(n, core.Fence(OpenAttempt(t).Fence))
	}
	return finish(n, core.Fence(OpenAttempt(t).Fence), exit(int32(rapid.IntRange(0, 1).Draw(rt, "exit"))))
}
