package control

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core/wire"
)

func TestOnlyAdministratorsEditInAnotherUsersName(t *testing.T) {
	old := &wire.Spec{By: "sue", OwnersOnly: true, Groups: []string{"ops"}, Fetch: &wire.FetchPlan{}}
	sc := &wire.Schedule{Spec: &wire.Spec{}}
	if err := (Caller{Right: Submit}).keepOwner(sc, old); err == nil {
		t.Error("an ordinary user may choose what runs as sue")
	}
	if err := (Caller{Right: Admin}).keepOwner(sc, old); err != nil || !proto.Equal(sc.Spec, old) {
		t.Errorf("got %v (%v), want %v", sc.Spec, err, old)
	}
	sc.Spec.User = "root"
	if err := (Caller{Right: Admin}).keepOwner(sc, old); err == nil {
		t.Error("sue's schedule may run as root")
	}
}
