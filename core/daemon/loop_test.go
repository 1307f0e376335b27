package daemon

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
)

func frame(text string) node.Frame { return node.Frame{Data: []byte(text)} }

func TestEffectsAreCarriedOutInTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := netip.MustParseAddrPort("10.0.0.1:1")
		m := newFake(func(ev node.Event) []node.Effect {
			name := string(ev.(node.Frame).Data)
			return []node.Effect{
				node.SendFrame{To: to, Data: []byte(name + "1")}, node.LogLine{Text: name + "2"}, node.SendDatagram{To: to, Data: []byte(name + "3")},
			}
		})
		r := startLoop(t, m)
		r.queue.tell(frame("a"))
		r.queue.tell(frame("b"))
		for _, name := range []string{"a", "b"} {
			if f := await(t, r.carried, "the first").(node.SendFrame); string(f.Data) != name+"1" {
				t.Fatalf("got %s", f.Data)
			}
			if f := await(t, r.carried, "the second").(node.LogLine); f.Text != name+"2" {
				t.Fatalf("got %s", f.Text)
			}
			if f := await(t, r.carried, "the third").(node.SendDatagram); string(f.Data) != name+"3" {
				t.Fatalf("got %s", f.Data)
			}
		}
	})
}

func TestATickComesAtNextAndNotBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFake(nil)
		due := virtualNow().Add(30 * time.Millisecond)
		m.next = due
		var at core.Instant
		m.step = func(ev node.Event) []node.Effect {
			if _, is := ev.(node.Tick); is {
				at, m.next = virtualNow(), core.Never
				return []node.Effect{node.Stop{}}
			}
			return nil
		}
		r := startLoop(t, m)
		if fault := await(t, r.ended, "the end"); fault != nil || at < due {
			t.Fatalf("%v; a tick at %v, due at %v", fault, at, due)
		}
	})
}

func TestAMachineThatWantsToBeWokenAtZeroIsWokenEachTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFake(nil)
		m.next = 0
		ticks := 0
		m.step = func(ev node.Event) []node.Effect {
			if _, is := ev.(node.Tick); is {
				if ticks++; ticks == 3 {
					return []node.Effect{node.Stop{}}
				}
			}
			return nil
		}
		if fault := await(t, startLoop(t, m).ended, "the third tick"); fault != nil {
			t.Fatal(fault)
		}
	})
}

func TestAMachineThatWantsToBeWokenAtOnceDidNotPause(t *testing.T) {
	m, up := newFake(nil), core.Instant(20*time.Hour)
	m.next = 0
	m.step = func(node.Event) []node.Effect { return []node.Effect{node.Stop{}} }
	var latest time.Duration
	l := &loop{machine: m, now: func() core.Instant { up = up.Add(time.Millisecond); return up }, queue: newQueue(), clients: clients{}, carry: func(node.Effect) {}, flush: func() {}, seen: func(node.Event) {}, stepped: func(core.Instant) {}, turned: func(core.Instant) {}, late: func(d time.Duration) { latest = max(latest, d) }, longest: longestSleep}
	if fault := l.run(t.Context()); fault != nil {
		t.Fatal(fault)
	}
	if latest <= 0 || latest > 10*time.Millisecond {
		t.Errorf("woke %v late, want a few milliseconds", latest)
	}
}

func TestMailThatCameBeforeATickIsReadBeforeIt(t *testing.T) {
	m := newFake(nil)
	m.next = 0 // long overdue
	l := &loop{machine: m, now: virtualNow, queue: newQueue(), clients: clients{}, carry: func(node.Effect) {}, flush: func() {}, seen: func(node.Event) {}, stepped: func(core.Instant) {}, turned: func(core.Instant) {}, late: func(time.Duration) {}, longest: longestSleep}
	l.queue.tell(frame("one"))
	l.queue.tell(frame("two"))
	l.tick()
	for _, want := range []string{"one", "two"} {
		if ev, is := (<-m.told).(node.Frame); !is || string(ev.Data) != want {
			t.Fatalf("got %+v, want %s", ev, want)
		}
	}
	if _, is := (<-m.told).(node.Tick); !is {
		t.Fatal("no tick at last")
	}
}

func TestWhatTheDiskHasDoneWaitsBehindNobody(t *testing.T) {
	m := newFake(nil)
	m.next = core.Never
	l := &loop{machine: m, now: virtualNow, queue: newQueue(), clients: clients{}, carry: func(node.Effect) {}, flush: func() {}, seen: func(node.Event) {}, stepped: func(core.Instant) {}, turned: func(core.Instant) {}, late: func(time.Duration) {}, longest: longestSleep}
	for range 3 {
		l.queue.tell(frame("a"))
	}
	l.queue.written(node.Synced{Seq: 1})
	l.takeMore(1)
	l.queue.written(node.Synced{Seq: 2})
	l.takeMore(2)
	for i, disk := range []bool{true, false, true, false, false} {
		if _, is := (<-m.told).(node.Synced); is != disk {
			t.Errorf("event %d is of the disk: %v, want %v", i, is, disk)
		}
	}
}

