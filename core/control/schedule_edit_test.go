package control

import (
	"slices"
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

func TestAnEditKeepsTheDestinationsThatItHides(t *testing.T) {
	old := &wire.Spec{By: "sue", Fetch: &wire.FetchPlan{Paths: []string{"log", "out/a:/etc/motd"}}}
	shown := hideDestinations(old.Fetch)
	if want := []string{"log", "out/a:[hidden]/2/"}; !slices.Equal(shown.Paths, want) {
		t.Fatalf("an administrator sees %q, want %q", shown.Paths, want)
	}
	shown.Paths = []string{shown.Paths[1], "new"}
	sc := &wire.Schedule{Spec: &wire.Spec{Fetch: shown}}
	err := Caller{Right: Admin}.keepOwner(sc, old)
	if want := []string{"out/a:/etc/motd", "new"}; err != nil || !slices.Equal(sc.Spec.Fetch.Paths, want) {
		t.Errorf("got %q (%v), want %q", sc.Spec.Fetch.Paths, err, want)
	}
}
