package valuetable

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// A book is a table under test, in a ledger without reserves.
type book struct {
	*testing.T
	Table
	applied    uint64
	generation uint32
}

func newBook(t *testing.T) *book { return &book{T: t} }

// apply applies a command, and checks the invariants.
func (b *book) apply(c *wire.SetValue) *wire.Verdict {
	b.Helper()
	b.applied++
	_, verdict := b.Set(Context{
		Context:    subject.Context{Fence: core.NewFence(b.applied, 0)},
		Generation: b.generation,
		Owns:       func(string) bool { return true },
		Admits:     func(limit, total, _ int) bool { return total <= limit },
	}, c)
	if err := b.Check(Bounds{Applied: b.applied, Generation: b.generation, Bytes: MaxTotalBytes}); err != nil {
		b.Fatal(err)
	}
	return verdict
}

func (b *book) yes(c *wire.SetValue) {
	b.Helper()
	if verdict := b.apply(c); verdict != nil {
		b.Fatalf("%q was refused: %v", c.Key, verdict)
	}
}

func (b *book) no(code core.Code, c *wire.SetValue) {
	b.Helper()
	before := b.All()
	if verdict := b.apply(c); core.Code(verdict.GetCode()) != code {
		b.Fatalf("%q has the verdict %v, want code %d", c.Key, verdict, code)
	}
	if !slices.Equal(b.All(), before) || b.changedAt == b.applied {
		b.Fatalf("%q was refused, and changed the table", c.Key)
	}
}

func TestASecretMayBeOneGenerationBehindAndStaysSecret(t *testing.T) {
	b := newBook(t)
	b.generation = 3
	b.no(core.CodeBusy, &wire.SetValue{Key: "password", Generation: 1})
	b.no(core.CodeBusy, &wire.SetValue{Key: "password", Generation: 4})
	b.no(core.CodeBadInput, &wire.SetValue{Key: "a/b", Generation: 3})
	b.yes(&wire.SetValue{Key: "password", Generation: 2})
	b.no(core.CodeBadInput, set("password", "plain"))
	b.DropSecrets(b.applied)
	b.yes(set("password", "plain"))
}

func set(key, value string) *wire.SetValue {
	return &wire.SetValue{Key: key, Value: []byte(value)}
}

func (b *book) wantValue(key, value string) *wire.Value {
	b.Helper()
	v, ok := b.Get(key)
	if !ok || string(v.Value) != value {
		b.Fatalf("%s is %v, want %q", key, v, value)
	}
	return v
}

func TestAValueIsSetUnlessSomebodyWasFaster(t *testing.T) {
	b := newBook(t)
	b.yes(set("app/version", "1"))
	first := b.wantValue("app/version", "1")

	absent := set("app/version", "2")
	absent.IfAbsent = true
	b.no(core.CodeNo, absent)
	next := set("app/version", "2")
	next.IfIndex = first.Index
	b.yes(next)
	b.wantValue("app/version", "2")
	next = set("app/version", "3")
	next.IfIndex = first.Index
	b.no(core.CodeNo, next)

	changed := b.ChangedAt()
	b.yes(set("app/version", "2")) // as it is already
	if b.ChangedAt() != changed {
		t.Error("who watches a value would hear of a change that is none")
	}
	b.yes(&wire.SetValue{Key: "app/version", Unset: true})
	b.no(core.CodeUnheard, &wire.SetValue{Key: "app/version", Unset: true})
	if len(b.All()) > 0 || b.ChangedAt() == changed {
		t.Errorf("unset, and there is %v", b.All())
	}
}

func TestValuesHaveBounds(t *testing.T) {
	b := newBook(t)
	for _, key := range []string{"", strings.Repeat("k", MaxKeyBytes+1), "a\nb", "a\x00", "\xff"} {
		b.no(core.CodeBadInput, set(key, "x"))
	}
	b.yes(set("with spaces/and ü", ""))
	b.no(core.CodeBadInput, set("big", strings.Repeat("x", MaxValueBytes+1)))
	most := strings.Repeat("x", MaxValueBytes)
	n := 0
	for ; b.bytes+MaxValueBytes+8 <= MaxTotalBytes; n++ {
		b.yes(set(fmt.Sprintf("k%07d", n), most))
	}
	b.no(core.CodeBusy, set("one-more", most))
	b.yes(set("k0000000", most[1:])) // what is there may change
}
