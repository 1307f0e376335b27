package linux

import (
	"context"
	"errors"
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

// getentLimit is how long getent may take: a directory server may be out of reach.
const getentLimit = 3 * time.Second

// errNoEntry means that getent found nothing.
var errNoEntry = errors.New("there is none")

// Getent returns the lines that getent(1) prints for a key, at least one or an error.
func Getent(ctx context.Context, database, key string) ([]string, error) {
	if key == "" || key[0] == '-' {
		return nil, errNoEntry
	}
	ctx, cancel := context.WithTimeout(ctx, getentLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "getent", database, key)
	cmd.Dir = "/"               // the caller may be in a directory that a submitter has filled
	cmd.WaitDelay = getentLimit // for what it may have started itself
	out, err := cmd.Output()
	if lines := strings.Split(strings.TrimSpace(string(out)), "\n"); err == nil && lines[0] != "" {
		return lines, nil
	}
	return nil, errNoEntry
}

// getentFields returns the entry of a user or group, if it has enough fields.
func getentFields(database, key string, fields int) ([]string, error) {
	lines, err := Getent(context.Background(), database, key)
	if err != nil {
		return nil, err
	}
	if f := strings.Split(lines[0], ":"); len(f) >= fields {
		return f, nil
	}
	return nil, errNoEntry
}

// FindUser finds a user by name or number. It may take some seconds.
func FindUser(word string) (*user.User, error) {
	if u, err := user.Lookup(word); err == nil {
		return u, nil
	}
	if u, err := user.LookupId(word); err == nil {
		return u, nil
	}
	f, err := getentFields("passwd", word, 6)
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
	if f, err := getentFields("passwd", number, 6); err == nil && f[2] == number {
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
	f, err := getentFields("group", word, 3)
	if err != nil {
		return nil, err
	}
	return &user.Group{Name: f[0], Gid: f[2]}, nil
}

// GroupsOf returns the numbers of the groups that a user is in, by /etc/group and by a directory
// service, the user's own included. For a user of /etc/passwd the service gets a second to answer.
func GroupsOf(u *user.User) ([]string, error) {
	groups, limit := []string{u.Gid}, getentLimit
	if _, err := user.Lookup(u.Username); err == nil {
		if groups, err = u.GroupIds(); err != nil {
			return nil, err
		}
		limit = time.Second
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	lines, err := Getent(ctx, "initgroups", u.Username)
	if err != nil {
		return groups, nil // a login would have no more either
	}
	for _, word := range strings.Fields(strings.TrimPrefix(lines[0], u.Username)) {
		if _, err := strconv.ParseUint(word, 10, 32); err == nil && !slices.Contains(groups, word) {
			groups = append(groups, word)
		}
	}
	return groups, nil
}
