package client

import (
	"os"
	"strings"
	"testing"

	"hb/core/bundle"
	"hb/core/fetch"
)

func TestOnlyDirectoriesThatNoFileBringsAreSentEmpty(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(dir+"/sub", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		sent, fetched, want string
	}{
		{"", "x", ""},
		{"", "out/", "out"},
		{"", "a/b/x a/b/y a/x", "a/b"}, // a comes with a/b
		{"", "a/x a/b/x", "a a/b"},
		{"", "out/*/x.csv", "out"},
		{"in/f", "in/x out/x", "out"},
		{"site", "site/sub/x site/other/x", "site/other"},
		{".", "sub/x other/x", "other"},
	} {
		var items []bundle.Item
		for _, name := range strings.Fields(c.sent) {
			items = append(items, bundle.Item{Path: dir, Name: name})
		}
		var plan fetch.Plan
		for _, path := range strings.Fields(c.fetched) {
			plan.Rules = append(plan.Rules, fetch.Rule{Path: path})
		}
		var got []string
		for _, i := range missingDirectories(items, plan.Dirs(fetch.Element{})) {
			got = append(got, i.Name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("with %q sent and %q fetched: %q, and not %q", c.sent, c.fetched, got, c.want)
		}
	}
}
