package linux

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// directory puts a getent on the path that knows a user and a group of a
// directory server.
func directory(t *testing.T, script string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "getent"), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

const ldap = `
case "$1 $2" in
"passwd alice@lab" | "passwd 1200") echo "alice@lab:*:1200:1300:Alice:/home/alice:/bin/sh" ;;
"group staff@lab" | "group 1300") echo "staff@lab:*:1300:alice@lab" ;;
"initgroups alice@lab") echo "alice@lab            1300 1301 27" ;;
*) exit 2 ;;
esac
`

func TestNamesOfADirectoryServerAreFound(t *testing.T) {
	directory(t, ldap)
	for _, word := range []string{"alice@lab", "1200"} {
		u, err := FindUser(word)
		if err != nil || u.Username != "alice@lab" || u.Uid != "1200" || u.Gid != "1300" || u.HomeDir != "/home/alice" {
			t.Fatalf("%s: %+v, %v", word, u, err)
		}
		if groups, err := GroupsOf(u); err != nil || !slices.Equal(groups, []string{"1300", "1301", "27"}) {
			t.Errorf("its groups: %v, %v", groups, err)
		}
	}
	for _, word := range []string{"staff@lab", "1300"} {
		if g, err := FindGroup(word); err != nil || g.Name != "staff@lab" || g.Gid != "1300" {
			t.Errorf("%s: %+v, %v", word, g, err)
		}
	}
}

func TestALocalUserHasTheGroupsOfADirectoryServer(t *testing.T) {
	directory(t, `echo "root 2600"`)
	u, err := FindUser("root")
	if err != nil {
		t.Fatal(err)
	}
	if groups, err := GroupsOf(u); err != nil || !slices.Contains(groups, "0") || !slices.Contains(groups, "2600") {
		t.Errorf("groups %v, %v; want 0 and 2600 among them", groups, err)
	}
}

func TestNoAnswerIsNotTakenForNoEntry(t *testing.T) {
	defer func(limit time.Duration) { getentLimit = limit }(getentLimit)
	getentLimit = 50 * time.Millisecond
	for _, script := range []string{"exec sleep 600", "kill -KILL $$", "exit 127"} {
		directory(t, script)
		_, userErr := FindUser("alice@lab")
		_, groupErr := FindGroup("staff@lab")
		root, err := FindUser("root") // the machine's own files need no server
		if err != nil {
			t.Fatal(err)
		}
		_, groupsErr := GroupsOf(root)
		for _, err := range []error{userErr, groupErr, groupsErr} {
			if !errors.Is(err, ErrNoAnswer) {
				t.Errorf("getent does %q: got %v, want ErrNoAnswer", script, err)
			}
		}
	}
}

func TestUnknownNamesHaveNoEntry(t *testing.T) {
	directory(t, ldap)
	for _, path := range []string{os.Getenv("PATH"), t.TempDir()} {
		t.Setenv("PATH", path)
		for _, word := range []string{"bob@lab", "", "-s", "--help"} {
			_, err := FindUser(word)
			if !errors.Is(err, ErrNoEntry) {
				t.Errorf("%q: got %v, want ErrNoEntry", word, err)
			}
		}
	}
}

func TestHasExpired(t *testing.T) {
	now := time.Date(1970, 1, 11, 12, 0, 0, 0, time.UTC)
	for day, want := range map[string]bool{"": false, "-1": false, "11": false, "10": true, "1": true} {
		directory(t, "echo 'sam:!:19000:0:99999:7::"+day+":'")
		if got, err := HasExpired("sam", now); err != nil || got != want {
			t.Errorf("expiry on day %q: got %t, %v", day, got, err)
		}
	}
}
