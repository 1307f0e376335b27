package policy

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/user"
	"slices"
	"strconv"
	"sync"
	"time"

	"hb/core/config"
	"hb/core/daemon/service"
	"hb/core/linux"
	"hb/core/text/shellwords"
	"hb/core/wire"
)

// Account is the user that a task runs as.
type Account struct {
	User *wire.RunnerUser // nil: this process's own user
	Env  []string         // HOME, USER and the definition's variables
	Err  error            // why nothing can run as this user; the text follows a member's name
	// Pending is set while the user is being looked up. It waits for the result.
	Pending func() Account

	session *session // only for hb exec
}

// ownAccount returns the user of this process. If the lookup gets no answer, an earlier result stands.
func ownAccount(earlier Account) Account {
	id := strconv.Itoa(os.Getuid())
	u, err := linux.CurrentUser()
	switch {
	case errors.Is(err, linux.ErrNoAnswer) && earlier.Env != nil:
		return earlier
	case errors.Is(err, linux.ErrNoAnswer):
		return Account{Err: linux.LookupError("user", id, err)}
	case err != nil: // as in a container
		u = &user.User{HomeDir: "/", Username: id}
	}
	return Account{Env: variablesOf(u)}
}

// lookUpAccount finds a user by name or number.
func lookUpAccount(name string) Account {
	u, err := linux.FindUser(name)
	if errors.Is(err, linux.ErrNoAnswer) {
		return Account{Err: linux.LookupError("user", name, err)}
	}
	if _, notNumber := strconv.Atoi(name); err != nil && notNumber == nil {
		return Account{Err: fmt.Errorf("has no user with the ID %s", name)}
	}
	if err != nil {
		return Account{Err: fmt.Errorf("has no user %s: useradd --system %s", name, shellwords.Quote(name))}
	}
	return accountOf(name, u)
}

// lookUpAccounts looks up the users that are the keys of known, all at once. A user about whom
// there is no answer keeps its known account, if it has one.
func lookUpAccounts(known map[string]Account) map[string]Account {
	names := slices.Sorted(maps.Keys(known))
	found := make([]Account, len(names))
	var lookups sync.WaitGroup
	for i, name := range names {
		lookups.Go(func() { found[i] = lookUpAccount(name).orElse(known[name]) })
	}
	lookups.Wait()
	accounts := map[string]Account{}
	for i, name := range names {
		accounts[name] = found[i]
	}
	return accounts
}

// orElse returns a, or an earlier account of the same user if the lookup of a got no answer.
func (a Account) orElse(earlier Account) Account {
	if errors.Is(a.Err, linux.ErrNoAnswer) && earlier.User != nil {
		return earlier
	}
	return a
}

