package policy

import (
	"errors"
	"fmt"
	"sync"
	"time"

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

	mu     sync.Mutex
	byName map[string]*userLookUp
}

// A userLookUp is a query for a local account. Its other fields are valid once done is closed.
type userLookUp struct {
	done    chan struct{}
	began   time.Time
	as      Account
	expires time.Time
}

func newChosenUsers() *chosenUsers {
	return &chosenUsers{lookUp: lookUpAccount, byName: map[string]*userLookUp{}}
}

// account returns the account of a user, or a pending one if the lookup takes longer than lookUpWait.
func (c *chosenUsers) account(name string) Account {
	l := c.current(name)
	select {
	case <-l.done:
	case <-time.After(lookUpWait - time.Since(l.began)):
	}
	if l.ended() {
		return l.as
	}
	return Account{Err: fmt.Errorf("is still looking up the user %s", name), Pending: func() Account {
		<-l.done
		return l.as
	}}
}

// current returns the lookup of a user that is valid or under way, and starts one if there is none.
func (c *chosenUsers) current(name string) *userLookUp {
	c.mu.Lock()
	defer c.mu.Unlock()
	for other, l := range c.byName { // in any order
		if l.ended() && !time.Now().Before(l.expires) {
			delete(c.byName, other)
		}
	}
	if c.byName[name] != nil {
		return c.byName[name]
	}
	l := &userLookUp{done: make(chan struct{}), began: time.Now()}
	c.byName[name] = l
	go func() {
		defer close(l.done)
		l.as = c.lookUp(name)
		switch {
		case time.Since(l.began) >= lookUpWait/2: // the attempt may have been given back, and comes again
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