func TestTheEndOfTheContextIsAShutdownAndStopEndsTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startLoop(t, newFake(nil))
		r.stop()
		if fault := await(t, r.ended, "the end"); fault != nil {
			t.Fatal(fault)
		}
		if r.queue.tell(frame("late")) && r.queue.tell(frame("late")) && len(r.queue.in) == queueLength {
			t.Fatal("the queue takes on after its end")
		}
		for range 2 * queueLength { // a sender is never stuck behind an ended loop
			r.queue.tell(frame("late"))
		}
	})
}

func TestAFaultOfTheNodeEndsTheLoopWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want := core.Faultf(core.CodeInternal, "broken")
		r := startLoop(t, newFake(func(node.Event) []node.Effect { return []node.Effect{node.Stop{Fault: want}} }))
		r.queue.tell(frame("x"))
		if fault := await(t, r.ended, "the end"); fault != want {
			t.Fatalf("got %v", fault)
		}
	})
}

func TestADiskThatFailedEndsTheLoopWhateverTheMachineSays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startLoop(t, newFake(nil))
		r.queue.tell(node.DiskFailed{Err: errors.New("input/output error")})
		if fault := await(t, r.ended, "the end"); fault == nil || fault.Code != core.CodeIO {
			t.Fatalf("got %v", fault)
		}
	})
}

// echo answers each question with n replies.
func echo(n int) func(node.Event) []node.Effect {
	return func(ev node.Event) (out []node.Effect) {
		if q, is := ev.(node.Asked); is {
			for i := range n {
				out = append(out, node.Reply{ID: q.ID, Body: node.Appended{Index: uint64(i)}, Last: i == n-1})
			}
		}
		return out
	}
}

func TestAClientGetsItsRepliesInOrderAndThenTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 5000
		r := startLoop(t, newFake(echo(n)))
		replies := r.Ask(context.Background(), status.FollowLog{})
		for i := range n {
			got := await(t, replies, "a reply")
			if got.Body.(node.Appended).Index != uint64(i) || got.Last != (i == n-1) {
				t.Fatalf("reply %d is %+v", i, got)
			}
		}
		if extra, open := <-replies; open {
			t.Fatalf("after the last came %+v", extra)
		}
	})
}

func TestTheMachineHearsThatAClientIsGoneAndOnlyThen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFake(func(ev node.Event) []node.Effect {
			if q, is := ev.(node.Asked); is {
				_, ends := q.Body.(status.Get)
				return []node.Effect{node.Reply{ID: q.ID, Body: status.View{}, Last: ends}}
			}
			return nil
		})
		r := startLoop(t, m)
		ctx, leave := context.WithCancel(context.Background())
		done := r.Ask(ctx, status.Get{})
		waits := r.Ask(ctx, tasks.Wait{})
		await(t, done, "the answer")
		await(t, waits, "the first reply")
		first, second := (<-m.told).(node.Asked), (<-m.told).(node.Asked)
		leave()
		gone := awaitEvent[node.Gone](t, m.told)
		if _, waiting := second.Body.(tasks.Wait); waiting && gone.ID != second.ID || !waiting && gone.ID != first.ID {
			t.Fatalf("request %d is gone", gone.ID)
		}
		r.stop()
		await(t, r.ended, "the end")
		close(m.told)
		for ev := range m.told {
			if extra, is := ev.(node.Gone); is {
				t.Fatalf("request %d, which had its last answer, is gone too", extra.ID)
			}
		}
	})
}

func TestASlowClientIsDroppedAndHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFake(func(ev node.Event) []node.Effect {
			q, is := ev.(node.Asked)
			if !is {
				return nil
			}
			if _, log := q.Body.(status.FollowLog); !log {
				return []node.Effect{node.Reply{ID: q.ID, Body: status.View{}, Last: true}}
			}
			var flood []node.Effect
			for range maxReplies + 2*replyAhead + 10 {
				flood = append(flood, node.Reply{ID: q.ID, Body: status.LogRecord{}})
			}
			return flood
		})
		r := startLoop(t, m)
		slow := r.Ask(context.Background(), status.FollowLog{Follow: true})
		await(t, r.Ask(context.Background(), status.Get{}), "another client's answer")
		awaitEvent[node.Gone](t, m.told)
		n := 0
		for got := range slow {
			if n++; got.Last {
				t.Fatal("a dropped client was told that it has all")
			}
		}
		if n == 0 || n > maxReplies+2*replyAhead+10 {
			t.Fatalf("the dropped client got %d replies", n)
		}
	})
}

