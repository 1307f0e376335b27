package authority

import (
	"bytes"
	"fmt"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// A book is a table under test. It checks the invariants after each command.
type book struct {
	*testing.T
	Table
}

func newBook(t *testing.T) *book { return &book{t, New()} }

func key(n byte) []byte { return bytes.Repeat([]byte{n}, publicKeyBytes) }

// pair returns a cluster of the members 1 and 2.
func pair(t *testing.T) *book {
	b := newBook(t)
	token := &wire.JoinToken{Id: make([]byte, tokenIDBytes), Hash: key(0)}
	b.Found([]byte("ca"), &wire.Credential{Node: 1, Name: "a", SignKey: key(1), WrapKey: key(101)}, token)
	b.Admit(&wire.Credential{Node: 2, Name: "b", SignKey: key(2), WrapKey: key(102)})
	return b
}

func (b *book) apply(c *wire.Command) (verdict *wire.Verdict) {
	b.Helper()
	if rotate := c.GetRotateKey(); rotate != nil {
		verdict = b.RotateKey(subject.Context{}, rotate)
	} else {
		verdict = b.WrapKey(c.GetWrapKey())
	}
	if err := b.Check(0, nil); err != nil {
		b.Fatal(err)
	}
	return verdict
}

func (b *book) yes(c *wire.Command) {
	b.Helper()
	if verdict := b.apply(c); verdict != nil {
		b.Fatalf("%v was refused: %v", c, verdict)
	}
}

func (b *book) no(code core.Code, c *wire.Command) {
	b.Helper()
	before := fmt.Sprint(b.keys)
	if verdict := b.apply(c); core.Code(verdict.GetCode()) != code {
		b.Fatalf("%v has the verdict %v, want code %d", c, verdict, code)
	}
	if after := fmt.Sprint(b.keys); after != before {
		b.Fatalf("%v was refused, and changed %s to %s", c, before, after)
	}
}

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

func TestKeysThatDoNotFitAreRefused(t *testing.T) {
	b := pair(t)
	b.no(core.CodeBusy, wrapping(0, wrapped(1)))
	b.no(core.CodeBusy, rotation(2, wrapped(1)))
	b.no(core.CodeBadInput, rotation(1, nil))
	b.no(core.CodeBadInput, rotation(1, wrapped(2, 1)))
	b.no(core.CodeBadInput, rotation(1, wrapped(1, 1)))
	b.no(core.CodeBusy, rotation(1, wrapped(1, 3)))
	other := wrapped(1, 2)
	other[1].WrapKey = key(9)
	b.no(core.CodeBusy, rotation(1, other))
	long := wrapped(1)
	long[0].Sealed = make([]byte, maxWrapBytes+1)
	b.no(core.CodeBadInput, rotation(1, long))
	b.yes(rotation(1, wrapped(1, 2)))
	b.no(core.CodeBusy, rotation(1, wrapped(1, 2)))
	b.no(core.CodeBusy, wrapping(2, wrapped(1)))
	b.no(core.CodeBadInput, wrapping(1, nil))
	newBook(t).no(core.CodeNo, rotation(1, wrapped(1)))
}

func TestAFewGenerationsAreRememberedAndTheNewestIsWrapped(t *testing.T) {
	b := pair(t)
	for g := range uint32(2 * KeepKeys) {
		b.yes(rotation(g+1, wrapped(1, 2)))
	}
	list := b.DatagramKeys()
	if len(list) != KeepKeys || list[0].Generation != KeepKeys+1 || b.DatagramKey().Generation != 2*KeepKeys {
		t.Fatalf("%v", list)
	}
	for _, k := range list[:len(list)-1] {
		if len(k.Wraps) > 0 {
			t.Errorf("generation %d is kept with its wraps", k.Generation)
		}
	}
}
