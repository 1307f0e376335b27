package fetch

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/bundle"
)

func TestALinkIsCreatedOnlyIfItStaysWithinTheTargets(t *testing.T) {
	type files = map[string]string
	for _, c := range []struct {
		name, rules  string
		link, target string
		local        files
		created      bool
	}{
		{"to a file", "out", "out/l", "f", nil, true},
		{"to nothing", "out", "out/l", "no/such", nil, true},
		{"to its directory", "out", "out/l", ".", files{"out/in": "-> f"}, true},
		{"out and in again", "out", "out/l", "../out/f", nil, true},
		{"out and in again, by a name that the copy lacks", "out:res", "out/l", "../out/f", nil, false},
		{"to a sibling", "out", "out/l", "../dump", nil, false},
		{"to a sibling with a longer name", "out", "out/l", "../outer", nil, false},
		{"to the parent", "out", "out/l", "..", nil, false},
		{"to another target", "out dump", "out/l", "../dump", nil, true},
		{"to another target that is a link", "out dump", "out/l", "../dump", files{"dump": "-> big", "big": "old"}, true},
		{"to a target that goes elsewhere", "out dump:copy", "out/l", "../dump", nil, false},
		{"to the user's link", "out", "out/l", "data", files{"out/data": "-> ../big"}, false},
		{"through the user's link", "out", "out/l", "data/f", files{"out/data": "-> /"}, false},
		{"to a directory with the user's link", "out", "out/l", "d", files{"out/d/e/data": "-> /"}, false},
		{"beside the user's link", "out", "out/l", "f", files{"out/data": "-> /"}, true},
		{"into a loop", "out", "out/l", "a", files{"out/a": "-> a"}, false},
		{"to a match of the pattern", "*.csv", "a.csv", "b.csv", nil, true},
		{"to no match of the pattern", "*.csv", "a.csv", "dump", nil, false},
		{"to a match in a directory", "out/*.csv", "out/a.csv", "b.csv", nil, true},
		{"anywhere in a whole directory", ".", "out/l", "../dump", nil, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := taskWith(t, files{"out/f": "new", "dump": "new", c.link: "-> " + c.target}, c.local)
			err := fetchFrom(t, &Session{}, task, strings.Fields(c.rules)...)
			got := read(t, ".")
			created := got[c.link] != "" || got["res/l"] != ""
			if created != c.created || (err == nil) != c.created || err != nil && !strings.Contains(err.Error(), "skipped ") {
				t.Errorf("got %q and the error %v; want the link created: %v, and an error otherwise", got, err, c.created)
			}
		})
	}
}

// A later fetch would write through such a link, for example as the directory of element 1.
func TestNoLinkLeadsToWhatIsExcluded(t *testing.T) {
	for target, want := range map[string]bool{".git": false, ".git/hooks": false, ".": false, "src": true} {
		task := taskWith(t, map[string]string{"src/f": "new", "1": "-> " + target}, map[string]string{".git/config": "mine"})
		session := &Session{Exclude: []string{".git"}, Notify: func(string) {}}
		err := fetchFrom(t, session, task, ".")
		if created := read(t, ".")["1"] != ""; created != want || (err == nil) != want {
			t.Errorf("a link to %s is created: %t, with the error %v; want %t", target, created, err, want)
		}
	}
}

func TestASingleFileDoesNotFollowALinkInItsDirectory(t *testing.T) {
	local := map[string]string{"out/out": "-> ../mine", "mine": "mine"}
	task := taskWith(t, map[string]string{"out": "theirs"}, local)
	err := fetchFrom(t, &Session{}, task, "out")
	if err == nil || !strings.Contains(err.Error(), "out/out is a link") {
		t.Errorf("got %v, want an error that names the link", err)
	}
	wantFiles(t, local)
}

