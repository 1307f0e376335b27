package ledger

import (
	"bytes"
	"strings"
	"testing"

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
	v, ok := b.values.Get(key)
	if !ok || string(v.Value) != value {
		b.Fatalf("%s is %v, want %q", key, v, value)
	}
	return v
}

func TestASnapshotHasTheValues(t *testing.T) {
	b := newBook(t)
	b.yes(valued(set("a", "1")))
	b.yes(valued(set("b", "\xff\x00")))
	other, err := Decode(b.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(other.Encode(), b.Encode()) || other.values.ChangedAt() != b.values.ChangedAt() || len(other.values.All()) != 2 {
		t.Errorf("restored: %v at %d", other.values.All(), other.values.ChangedAt())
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
