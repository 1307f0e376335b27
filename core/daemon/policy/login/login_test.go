package login

import (
	"cmp"
	"fmt"
	"os/user"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func file(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }

func TestEnvironment(t *testing.T) {
	root := fstest.MapFS{
		"etc/passwd":          file("al:x:1:1::/:/bin/false\nalice:x:1000:1000::/home/alice:/bin/zsh\n"),
		"etc/environment":     file("# the site\nSITE=\"north pole\"\n"),
		"run/user/1000/other": file(""),
	}
	got, err := Environment(root, &user.User{Username: "alice", Uid: "1000"})
	want := []string{"SHELL=/bin/zsh", "SITE=north pole", "XDG_RUNTIME_DIR=/run/user/1000"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// limitsOf returns the limits that text gives alice, who is in the group dba.
func limitsOf(text string) []Limit {
	alice := User{Name: "alice", UID: 1000, GID: 100, InGroup: func(group string) bool { return group == "dba" }}
	return Limits(fstest.MapFS{"etc/security/limits.d/site.conf": file(text)}, alice)
}

func TestLimits(t *testing.T) {
	for text, want := range map[string]string{ // SOFT/HARD, with 0 for no value
		"* soft nofile 10\n* soft nofile 20 # later":            "20/0",
		"alice soft nofile 1\n@dba - nofile 2\n* - nofile 3":    "1/2",
		"bob - nofile 1\n@ops - nofile 2\n:999 - nofile 3":      "",
		"1000: hard nproc 5\n@50:150 soft nproc 4":              "4/5",
		"alice - memlock 64\nalice soft cpu 2":                  "65536/65536 120/0",
		"alice hard core unlimited\nalice hard nofile infinity": "0/18446744073709551615 0/1048576",
		"alice - nice -5": "25/25",
		"alice - nofile many\nalice - maxlogins 2\nalice": "",
		"* - nofile 10\nalice -":                          "",
	} {
		var got []string
		for _, l := range limitsOf(text) {
			got = append(got, fmt.Sprintf("%d/%d", *cmp.Or(l.Soft, new(uint64)), *cmp.Or(l.Hard, new(uint64))))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q gives %q, want %q", text, got, want)
		}
	}
}

func FuzzLimits(f *testing.F) {
	f.Add("@dba - nofile 2\n1:2000 soft nofile -1")
	f.Fuzz(func(t *testing.T, text string) {
		seen := map[int]bool{}
		for _, l := range limitsOf(text) {
			if seen[l.Resource] {
				t.Errorf("resource %d has two limits, want one", l.Resource)
			}
			seen[l.Resource] = true
		}
	})
}
