package policy

import (
	"fmt"
	"os"
	"strconv"

	"hb/core/linux"
	"hb/core/wire"
)

// Account is the user that a task runs as.
type Account struct {
	User *wire.RunnerUser // nil: this process's own user
	Env  []string         // HOME, USER and the definition's variables
	Err  error            // why nothing can run as this user; the text follows a member's name
	// Pending is set while the user is being looked up. It waits for the result.
	Pending func() Account
}

// ownAccount is the user of this process.
func ownAccount() Account { return Account{Env: userVariables()} }

// lookUpAccount finds a user by name or number.
func lookUpAccount(name string) Account {
	u, err := linux.FindUser(name)
	if err != nil {
		return Account{Err: fmt.Errorf("has no user %s: useradd --system %s", name, name)}
	}
	if u.Uid == strconv.Itoa(os.Geteuid()) {
		return Account{Env: variablesOf(u)}
	}
	if os.Geteuid() != 0 {
		return Account{Err: fmt.Errorf("cannot run tasks as %s: root does not run its node", name)}
	}
	groups, err := linux.GroupsOf(u)
	if err != nil {
		return Account{Err: fmt.Errorf("cannot find the groups of the user %s: %w", name, err)}
	}
	ids := make([]uint32, 0, len(groups)+2)
	for _, word := range append([]string{u.Uid, u.Gid}, groups...) {
		id, err := strconv.ParseUint(word, 10, 32)
		if err != nil {
			return Account{Err: fmt.Errorf("has a user %s without a number: %q", name, word)}
		}
		ids = append(ids, uint32(id))
	}
	return Account{
		User: &wire.RunnerUser{Uid: ids[0], Gid: ids[1], Groups: ids[2:]},
		Env:  variablesOf(u),
	}
}

// memberError returns Err as a full sentence.
func (a Account) memberError() error {
	if a.Err == nil {
		return nil
	}
	return fmt.Errorf("this member %w", a.Err)
}
