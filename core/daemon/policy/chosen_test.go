package policy

import (
	"errors"
	"strings"
	"testing"

	"hb/core"
	"hb/core/config"
	"hb/core/wire"
)

func TestAChosenUserNeverFallsBack(t *testing.T) {
	conf := config.Config{Tasks: backup()}
	conf.Node.AllowExec, conf.Node.RunAs = true, config.RunAsSubmitter
	p := New(&Options{Config: conf}, func(bool, string) {})
	p.chosen.lookUp = func(name string) Account {
		if name != "postgres" {
			return Account{Err: errors.New("has no user " + name)}
		}
		return Account{User: &wire.RunnerUser{Uid: 70}}
	}
	closed := p
	closed.allowExec = false
	id := []string{"id"}
	for _, tt := range []struct {
		policy  *Policy
		spec    *wire.Spec
		refusal string
	}{
		{&p, &wire.Spec{Argv: id, User: "postgres", By: "carol", Admin: true}, ""},
		{&p, &wire.Spec{Argv: id, User: "ghost", By: "root"}, "has no user ghost"},
		{&p, &wire.Spec{Argv: id, User: "postgres", By: "sam"}, "only administrators"},
		{&p, &wire.Spec{Name: "backup", User: "postgres", By: "root"}, "--user is for commands"},
		{&closed, &wire.Spec{Argv: id, User: "postgres", By: "root"}, "allow_exec is false"},
	} {
		e, as, err := ordered(tt.policy, tt.spec)
		if as.Pending != nil { // on a loaded machine
			as.Pending()
			e, _, err = ordered(tt.policy, tt.spec)
		}
		if tt.refusal == "" && (err != nil || e.User.GetUid() != 70) {
			t.Errorf("%v runs as %v: %v", tt.spec, e.User, err)
		}
		if tt.refusal != "" && (err == nil || !strings.Contains(err.Error(), tt.refusal)) {
			t.Errorf("%v: got %v, want %q", tt.spec, err, tt.refusal)
		}
	}
}

func TestASlowLookupOfAChosenUserDoesNotHoldUpTheLoop(t *testing.T) {
	users, answer := newChosenUsers(), make(chan Account)
	users.lookUp = func(string) Account { return <-answer }
	first := users.account(lookUpKey{user: "ldap"})
	if first.Pending == nil || first.Err == nil {
		t.Fatalf("before the answer: %+v", first)
	}
	answer <- Account{User: &wire.RunnerUser{Uid: 5000}}
	if first.Pending().User.GetUid() != 5000 || users.account(lookUpKey{user: "ldap"}).User.GetUid() != 5000 {
		t.Error("the attempt that comes again does not find the answer")
	}
}

func TestEachCommandOfExecLooksItsUserUpAgain(t *testing.T) {
	p := Policy{logins: newChosenUsers()}
	var gid uint32
	p.logins.lookUp = func(string) Account {
		gid++
		return Account{User: &wire.RunnerUser{Gid: gid}, session: &session{}}
	}
	for task := byte(1); task <= 3; task++ {
		as := p.applyLogin(core.TaskID{task}, &wire.RunnerExec{}, &wire.Spec{User: "deploy"})
		if as.Pending != nil {
			as = as.Pending()
		}
		if as.User.Gid != uint32(task) {
			t.Errorf("command %d got the result of lookup %d", task, as.User.Gid)
		}
	}
}
