package linux

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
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

func TestUnknownNamesFailInTime(t *testing.T) {
	root, err := user.Lookup("root")
	if err != nil {
		t.Fatal(err)
	}
	directory(t, "exec sleep 60\n") // a server that is out of reach
	begun := time.Now()
	if u, err := FindUser("nobody@lab"); err == nil {
		t.Errorf("found %+v", u)
	}
	if took := time.Since(begun); took > 5*getentLimit {
		t.Errorf("it took %v", took)
	}
	// What the machine's own files have needs no server.
	begun = time.Now()
	groups, err := GroupsOf(root)
	if u, bad := FindUser("root"); bad != nil || err != nil || u.Uid != "0" || !slices.Contains(groups, root.Gid) || time.Since(begun) > getentLimit {
		t.Errorf("root: %+v, %v, %v, %v", u, groups, err, bad)
	}
	for _, word := range []string{"", "-s", "--help"} {
		if _, err := FindUser(word); err == nil || strings.Contains(err.Error(), "exit") {
			t.Errorf("%q: %v", word, err)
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
