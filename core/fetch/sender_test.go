package fetch

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/bundle"
)

// fetchRule fetches one rule from a source, and returns all notices and errors.
func fetchRule(t *testing.T, source Source, rule string, e Element) (said string) {
	targets, err := planOf(t, rule).Targets(e, onlyThere)
	if err != nil {
		return err.Error()
	}
	s := &Session{Source: source, Notify: func(text string) { said += text + "\n" }}
	err = s.Fetch(t.Context(), Result{Task: "t", Submitted: time.Now().Add(time.Hour), Targets: targets}, targets[0])
	if err != nil {
		said += err.Error()
	}
	return said
}

// lyingSource answers each request with a file, with a tree of entries of any type, or with nothing.
func lyingSource(r *rand.Rand) Source {
	names := []string{".ssh", ".ssh/keys", ".new", "src", "src/.git", "src/.git/hook", "src/main", "away", "away/keys", "a.csv", "x", "x/keys"}
	return func(ctx context.Context, task, asked string, filter bundle.Filter) (io.ReadCloser, error) {
		base := path.Base(asked)
		var entries []archiveEntry
		switch r.IntN(6) {
		case 0:
			return nil, core.Faultf(core.CodeUnheard, "there is no such file")
		case 1:
			entries = append(entries, archiveEntry{name: base, text: "theirs"})
		case 2, 3:
			entries = append(entries, archiveEntry{name: base + "/"})
		}
		for range r.IntN(6) {
			e := archiveEntry{name: path.Join(base, names[r.IntN(len(names))])}
			switch other := names[r.IntN(len(names))]; r.IntN(6) {
			case 0:
				e.name += "/"
			case 1:
				e.link = other
			case 2:
				e.sameAs = path.Join(base, other)
			default:
				e.text = "theirs"
			}
			entries = append(entries, e)
		}
		return sending(entries)(ctx, task, asked, filter)
	}
}

func TestAWorkerNeverDecidesWhereAFetchWrites(t *testing.T) {
	mine := map[string]string{
		"home/.ssh/keys": "mine", "home/src/.git/hook": "mine", "home/src/main": "mine", "home/away": "-> ../private",
		"home/src/out": "-> ../../private", "private/keys": "mine", "private/out/x": "mine",
	}
	cases := []struct {
		rule     string
		all      bool   // the result goes into a directory with the worker's name
		mayWrite string // a regular expression
	}{
		{"out:./home", false, `^home/([a-z]+|a\.csv)(/[a-z]+)?$`},
		{"out:home/", false, `^home/out($|/)`},
		{"*.csv:./home", false, `^home/[^/]*\.csv($|/)`},
		{"[ab].csv:./home", false, `^home/[^/]*\.csv($|/)`},
		{"out:home/", true, `^home/w1/out($|/)`},
		{"*.csv:home/", true, `^home/(w1|src)/[^/]*\.csv($|/)`},
	}
	written := 0
	for seed := range uint64(2 * *seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, c := rand.New(rand.NewPCG(seed, 1)), cases[seed%uint64(len(cases))]
			t.Chdir(t.TempDir())
			write(t, ".", mine)
			for range 6 {
				e := Element{Worker: true}
				if c.all {
					e.Member = []string{"w1", "away", "src", ".ssh", "../private"}[r.IntN(5)]
				}
				fetchRule(t, lyingSource(r), c.rule, e)
			}
			for name, text := range read(t, ".") {
				if text == mine[name] {
					continue
				}
				written++
				exposesHidden := path.Dir(name) == "home" && (strings.HasPrefix(text, "-> .") || text == "-> src")
				if exposesHidden || !regexp.MustCompile(c.mayWrite).MatchString(name) {
					t.Errorf("--fetch %s has written %q to %s", c.rule, text, name)
				}
			}
		})
	}
	if written == 0 {
		t.Error("no fetch has written anything")
	}
}

func TestHiddenEntriesArriveWhereAMergeIsMeant(t *testing.T) {
	source := sending([]archiveEntry{{name: "out/"}, {name: "out/.env", text: "x"}, {name: "out/new/.keep", text: "x"}})
	for _, c := range []struct {
		rule, into      string
		worker, arrives bool
	}{
		{"out:old", "old", true, false},
		{"out:old", "old", false, true},
		{"out/.:old", "old", true, true},
		{"out:old/", "old/out", true, true},
		{"out:fresh", "fresh", true, true},
	} {
		t.Chdir(t.TempDir())
		write(t, ".", map[string]string{"old/mine": "mine"})
		said := fetchRule(t, source, c.rule, Element{Worker: c.worker})
		got := read(t, c.into)
		advised := strings.Contains(said, "out/.:old")
		if got["new/.keep"] == "" || (got[".env"] != "") != c.arrives || advised == c.arrives {
			t.Errorf("%+v: got %q, and hb said %q", c, got, said)
		}
	}
}
