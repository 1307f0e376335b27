package access

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/config"
	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/wire"
	"hb/netutil"
)

// IDs that no machine has.
const (
	socketGroup, opsGroup    = 54321, 54322
	reader, submitter, admin = 54331, 54332, 54333
	outsider                 = service.Nobody
)

func TestRightsFollowUserAndGroups(t *testing.T) {
	var log strings.Builder
	o := Options{Config: config.Config{Socket: config.Socket{
		Group: fmt.Sprint(os.Getegid()), Read: []string{"*", "54340"}, Submit: []string{"@54322", "nobody-of-that-name"},
		Admin: []string{"54333", "65534", "@65534", "@no-such-group"},
	}}}
	g, fault := NewRights(&o, func(_ bool, text string) { fmt.Fprintln(&log, text) })
	if fault != nil {
		t.Fatal(fault)
	}
	g.taskUID = func() int { return 54350 }
	g.owner, g.grants = 54999, slices.DeleteFunc(g.grants, func(has grant) bool { return has.group && has.id == os.Getegid() })
	g.grants = append(g.grants, grant{control.Read, socketGroup, true}, grant{control.Submit, socketGroup, true})
	for _, c := range []struct {
		peer netutil.Peer
		want control.Right
	}{
		{netutil.Peer{UID: 0, GID: 0}, control.Admin},
		{netutil.Peer{UID: 54999, GID: 1}, control.Admin},
		{netutil.Peer{UID: outsider, GID: outsider}, control.Nothing},
		{netutil.Peer{UID: outsider, GID: outsider, Groups: []int{outsider}}, control.Nothing},
		{netutil.Peer{UID: 54340, GID: 1}, control.Read},
		{netutil.Peer{UID: reader, GID: socketGroup}, control.Submit},
		{netutil.Peer{UID: reader, GID: 1, Groups: []int{2, socketGroup}}, control.Submit},
		{netutil.Peer{UID: 54350, GID: socketGroup, Groups: []int{socketGroup, opsGroup}}, control.Read}, // a task
		{netutil.Peer{UID: submitter, GID: socketGroup, Groups: []int{opsGroup}}, control.Submit},
		{netutil.Peer{UID: submitter, GID: opsGroup}, control.Submit},
		{netutil.Peer{UID: admin, GID: 1}, control.Admin},
		{netutil.Peer{UID: opsGroup, GID: admin}, control.Nothing}, // a user's number is no group's
	} {
		if got := g.of(c.peer); got != c.want {
			t.Errorf("%+v: %v, want %v", c.peer, got, c.want)
		}
	}
	for _, unknown := range []string{"nobody-of-that-name", "65534", "@65534", "@no-such-group"} {
		if !strings.Contains(log.String(), fmt.Sprintf("%q gets no right", unknown)) {
			t.Errorf("nothing was said of %s:\n%s", unknown, &log)
		}
	}
}

func TestOnlyTheOwnerUsesTheSocketUnderDev(t *testing.T) {
	o := Options{Dev: true, Config: config.Config{Socket: config.Socket{Group: fmt.Sprint(os.Getegid()), Read: []string{"*"}, Admin: []string{"54333"}}}}
	g, fault := NewRights(&o, nil)
	if fault != nil || g.group >= 0 || len(g.grants) > 0 {
		t.Errorf("%+v, %v", g, fault)
	}
}

func TestMissingConfiguredGroupIsAFault(t *testing.T) {
	_, fault := NewRights(&Options{Config: config.Config{Socket: config.Socket{Group: "no-such-group"}}}, nil)
	if fault == nil || fault.Code != core.CodeConfig || !strings.Contains(fault.Message, "no-such-group") {
		t.Errorf("%v", fault)
	}
}

func TestCreatedGroupIsNoticed(t *testing.T) {
	for name, want := range map[string]bool{"": false, "no-such-group": false, "54321": true} {
		if g := (Rights{missingGroup: name}); g.groupCreated() != want {
			t.Errorf("%q: %v", name, !want)
		}
	}
}

func TestTaskUserMayReadItsOutput(t *testing.T) {
	o := Options{Config: config.Config{
		Socket: config.Socket{Group: fmt.Sprint(os.Getegid()), Output: []string{"@54322"}},
		Tasks:  map[string]*config.Task{"backup": {User: "54340"}, "clean": {}},
	}}
	g, fault := NewRights(&o, func(bool, string) {})
	if fault != nil {
		t.Fatal(fault)
	}
	g.taskUID = func() int { return 54350 }
	place := &wire.Spec{Name: "copy", Argv: []string{"hb"}, Place: &wire.Place{To: "/x"}}
	for _, c := range []struct {
		user int
		spec *wire.Spec
		want bool
	}{
		{54340, &wire.Spec{Name: "backup"}, true},
		{54350, &wire.Spec{Name: "backup"}, false},
		{54350, &wire.Spec{Name: "clean"}, true},
		{54340, &wire.Spec{Name: "clean"}, false},
		{54350, &wire.Spec{Name: "backup", Argv: []string{"backup"}}, true}, // a command of that name
		{54340, &wire.Spec{Name: "backup", Argv: []string{"backup"}}, false},
		{54350, &wire.Spec{Name: "elsewhere"}, false},
		{54350, place, false},
	} {
		if got := g.runsAs(c.user, c.spec); got != c.want {
			t.Errorf("%v as user %d: %v", c.spec, c.user, got)
		}
	}
	if g.outputForAll || !g.output[0].matches(netutil.Peer{UID: reader, Groups: []int{opsGroup}}) || g.output[0].matches(netutil.Peer{UID: reader}) {
		t.Errorf("others than those named read what tasks print: %+v", g.output)
	}
}
