package policy

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// chosenTTL is how long the account of a --user is used if its lookup was quick. It saves the
// elements of a list a lookup each.
const chosenTTL = time.Second

// checkUser returns an error if a spec has a user that its submitter may not choose. The log
// checks the same.
func checkUser(spec *wire.Spec) error {
	if !ledger.ByAdmin(spec) {
		return errors.New("only administrators may use --user or hb exec")
	}
	return ledger.CheckUser(spec)
}

// chosenUsers finds the accounts of commands with --user. Unlike submitters, it never answers with
// an outdated account, or with another user's.
type chosenUsers struct {
	lookUp func(name string) Account

	mu    sync.Mutex
	byKey map[lookUpKey]*userLookUp
}

// A lookUpKey says who shares a lookup.
type lookUpKey struct {
	user string
	task core.TaskID // zero: all tasks
}

// A userLookUp is a query for a local account. The fields as and expires are valid once done is closed.
type userLookUp struct {
	done      chan struct{}
	began     time.Time
	waitUntil time.Time // when callers stop waiting for it
	as        Account
	expires   time.Time
}

func newChosenUsers() *chosenUsers {
	return &chosenUsers{lookUp: lookUpAccount, byKey: map[lookUpKey]*userLookUp{}}
}

// account returns the account of a user, or a pending one if the lookup takes longer than lookUpWait.
func (c *chosenUsers) account(key lookUpKey) Account {
	l := c.current(key)
	select {
	case <-l.done:
	case <-time.After(time.Until(l.waitUntil)):
	}
	if l.ended() {
		return l.as
	}
	return Account{Err: fmt.Errorf("is still looking up the user %s", key.user), Pending: func() Account {
		<-l.done
		return l.as
	}}
}

// current returns the lookup of a user that is valid or under way, and starts one if there is none.
func (c *chosenUsers) current(key lookUpKey) *userLookUp {
	c.mu.Lock()
	defer c.mu.Unlock()
	wait := lookUpWait
	for other, l := range c.byKey { // in any order
		switch {
		case l.ended() && !time.Now().Before(l.expires):
			delete(c.byKey, other)
		case !l.ended() && other.user == key.user: // this user is slow, and the waits of many tasks would add up
			wait = 0
		}
	}
	if c.byKey[key] != nil {
		return c.byKey[key]
	}
	l := &userLookUp{done: make(chan struct{}), began: time.Now(), waitUntil: time.Now().Add(wait)}
	c.byKey[key] = l
	go func() {
		defer close(l.done)
		l.as = c.lookUp(key.user)
		switch {
		case time.Since(l.began) >= wait/2: // the attempt may have been given back, and comes again
			l.expires = time.Now().Add(accountTTL)
		case l.as.Err == nil:
			l.expires = time.Now().Add(chosenTTL)
		}
	}()
	return l
}

func (l *userLookUp) ended() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}
