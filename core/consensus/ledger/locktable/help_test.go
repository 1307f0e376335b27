package locktable

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// A book is a table under test. It checks the invariants after each command.
type book struct {
	*testing.T
	Table
	features core.Features
	applied  uint64
	user     string // the ordinary user who gives the commands under owners_only; empty for an administrator
}

type outcome struct {
	Changes
	Fence   core.Fence
	Verdict *wire.Verdict
}

func newBook(t *testing.T) *book { return &book{T: t, Table: New()} }

func (b *book) do(command proto.Message) outcome {
	b.Helper()
	b.applied++
	o := outcome{Fence: core.NewFence(b.applied, 0)}
	x := subject.Context{Features: b.features, Fence: o.Fence, NameOf: func(id core.NodeID) string { return fmt.Sprint("web", uint64(id)) }}
	x.User = b.user
	x.OwnersOnly = b.user != ""
	switch c := command.(type) {
	case *wire.AcquireLock:
		o.Changes, o.Verdict = b.Acquire(x, c)
	case *wire.ReleaseLock:
		o.Changes, o.Verdict = b.Release(x, c)
	case *wire.SetLockReady:
		o.Changes, o.Verdict = b.SetReady(x, c)
	case *wire.MoveLock:
		o.Changes, o.Verdict = b.Move(x, c)
	default:
		b.Fatalf("%T is no command for locks", c)
	}
	if err := b.Check(b.applied); err != nil {
		b.Fatal(err)
	}
	return o
}

// yes applies a command that must be accepted.
func (b *book) yes(c proto.Message) outcome {
	b.Helper()
	o := b.do(c)
	if o.Verdict != nil {
		b.Fatalf("%v was refused: %v", c, o.Verdict)
	}
	return o
}

// no applies a command that must be refused with a code, and must change nothing.
func (b *book) no(code core.Code, c proto.Message) {
	b.Helper()
	before := fmt.Sprint(b.locks)
	if o := b.do(c); core.Code(o.Verdict.GetCode()) != code || len(o.Events) > 0 {
		b.Fatalf("%v came to %v, want code %d and no events", c, o, code)
	}
	if after := fmt.Sprint(b.locks); after != before {
		b.Fatalf("%v was refused, and changed %s to %s", c, before, after)
	}
}
