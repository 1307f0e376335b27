package schedule

import (
	"errors"
	"os"
	"time"

	"hb/core"
	"hb/core/linux"
)

// An account is what this machine knows about the user of a job.
type account struct {
	hasHome bool // the home directory exists, unlike those of many system users
	expired bool
}

// account looks up a user once. It returns the zero account for a user that does not exist.
// If there is no answer, it sets conv.lookupErr.
func (conv *conversion) account(name string) account {
	a, known := conv.accounts[name]
	if known || name == "" {
		return a
	}
	u, err := linux.FindUser(name)
	if err == nil {
		_, err = os.Stat(u.HomeDir)
		a.hasHome = err == nil
		a.expired, err = linux.HasExpired(name, time.Now())
	}
	if errors.Is(err, linux.ErrNoAnswer) {
		conv.lookupErr = lookupFault(name, err)
	}
	if conv.accounts == nil {
		conv.accounts = map[string]account{}
	}
	conv.accounts[name] = a
	return a
}

// lookupFault returns the error of an import for which a user could not be looked up.
func lookupFault(name string, err error) *core.Fault {
	return core.Faultf(core.CodeIO, "%v", linux.LookupError("user", name, err))
}
