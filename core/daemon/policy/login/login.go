// Package login reads what a login would give a user on this machine: variables and resource limits.
// It reads the files of pam_env and pam_limits itself, because a static program cannot load PAM.
package login

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os/user"
	"strings"

	"hb/core/linux"
	"hb/core/text/cron"
)

// Environment returns the variables of a login besides HOME, USER and LOGNAME, as K=V. Later ones take
// precedence. Root is the machine's file system.
func Environment(root fs.FS, u *user.User) ([]string, error) {
	loginShell, err := shell(root, u.Username)
	if err != nil {
		return nil, err
	}
	env := []string{"SHELL=" + cmp.Or(loginShell, "/bin/sh")}
	for _, path := range cron.EnvironmentFiles() {
		env = append(env, cron.ParseEnvironment(read(root, path[1:]))...)
	}
	dir := "run/user/" + u.Uid
	if _, err := fs.Stat(root, dir); err == nil {
		env = append(env, "XDG_RUNTIME_DIR=/"+dir)
	}
	if _, err := fs.Stat(root, dir+"/bus"); err == nil {
		env = append(env, "DBUS_SESSION_BUS_ADDRESS=unix:path=/"+dir+"/bus")
	}
	return env, nil
}

// shell returns the login shell of a user, or "". It may ask a directory server.
func shell(root fs.FS, name string) (string, error) {
	path, found := shellIn(strings.Split(read(root, "etc/passwd"), "\n"), name)
	if !found {
		entries, err := linux.Getent(context.Background(), "passwd", name)
		if errors.Is(err, linux.ErrNoAnswer) {
			return "", linux.LookupError("user", name, err)
		}
		path, _ = shellIn(entries, name)
	}
	return path, nil
}

// shellIn finds the shell of a user in lines of passwd(5).
func shellIn(entries []string, name string) (path string, found bool) {
	for _, entry := range entries {
		fields := strings.Split(entry, ":")
		if len(fields) == 7 && fields[0] == name {
			return fields[6], true
		}
	}
	return "", false
}

// read returns the text of a file, or "" if it cannot be read.
func read(root fs.FS, path string) string {
	text, _ := fs.ReadFile(root, path)
	return string(text)
}
