package daemon

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"hb/core/wire"
)

func TestCommandsRunAsTheirSubmitter(t *testing.T) {
	var samExists atomic.Bool
	directory := make(chan struct{})
	s := newSubmitters(func(bool, string) {})
	s.isLocal = func(name string) bool { return name != "remote" }
	s.lookUp = func(name string) (account, bool) {
		if name == "remote" {
			<-directory
		}
		if name == "sam" && !samExists.Load() {
			return account{bad: errNoSubmitter}, false
		}
		return account{credential: &wire.RunnerUser{Uid: 2000}}, name == "postgres"
	}
	d := definitions{free: true, submitters: s, usual: account{credential: &wire.RunnerUser{Uid: 990}}}
	run := func(by string) (uint32, account, error) {
		e := &wire.RunnerExec{}
		as, err := d.complete(e, &wire.Spec{Argv: []string{"id"}, By: by})
		return e.GetUser().GetUid(), as, err
	}
	for by, want := range map[string]uint32{"sue": 2000, "root": 990, "postgres": 990, "": 990} {
		if uid, _, err := run(by); uid != want || err != nil {
			t.Errorf("a command of %q runs as %d, %v; want %d", by, uid, err, want)
		}
	}

	_, as, err := run("remote")
	if close(directory); err == nil || as.pending == nil || as.pending().credential.GetUid() != 2000 {
		t.Errorf("while a directory server is asked: %+v, %v", as, err)
	}

	if _, _, err := run("sam"); !errors.Is(err, errNoSubmitter) {
		t.Errorf("a command of a missing user: %v", err)
	}
	<-s.missed
	if now := d.lookedUp(); !slices.Equal(now.offer().UnknownUsers, []string{"sam"}) {
		t.Errorf("the cluster is told %v", now.offer())
	}
	samExists.Store(true)
	if now := d.lookedUp(); len(now.offer().UnknownUsers) > 0 {
		t.Errorf("after useradd the cluster is told %v", now.offer())
	}
}

func TestASubmitterWithoutANameIsNotWhoeverHasTheNumber(t *testing.T) {
	if as, system := lookUpSubmitter("0"); system || !errors.Is(as.bad, errNoSubmitter) {
		t.Errorf("got %+v, system account %v", as, system)
	}
	if _, system := lookUpSubmitter("root"); !system {
		t.Error("root is not taken for a system account")
	}
}
