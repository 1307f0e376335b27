package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

// wrapped is a key for members whose wrapping keys are 100 + id.
func wrapped(ids ...byte) (list []*wire.WrappedKey) {
	for _, id := range ids {
		list = append(list, &wire.WrappedKey{Node: uint64(id), WrapKey: key(100 + id), Sealed: key(id)})
	}
	return list
}

func rotation(g uint32, wraps []*wire.WrappedKey) *wire.Command {
	return &wire.Command{Body: &wire.Command_RotateKey{RotateKey: &wire.RotateKey{Generation: g, Wraps: wraps, Why: "a test"}}}
}

func wrapping(g uint32, wraps []*wire.WrappedKey) *wire.Command {
	return &wire.Command{Body: &wire.Command_WrapKey{WrapKey: &wire.WrapKey{Generation: g, Wraps: wraps}}}
}

// pair is a cluster of the members 1 and 2.
func pair(t *testing.T) *book {
	b := trusted(t)
	b.yes(makeToken(1, 1<<50, 0))
	b.yes(admitting(1, 2, "b"))
	b.yes(coming(2, "b"))
	return b
}

func TestAKeyReachesThoseForWhomItIsWrapped(t *testing.T) {
	b := pair(t)
	b.yes(rotation(1, wrapped(1)))
	if string(b.authority.WrappedFor(1)) != string(key(1)) || b.authority.WrappedFor(2) != nil || b.authority.WrappedFor(3) != nil {
		t.Fatal("1 has a key, and nobody else")
	}
	b.yes(wrapping(1, wrapped(2)))
	if string(b.authority.WrappedFor(1)) != string(key(1)) || string(b.authority.WrappedFor(2)) != string(key(2)) {
		t.Fatal("both have the key")
	}
	again, err := Decode(b.Encode())
	if err != nil || string(again.authority.WrappedFor(2)) != string(key(2)) || again.authority.DatagramKey().Why != "a test" {
		t.Fatalf("%v, %v", again.authority.DatagramKeys(), err)
	}
}

func TestAKeyThatSomebodyForgottenKnowsIsStale(t *testing.T) {
	b := pair(t)
	b.yes(rotation(1, wrapped(1, 2)))
	if b.KeyIsStale() {
		t.Fatal("nobody was forgotten")
	}
	b.yes(forget(2, 1, true))
	if !b.KeyIsStale() || b.authority.WrappedFor(2) != nil {
		t.Fatal("the forgotten member knows it")
	}
	b.no(core.CodeBusy, rotation(2, wrapped(1, 2)))
	b.yes(rotation(2, wrapped(1)))
	if b.KeyIsStale() {
		t.Fatal("it knows only the last")
	}
}