// randomArchive returns what a hostile machine may send for a path: a file, or a directory with
// files, directories and links whose few names often collide.
func randomArchive(r *rand.Rand, source, text string) []archiveEntry {
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	name := func() string { return pick("a", "a", "b", "out", "data", "mine", "a.csv") }
	base := path.Base(source)
	if base != "." && r.IntN(3) == 0 {
		return []archiveEntry{{name: base, text: text}}
	}
	entries := []archiveEntry{{name: base + "/"}}
	for range 1 + r.IntN(4) {
		e := archiveEntry{name: path.Join(base, pick("", "", "", name()), name())}
		switch r.IntN(8) {
		case 0:
			e.name += "/"
		case 1:
			e.text = text
		case 2:
			e.sameAs = path.Join(base, name())
		default:
			e.link = path.Join(pick(".", ".", ".."), pick("", name()), pick(".", name(), name()))
			if bundle.LeadsOut(e.name, e.link) {
				continue // it would end the transfer
			}
		}
		entries = append(entries, e)
	}
	return entries
}

// snapshot returns the files, links and directories below the current directory that may not change.
func snapshot(t *testing.T, mayChange func(name string) bool) map[string]string {
	t.Helper()
	all := read(t, ".")
	must(t, filepath.WalkDir(".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() {
			all[name] = "directory"
		}
		return err
	}))
	maps.DeleteFunc(all, func(name, _ string) bool { return mayChange(name) })
	return all
}

// TestNoSequenceOfFetchesWritesOutsideItsTargets fetches random archives, again and again, to out
// and *.csv and to paths below them. The user has a link out/data, but never names it.
func TestNoSequenceOfFetchesWritesOutsideItsTargets(t *testing.T) {
	inTargets := func(name string) bool {
		top, _, _ := strings.Cut(name, "/")
		return top == "out" || strings.Contains(top, ".csv") // with backups
	}
	plans := []string{"out", "out", "out", "out/a", "out/b", "out/a/b", "out/a/mine", "a:out", "a:out/", "out out/a", "*.csv", "a.csv", "out/*", "out *.csv"}
	for seed := range uint64(*seeds) * 4 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			t.Chdir(t.TempDir())
			write(t, ".", map[string]string{"mine": "mine", "a/mine": "mine", "b": "mine", "big/mine": "mine", "big/a": "mine", "out/b/mine": "old"})
			if seed%2 == 0 {
				write(t, ".", map[string]string{"out/data": "-> ../big"})
			}
			if seed%4 == 0 { // then only the link itself shows that it leads out
				must(t, errors.Join(os.Remove("big/mine"), os.Remove("big/a")))
			}
			want := snapshot(t, inTargets)
			var history []string
			for step := range 10 {
				plan := plans[r.IntN(len(plans))]
				targets, err := planOf(t, strings.Fields(plan)...).Targets(Element{}, onlyThere)
				must(t, err)
				for _, target := range targets {
					sent := target
					if len(target.Else) > 0 && target.Else[0].Pattern != "" {
						sent = target.Else[0]
					}
					entries := randomArchive(r, sent.Path, fmt.Sprint("theirs ", step))
					history = append(history, fmt.Sprintf("--fetch %s: %+v", plan, entries))
					s := &Session{Source: sending(entries), Force: true}
					result := Result{Task: "t", Submitted: time.Now().Add(time.Hour), Targets: targets}
					_ = s.Fetch(t.Context(), result, sent) // many of the archives are refused
				}
				if got := snapshot(t, inTargets); !maps.Equal(got, want) {
					t.Fatalf("outside the targets:\ngot  %q\nwant %q\nafter\n%s", got, want, strings.Join(history, "\n"))
				}
				if link := linkThatLeadsOut(t, inTargets); link != "" {
					t.Fatalf("%s leads out of the targets, want no such link after\n%s", link, strings.Join(history, "\n"))
				}
			}
		})
	}
}

// linkThatLeadsOut returns a task's link through which a further fetch could write outside the
// targets, or "".
func linkThatLeadsOut(t *testing.T, inTargets func(name string) bool) string {
	t.Helper()
	cwd, err := os.Getwd()
	must(t, err)
	cwd, err = filepath.EvalSymlinks(cwd)
	must(t, err)
	files := read(t, ".")
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if !strings.HasPrefix(files[name], "-> ") || files[name] == "-> ../big" {
			continue
		}
		for _, through := range []string{name, name + "/data"} {
			resolved, err := filepath.EvalSymlinks(cwd + "/" + through)
			if err == nil && !inTargets(strings.TrimPrefix(resolved, cwd+"/")) {
				return through
			}
		}
	}
	return ""
}
