package policy

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/daemon/policy/login"
	"hb/core/linux"
	"hb/core/wire"
)

// A session is what a command of hb exec gets besides its user and its variables.
type session struct {
	name    string // of the user
	home    string
	rlimits []*wire.RunnerRlimit
}

func newLogins() *chosenUsers {
	logins := newChosenUsers()
	logins.lookUp = lookUpLogin
	return logins
}

// applyLogin returns the account for a command of hb exec, and sets e to run it as after a login.
// Each task has its own lookup, because the command before it may have changed the account.
func (p *Policy) applyLogin(task core.TaskID, e *wire.RunnerExec, spec *wire.Spec) Account {
	name := spec.User
	asCaller := name == "" && os.Geteuid() == 0
	if asCaller {
		name = spec.By
	}
	as := p.logins.account(lookUpKey{user: name, task: task})
	if as.Err != nil {
		return as
	}
	if asCaller && as.session.name != spec.By { // a caller without a name has a number, which may be another user's here
		return Account{Err: fmt.Errorf("has no user with the name %q: --user names another", spec.By)}
	}
	e.KeepChildren, e.AllowSetuid = true, true
	e.Home, e.Rlimits = as.session.home, as.session.rlimits
	if p.socket != "" {
		as.Env = slices.Concat(as.Env, []string{"HB_SOCKET=" + p.socket})
	}
	return as
}

// lookUpLogin is lookUpAccount with a session. The empty name stands for the user of this process.
func lookUpLogin(name string) Account {
	own := strconv.Itoa(os.Geteuid())
	u, err := linux.FindUser(cmp.Or(name, own))
	if errors.Is(err, linux.ErrNoAnswer) {
		return Account{Err: linux.LookupError("user", cmp.Or(name, own), err)}
	}
	if err != nil && name != "" {
		return Account{Err: fmt.Errorf("cannot find the user %s: --user names another", name)}
	}
	if err != nil { // as in a container
		u = &user.User{Username: own, Uid: own, HomeDir: "/"}
	}
	var as Account
	if name != "" {
		as = accountOf(name, u)
	}
	if as.Err != nil {
		return as
	}
	env, err := login.Environment(os.DirFS("/"), u)
	if err != nil {
		return Account{Err: err}
	}
	as.Env = append(env, variablesOf(u)...)
	as.session = &session{name: u.Username, home: cmp.Or(u.HomeDir, "/")}
	if os.Geteuid() == 0 {
		who := limitsUser(u.Username, as.User, func(err error) { as.Err = err })
		as.session.rlimits = changedLimits(login.Limits(os.DirFS("/"), who))
	}
	return as
}

// limitsUser describes a user for limits.conf. Ids is nil for root. It calls unanswered for a group
// that cannot be looked up.
func limitsUser(name string, ids *wire.RunnerUser, unanswered func(error)) login.User {
	known := map[string]bool{} // a lookup may take seconds, and many lines name the same group
	inGroup := func(word string) bool {
		if _, asked := known[word]; !asked && ids != nil {
			group, err := linux.FindGroup(word)
			if errors.Is(err, linux.ErrNoAnswer) {
				unanswered(linux.LookupError("group", word, err))
			}
			known[word] = err == nil && slices.ContainsFunc(ids.GetGroups(), func(id uint32) bool { return fmt.Sprint(id) == group.Gid })
		}
		return known[word]
	}
	return login.User{Name: name, UID: uint64(ids.GetUid()), GID: uint64(ids.GetGid()), InGroup: inGroup}
}

// usualOpenFiles is the soft limit on open files that a login has by default. That of this process says
// nothing, because Go raises it.
const usualOpenFiles = 1024

// changedLimits completes limits with those of this process, and omits the ones that a task inherits anyway.
func changedLimits(limits []login.Limit) (changed []*wire.RunnerRlimit) {
	for _, l := range limits {
		var own unix.Rlimit
		err := unix.Getrlimit(l.Resource, &own)
		if err != nil {
			continue // this kernel lacks the resource
		}
		isFiles := l.Resource == unix.RLIMIT_NOFILE
		if isFiles {
			own.Cur = usualOpenFiles
		}
		hard := *cmp.Or(l.Hard, &own.Max)
		soft := min(hard, *cmp.Or(l.Soft, &own.Cur))
		if isFiles || soft != own.Cur || hard != own.Max {
			changed = append(changed, &wire.RunnerRlimit{Resource: int32(l.Resource), Soft: soft, Hard: hard})
		}
	}
	return changed
}
