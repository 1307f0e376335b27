package linux

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file finds users, groups and hosts as the machine's other programs do. hb is
// linked statically: Go then reads /etc/passwd, /etc/group, /etc/hosts and DNS only. What
// is not there may come from SSSD, LDAP or mDNS, which getent(1) asks for the C library.

// getentLimit is how long getent may take. SSSD gives up on a server after six seconds, and then
// answers from its cache.
var getentLimit = 10 * time.Second

// maxGetentCode is the highest exit code by which getent says that it has no such entry or database.
// A higher one comes from elsewhere, such as the loader's 127.
const maxGetentCode = 3

// nameLimit is how long UserName waits. A request waits with it, and the ID is as good a name.
const nameLimit = 3 * time.Second

var (
	// ErrNoEntry means that the user, group or host does not exist.
	ErrNoEntry = errors.New("there is none")
	// ErrNoAnswer means that a lookup has failed, so the user, group or host may well exist.
	ErrNoAnswer = errors.New("the directory service gives no answer")
)

// Getent returns the lines that getent(1) prints for a key, at least one. Its error is
// ErrNoEntry, or wraps ErrNoAnswer.
func Getent(ctx context.Context, database, key string) ([]string, error) {
	if key == "" || key[0] == '-' || strings.ContainsRune(key, 0) {
		return nil, ErrNoEntry
	}
	ctx, cancel := context.WithTimeout(ctx, getentLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "getent", database, key)
	cmd.Dir = "/"               // the caller may be in a directory that a submitter has filled
	cmd.WaitDelay = getentLimit // for what it may have started itself
	out, err := cmd.Output()
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	switch {
	case err == nil && lines[0] != "":
		return lines, nil
	case cmd.Err != nil: // a machine without getent has only its files
		return nil, ErrNoEntry
	case cmd.ProcessState != nil && cmd.ProcessState.Exited() && cmd.ProcessState.ExitCode() <= maxGetentCode:
		return nil, ErrNoEntry
	case ctx.Err() != nil:
		return nil, fmt.Errorf("%w in time", ErrNoAnswer)
	}
	return nil, fmt.Errorf("%w (getent: %v)", ErrNoAnswer, err)
}

// getentFields returns the entry of a user or group, if it has enough fields.
func getentFields(ctx context.Context, database, key string, fields int) ([]string, error) {
	lines, err := Getent(ctx, database, key)
	if err != nil {
		return nil, err
	}
	if f := strings.Split(lines[0], ":"); len(f) >= fields {
		return f, nil
	}
	return nil, ErrNoEntry
}

// LookupError words an error of FindUser or FindGroup. Kind is "user" or "group".
func LookupError(kind, name string, err error) error {
	if errors.Is(err, ErrNoAnswer) {
		return fmt.Errorf("cannot look up the %s %s: %w", kind, name, err)
	}
	return fmt.Errorf("there is no %s %s", kind, name)
}

// LocalUser finds a user of /etc/passwd by name. It never waits for a server.
func LocalUser(name string) (*user.User, bool) {
	u, err := user.Lookup(name)
	return u, err == nil
}

// CurrentUser returns the user of this process. It may take some seconds.
func CurrentUser() (*user.User, error) {
	u, err := user.Current()
	if err != nil {
		return FindUser(strconv.Itoa(os.Getuid()))
	}
	return u, nil
}

// HasExpired reports whether shadow(5) says that an account has expired. Only root can tell.
func HasExpired(name string, now time.Time) (bool, error) {
	fields, err := getentFields(context.Background(), "shadow", name, 8)
	if errors.Is(err, ErrNoEntry) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	day, err := strconv.ParseInt(fields[7], 10, 64)
	return err == nil && day >= 0 && now.Unix()/(24*60*60) >= day, nil
}

// FindUser finds a user by name or number. It may take some seconds.
func FindUser(word string) (*user.User, error) {
	if u, err := user.Lookup(word); err == nil {
		return u, nil
	}
	if u, err := user.LookupId(word); err == nil {
		return u, nil
	}
	f, err := getentFields(context.Background(), "passwd", word, 6)
	if err != nil {
		return nil, err
	}
	return &user.User{Username: f[0], Uid: f[2], Gid: f[3], Name: f[4], HomeDir: f[5]}, nil
}

// UserName returns a user's name, or the ID in decimal if there is none. It may take seconds.
func UserName(id int) string {
	number := strconv.Itoa(id)
	if u, err := user.LookupId(number); err == nil {
		return u.Username
	}
	ctx, cancel := context.WithTimeout(context.Background(), nameLimit)
	defer cancel()
	if f, err := getentFields(ctx, "passwd", number, 6); err == nil && f[2] == number {
		return f[0]
	}
	return number
}

// FindGroup finds a group by name or number. It may take some seconds.
func FindGroup(word string) (*user.Group, error) {
	if g, err := user.LookupGroup(word); err == nil {
		return g, nil
	}
	if g, err := user.LookupGroupId(word); err == nil {
		return g, nil
	}
	f, err := getentFields(context.Background(), "group", word, 3)
	if err != nil {
		return nil, err
	}
	return &user.Group{Name: f[0], Gid: f[2]}, nil
}

// GroupsOf returns the numbers of the groups that a user is in, by /etc/group and by a directory
// service, the user's own included. If the service does not answer, it returns an error and no groups.
func GroupsOf(u *user.User) ([]string, error) {
	groups := []string{u.Gid}
	if _, err := user.Lookup(u.Username); err == nil {
		if groups, err = u.GroupIds(); err != nil {
			return nil, err
		}
	}
	lines, err := Getent(context.Background(), "initgroups", u.Username)
	if errors.Is(err, ErrNoEntry) {
		return groups, nil
	}
	if err != nil {
		return nil, err
	}
	for _, word := range strings.Fields(strings.TrimPrefix(lines[0], u.Username)) {
		if _, err := strconv.ParseUint(word, 10, 32); err == nil && !slices.Contains(groups, word) {
			groups = append(groups, word)
		}
	}
	return groups, nil
}
