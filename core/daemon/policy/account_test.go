package policy

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestCommandsRunAsTheirSubmitter(t *testing.T) {
	var samExists atomic.Bool
	directory := make(chan struct{})
	s := newSubmitters("hb", func(bool, string) {})
	s.isLocal = func(name string) bool { return name != "remote" }
	s.lookUp = func(name string) (Account, bool) {
		if name == "remote" {
			<-directory
		}
		if name == "sam" && !samExists.Load() {
			return Account{Err: ErrNoSubmitter}, false
		}
		return Account{User: &wire.RunnerUser{Uid: 2000}}, name == "hb"
	}
	d := Policy{allowExec: true, submitters: s, defaultAccount: Account{User: &wire.RunnerUser{Uid: 990}}}
	run := func(by string) (uint32, Account, error) {
		e := &wire.RunnerExec{}
		as, err := d.Apply(core.TaskID{}, e, &wire.Spec{Argv: []string{"id"}, By: by})
		return e.GetUser().GetUid(), as, err
	}
	for by, want := range map[string]uint32{"sue": 2000, "root": 990, "hb": 990, "": 990} {
		if uid, _, err := run(by); uid != want || err != nil {
			t.Errorf("a command of %q runs as %d, %v; want %d", by, uid, err, want)
		}
	}

	_, as, err := run("remote")
	if close(directory); err == nil || as.Pending == nil || as.Pending().User.GetUid() != 2000 {
		t.Errorf("while a directory server is asked: %+v, %v", as, err)
	}

	if _, _, err := run("sam"); !errors.Is(err, ErrNoSubmitter) {
		t.Errorf("a command of a missing user: %v", err)
	}
	<-s.missed
	if now := d.Refreshed(); !slices.Equal(now.Offer().UnknownUsers, []string{"sam"}) {
		t.Errorf("the cluster is told %v", now.Offer())
	}
	samExists.Store(true)
	if now := d.Refreshed(); len(now.Offer().UnknownUsers) > 0 {
		t.Errorf("after useradd the cluster is told %v", now.Offer())
	}
}

func TestNumericSubmitterMatchesNoUser(t *testing.T) {
	if as, shared := lookUpSubmitter("0", "hb"); shared || !errors.Is(as.Err, ErrNoSubmitter) {
		t.Errorf("got %+v, shared account %v", as, shared)
	}
	if _, shared := lookUpSubmitter("root", "hb"); !shared {
		t.Error("root's commands do not run as the shared user")
	}
}