func TestBytesCountToo(t *testing.T) {
	cs := clients{1: newClient(replyAhead, new(atomic.Int64), func(*client) {})}
	piece := node.Reply{ID: 1, Body: tasks.Output{Data: make([]byte, 1<<20)}}
	n := 0
	for cs.reply(piece) {
		n++
	}
	if n < 60 || n > 72 {
		t.Fatalf("%d MiB were kept for a client who reads nothing", n)
	}
	if len(cs) != 0 {
		t.Fatal("it is still there")
	}
}

func TestAFrugalClientIsDroppedBeforeOthers(t *testing.T) {
	held := new(atomic.Int64)
	cs := clients{1: newClient(1, held, func(*client) {}), 2: newClient(replyAhead, held, func(*client) {})}
	cs[1].mayHold = maxFrugalBytes
	piece := status.LogRecord{Text: string(make([]byte, 1<<20))}
	for cs.reply(node.Reply{ID: 1, Body: piece}) {
		if !cs.reply(node.Reply{ID: 2, Body: piece}) {
			t.Fatal("the other client was dropped first")
		}
	}
	if held.Load() > maxFrugalBytes+2<<20 {
		t.Errorf("%d bytes wait, want about %d", held.Load(), maxFrugalBytes)
	}
}

func TestAllClientsTogetherHoldABoundedAmount(t *testing.T) {
	const many, size = 64, 1 << 20
	held := new(atomic.Int64)
	cs, all := clients{}, []*client{}
	for id := range uint64(many) {
		cs[id] = newClient(replyAhead, held, func(*client) {})
		all = append(all, cs[id])
	}
	for range 2 * maxHeldBytes / size / many {
		for id := range uint64(many) {
			cs.reply(node.Reply{ID: id, Body: tasks.Output{Data: make([]byte, size)}})
		}
		if most := int64(maxHeldBytes + 2*many*size); held.Load() > most {
			t.Fatalf("%d bytes wait, at most %d should", held.Load(), most)
		}
		for _, c := range all {
			if cs.has(c) {
				continue
			}
			c.forsake() // as its reader does when it is cut
		}
	}
	if len(cs) == 0 || len(cs) == many {
		t.Fatalf("%d of %d clients are still served", len(cs), many)
	}
	for id := range uint64(many) {
		cs.drop(id)
	}
	for _, c := range all {
		c.forsake()
	}
	if held.Load() != 0 {
		t.Fatalf("%d bytes are counted that nobody holds", held.Load())
	}
}

func (cs clients) has(c *client) bool {
	for _, other := range cs {
		if other == c {
			return true
		}
	}
	return false
}

func TestTheServersComplaintsAreToldOnce(t *testing.T) {
	var lines []string
	c := &complaints{told: service.LogOnce{}, log: func(_ bool, text string) { lines = append(lines, text) }}
	for _, wait := range []string{"5ms", "10ms"} {
		fmt.Fprintf(c, "http: Accept error: too many open files; retrying in %s\n", wait)
	}
	if len(lines) != 1 || lines[0] != "the local socket: http: Accept error: too many open files" {
		t.Fatalf("%q", lines)
	}
}

func TestAfterTheEndAQuestionIsAnsweredByNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startLoop(t, newFake(nil))
		r.stop()
		await(t, r.ended, "the end")
		for range queueLength + 1 {
			ctx, cancel := context.WithCancel(context.Background())
			c := r.Ask(ctx, status.Get{})
			cancel()
			if got, open := <-c; open {
				t.Fatalf("got %+v", got)
			}
		}
	})
}

func TestDatagramsOvertakeFramesButDoNotHoldThemUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const frames, datagrams = 200, 4 * together
		var order []byte
		m := newFake(func(ev node.Event) []node.Effect {
			switch ev.(type) {
			case node.Frame:
				order = append(order, 'f')
			case node.Datagram:
				order = append(order, 'd')
			}
			if len(order) == frames+datagrams {
				return []node.Effect{node.Stop{}}
			}
			return nil
		})
		r := startLoopWith(t, m, func(l *loop) {
			for range frames {
				l.queue.tell(frame("a"))
			}
			for port := range datagrams {
				l.queue.offer(datagramFrom(port))
			}
		})
		await(t, r.ended, "the end")
		if bytes.IndexByte(order, 'd') > 1 || bytes.IndexByte(order, 'f') > together+1 || order[len(order)-1] != 'f' {
			t.Errorf("order of events: %s", order)
		}
	})
}