// accountOf adds the groups to a user that was found under name.
func accountOf(name string, u *user.User) Account {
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

const (
	// firstUserID is the lowest ID that is not a system account's: UID_MIN of login.defs(5).
	firstUserID = 1000
	// accountTTL is how long an account is used before it is looked up again.
	accountTTL = 10 * time.Second
	// lookUpWait is how long the loop waits for a lookup; for a user of a directory server, only once.
	lookUpWait = 100 * time.Millisecond
	// maxUnknownUsers bounds the list of missing users that the cluster is told.
	maxUnknownUsers = 256
)

// ErrNoSubmitter is wrapped by the error of an account that commands cannot run as.
var ErrNoSubmitter = errors.New(`runs commands as their submitter (run_as = "submitter")`)

// submitters finds the accounts that commands run as under run_as = "submitter". The loop calls
// it, so it waits only briefly: a directory server, which may also supply the groups of a user of
// /etc/passwd, may take seconds.
type submitters struct {
	isLocal func(name string) bool
	lookUp  func(name string) (as Account, shared bool)
	log     func(warn bool, text string)
	missed  chan struct{} // receives when a user turns out to be missing

	mu     sync.Mutex
	byName map[string]*submitterAccount
}

// submitterAccount is the last result of looking up a user.
type submitterAccount struct {
	as     Account
	shared bool          // its commands run as the shared user
	at     time.Time     // of the result; zero before the first
	asked  time.Time     // when the user was first asked for
	done   chan struct{} // closed when the lookup in progress has ended; nil if there is none
}

// newSubmitters returns the submitters of a machine whose socket belongs to a group.
func newSubmitters(group string, log func(bool, string)) *submitters {
	return &submitters{
		isLocal: func(name string) bool {
			_, found := linux.LocalUser(name)
			return found
		},
		lookUp: func(name string) (Account, bool) { return lookUpSubmitter(name, group) },
		log:    log, missed: make(chan struct{}, 1), byName: map[string]*submitterAccount{},
	}
}

// lookUpSubmitter finds the user with exactly this name. A submitter whose own machine has no
// name for it has a number instead, which may be somebody else's here. The result shared is true
// for root and for the user of tasks, whose commands run as the latter.
//
// A system account counts only if it is in the given group. Otherwise a person who is called git or
// postgres on one machine would get the account of a service on another.
func lookUpSubmitter(name, group string) (as Account, shared bool) {
	u, err := linux.FindUser(name)
	if errors.Is(err, linux.ErrNoAnswer) {
		return Account{Err: fmt.Errorf("%w, and %w", ErrNoSubmitter, linux.LookupError("user", name, err))}, false
	}
	if err != nil || u.Username != name {
		return Account{Err: fmt.Errorf("%w, and has no user %s", ErrNoSubmitter, name)}, false
	}
	id, err := strconv.Atoi(u.Uid)
	if err != nil || id == 0 || name == config.TaskUser {
		return Account{}, true
	}
	as = accountOf(name, u)
	isSystem := id < firstUserID || id == service.Nobody
	if as.User != nil && isSystem && !inGroup(as.User, group) {
		as = Account{Err: fmt.Errorf("its system account %s is not in the group of hb's socket", name)}
	}
	if as.Err != nil {
		as.Err = fmt.Errorf("%w, and %w", ErrNoSubmitter, as.Err)
	}
	return as, false
}

// inGroup reports whether a user is in the group with a name or number.
func inGroup(u *wire.RunnerUser, group string) bool {
	if g, err := linux.FindGroup(group); err == nil {
		group = g.Gid
	}
	id, err := strconv.ParseUint(group, 10, 32)
	return err == nil && (u.Gid == uint32(id) || slices.Contains(u.Groups, uint32(id)))
}

// account returns whom the commands of a submitter run as: that user, or else shared.
func (s *submitters) account(name string, shared Account) Account {
	if name == "" || name == "root" {
		return shared
	}
	last := s.last(name)
	if time.Since(last.at) > accountTTL {
		done := s.refresh(name)
		if s.isLocal(name) || last.at.IsZero() && time.Since(last.asked) < lookUpWait {
			select {
			case <-done:
			case <-time.After(lookUpWait):
			}
		}
		if last = s.last(name); last.at.IsZero() {
			return Account{Err: fmt.Errorf("is still looking up the user %s", name), Pending: func() Account {
				<-done
				return s.account(name, shared)
			}}
		}
	}
	if last.shared {
		return shared
	}
	return last.as
}

func (s *submitters) last(name string) submitterAccount {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byName[name] == nil {
		s.byName[name] = &submitterAccount{asked: time.Now()}
	}
	return *s.byName[name]
}

// refresh looks up a user in the background, unless that is under way. The channel is closed
// when the result is there.
func (s *submitters) refresh(name string) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	entry := s.byName[name]
	if entry.done != nil {
		return entry.done
	}
	done := make(chan struct{})
	entry.done = done
	go func() {
		defer close(done)
		as, shared := s.lookUp(name)
		s.mu.Lock()
		defer s.mu.Unlock()
		as = as.orElse(entry.as)
		if as.Err != nil && entry.as.Err == nil {
			s.log(true, "this node "+as.Err.Error())
			select {
			case s.missed <- struct{}{}:
			default:
			}
		}
		*entry = submitterAccount{as: as, shared: shared, at: time.Now()}
	}()
	return done
}

// unknown looks for the missing users again, and returns the names of those that still are.
func (s *submitters) unknown() []string {
	s.mu.Lock()
	names := slices.Sorted(maps.Keys(s.byName))
	s.mu.Unlock()
	names = slices.DeleteFunc(names, func(name string) bool {
		if s.last(name).as.Err != nil {
			<-s.refresh(name)
		}
		return s.last(name).as.Err == nil
	})
	return names[:min(len(names), maxUnknownUsers)]
}

// LookUpSubmitter reports whether the commands of a user can run here, and whether the offer lists that
// user as unknown. It waits for the user database, so the loop must not call it.
func (p *Policy) LookUpSubmitter(name string) (found, listed bool) {
	if p.submitters == nil {
		return true, false
	}
	if last := p.submitters.last(name); last.as.Err != nil || time.Since(last.at) > accountTTL {
		<-p.submitters.refresh(name)
	}
	return p.submitters.last(name).as.Err == nil, slices.Contains(p.unknownUsers, name)
}

// UserMissed returns a channel that signals when a submitter turns out to have no account here.
func (p *Policy) UserMissed() <-chan struct{} {
	if p.submitters == nil {
		return nil
	}
	return p.submitters.missed
}
