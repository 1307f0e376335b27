package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

// asked is a command as a node hands it on.
func asked(id uint64, c *wire.Command) *wire.Command {
	c.Proposer, c.Id = 1, id
	return c
}

func TestWhatComesTwiceIsCarriedOutOnce(t *testing.T) {
	b := newBook(t)
	b.yes(upAt(1, "web1", uint32(core.FeaturesNow)))
	b.yes(raise(uint32(core.FeaturesNow)))
	b.yes(asked(1, valued(set("a", "one"))))
	b.yes(asked(2, valued(set("a", "two"))))
	if o := b.yes(asked(1, valued(set("a", "one")))); !o.Repeated || len(o.Events) > 0 {
		t.Errorf("the first comes again: %+v", o)
	}
	b.wantValue("a", "two")

	// What was refused stays so, though it would be taken by now.
	next := set("b", "x")
	next.IfIndex = 1
	if o := b.do(asked(3, valued(next)))[0]; o.Verdict == nil {
		t.Fatal("there is no b")
	}
	restored, err := Decode(b.Encode())
	if err != nil {
		t.Fatal(err)
	}
	b.State = restored
	again := set("b", "x")
	if o := b.do(asked(3, valued(again)))[0]; !o.Repeated {
		t.Errorf("after a snapshot it is forgotten: %+v", o)
	}
	if _, there := b.values.Get("b"); there {
		t.Error("it was carried out")
	}
}

func TestOnlyTheLatestAreRemembered(t *testing.T) {
	b := newBook(t)
	b.yes(upAt(1, "web1", uint32(core.FeaturesNow)))
	b.yes(raise(uint32(core.FeaturesNow)))
	for id := range uint64(2 * keepCarried) {
		b.carried = append(b.carried, id, 1)
	}
	b.yes(asked(2*keepCarried, valued(set("a", ""))))
	if n := len(b.lastCarried()); n != 2*keepCarried || len(b.carried) != n+2 {
		t.Errorf("%d of %d numbers are kept", n, len(b.carried))
	}
	if !b.isRepeat(asked(2*keepCarried, valued(set("a", "")))) || b.isRepeat(asked(1, valued(set("a", "")))) {
		t.Error("the latest are known, and the first is not")
	}
}
