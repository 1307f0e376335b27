package ledger

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"hb/core"
	"hb/core/wire"
)

func set(key, value string) *wire.SetValue {
	return &wire.SetValue{Key: key, Value: []byte(value)}
}

func valued(v *wire.SetValue) *wire.Command {
	return &wire.Command{Body: &wire.Command_SetValue{SetValue: v}}
}

func (b *book) wantValue(key, value string) *wire.Value {
	b.Helper()
	v, ok := b.Value(key)
	if !ok || string(v.Value) != value {
		b.Fatalf("%s is %v, want %q", key, v, value)
	}
	return v
}

func TestAValueIsSetUnlessSomebodyWasFaster(t *testing.T) {
	b := newBook(t)
	b.yes(valued(set("app/version", "1")))
	first := b.wantValue("app/version", "1")

	absent := set("app/version", "2")
	absent.IfAbsent = true
	b.no(core.CodeNo, valued(absent))
	next := set("app/version", "2")
	next.IfIndex = first.Index
	b.yes(valued(next))
	b.wantValue("app/version", "2")
	next = set("app/version", "3")
	next.IfIndex = first.Index
	b.no(core.CodeNo, valued(next))

	changed := b.ValuesChanged()
	b.yes(valued(set("app/version", "2"))) // as it is already
	if b.ValuesChanged() != changed {
		t.Error("who watches a value would hear of a change that is none")
	}
	b.yes(valued(&wire.SetValue{Key: "app/version", Unset: true}))
	b.no(core.CodeUnheard, valued(&wire.SetValue{Key: "app/version", Unset: true}))
	if len(b.Values()) > 0 || b.ValuesChanged() == changed {
		t.Errorf("unset, and there is %v", b.Values())
	}
}

func TestValuesHaveBounds(t *testing.T) {
	b := newBook(t)
	for _, key := range []string{"", strings.Repeat("k", MaxValueKey+1), "a\nb", "a\x00", "\xff"} {
		b.no(core.CodeBadInput, valued(set(key, "x")))
	}
	b.yes(valued(set("with spaces/and ü", "")))
	b.no(core.CodeBadInput, valued(set("big", strings.Repeat("x", MaxValueBytes+1))))
	most := strings.Repeat("x", MaxValueBytes)
	n := 0
	for ; b.values.bytes+MaxValueBytes+8 <= MaxValuesBytes; n++ {
		b.yes(valued(set(fmt.Sprintf("k%07d", n), most)))
	}
	b.no(core.CodeBusy, valued(set("one-more", most)))
	b.yes(valued(set("k0000000", most[1:]))) // what is there may change
	if err := Check(b.State); err != nil {
		t.Error(err)
	}
}

func TestASnapshotHasTheValues(t *testing.T) {
	b := newBook(t)
	b.yes(valued(set("a", "1")))
	b.yes(valued(set("b", "\xff\x00")))
	other, err := Decode(b.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(other.Encode(), b.Encode()) || other.ValuesChanged() != b.ValuesChanged() || len(other.Values()) != 2 {
		t.Errorf("restored: %v at %d", other.Values(), other.ValuesChanged())
	}
}

func TestAScheduleWaitsForAValue(t *testing.T) {
	b := chained(t)
	b.onEvent("reload", "set:app")
	b.yes(valued(set("other", "1")))
	if sc, _ := b.Schedule("reload"); len(sc.Task) > 0 {
		t.Fatal("another value was set, and the schedule made a task")
	}
	b.yes(valued(set("app", "1")))
	task := b.lastOf("reload")
	if task == nil || !strings.Contains(strings.Join(task.Spec.Env, " "), EnvEventSubject+"=app") {
		t.Fatalf("the value was set, and the schedule made %v", task)
	}
}
