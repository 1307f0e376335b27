package schedule

import (
	"os"
	"time"

	"hb/core/linux"
)

// An account is what this machine knows about the user of a job.
type account struct {
	hasHome bool // the home directory exists, unlike those of many system users
	expired bool
}

// account looks up a user once. It returns the zero account for a user that it cannot find.
func (conv *conversion) account(name string) account {
	a, known := conv.accounts[name]
	if known || name == "" {
		return a
	}
	u, err := linux.FindUser(name)
	if err == nil {
		_, err = os.Stat(u.HomeDir)
		a = account{hasHome: err == nil, expired: linux.HasExpired(name, time.Now())}
	}
	if conv.accounts == nil {
		conv.accounts = map[string]account{}
	}
	conv.accounts[name] = a
	return a
}
