// Package login reads what a login would give a user on this machine: variables and resource limits.
// It reads the files of pam_env and pam_limits itself, because a static program cannot load PAM.
package login

import (
	"cmp"
	"context"
	"io/fs"
	"os/user"
	"strings"

	"hb/core/linux"
	"hb/core/text/cron"
)

// Environment returns the variables of a login besides HOME, USER and LOGNAME, as K=V. Later ones take
// precedence. Root is the machine's file system.
func Environment(root fs.FS, u *user.User) []string {
	env := []string{"SHELL=" + cmp.Or(shell(root, u.Username), "/bin/sh")}
	for _, path := range []string{"etc/environment", "etc/default/locale"} {
		env = append(env, cron.ParseEnvironment(read(root, path))...)
	}
	dir := "run/user/" + u.Uid
	if _, err := fs.Stat(root, dir); err == nil {
		env = append(env, "XDG_RUNTIME_DIR=/"+dir)
	}
	if _, err := fs.Stat(root, dir+"/bus"); err == nil {
		env = append(env, "DBUS_SESSION_BUS_ADDRESS=unix:path=/"+dir+"/bus")
	}
	return env
}

// shell returns the login shell of a user, or "". It may ask a directory server.
func shell(root fs.FS, name string) string {
	path, found := shellIn(strings.Split(read(root, "etc/passwd"), "\n"), name)
	if !found {
		entries, _ := linux.Getent(context.Background(), "passwd", name) // without an entry, the default applies
		path, _ = shellIn(entries, name)
	}
	return path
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
