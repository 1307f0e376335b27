package fetch

import (
	"slices"
	"strings"
	"testing"

	"hb/core/items"
)

func line(n uint32, text string) Element { return Element{Item: items.Item{N: n, Line: []byte(text)}} }

func planOf(t *testing.T, words ...string) (p Plan) {
	t.Helper()
	for _, word := range words {
		r, err := ParseRule(word)
		must(t, err)
		p.Rules = append(p.Rules, r)
	}
	return p
}

func onlyThere(dir string) bool { return dir == "there" }

func TestDestinations(t *testing.T) {
	third, member := Element{Item: items.Item{N: 3}}, Element{Member: "web1"}
	for _, c := range []struct {
		rule, dir string
		element   Element
		want      string
	}{
		{"out/a", "", Element{}, "out/a"},
		{"out/a", "/in", Element{}, "/in/out/a"},
		{"out/a:b", "", Element{}, "b"},
		{"out/a:d/", "", Element{}, "d/a"},
		{"out/a:/d/b", "in", Element{}, "/d/b"},
		{"out/a:link/../b", "", Element{}, "link/../b"},
		{"out/:..", "", Element{}, "../out"},
		{".:d", "", Element{}, "d"},
		{"out/a:-", "", third, "-"},
		{"out/a", "", third, "3/out/a"},
		{"out/a:d", "", member, "d/web1/a"},
		{"out/a", "", line(7, "x"), "7/out/a"},
		{"out/a:b", "", line(7, "x"), "7/b"},
		{"out/a:d/", "", line(7, "x"), "d/7/a"},
		{"out/a:there", "", line(7, "x"), "there/7/a"},
		{"out/a:/d", "", line(7, "x"), "/d/7/a"},
		{"{.}.mp3", "", line(7, "in/x.wav"), "in/x.mp3"},
		{"out:{#}.txt", "", line(7, "x"), "7.txt"},
		{"out:{}", "", line(7, "-"), "./-"},
	} {
		p := planOf(t, c.rule)
		p.Dir = c.dir
		if got, err := p.Targets(c.element, onlyThere); err != nil || got[0].To != c.want {
			t.Errorf("%s of %v goes to %v, want %s: %v", c.rule, c.element, got, c.want, err)
		}
	}
}

func TestALineIsNoPattern(t *testing.T) {
	got, err := planOf(t, "{}", "out/{}.*").Targets(line(1, "a[1]*"), onlyThere)
	must(t, err)
	if len(got[0].Else) != 0 || got[1].Else[0].Path != "out" || got[1].Else[0].Pattern != `out/a\[1]\*.*` {
		t.Errorf("got %+v", got)
	}
}

func TestCheckRefusesTwoResultsForOnePlace(t *testing.T) {
	two := []Element{line(1, "a"), line(2, "b")}
	for _, c := range []struct {
		rules    string
		elements []Element
		want     string
	}{
		{"{}.out:res", two, "lines 1 and 2 would both copy to res"},
		{"{}.out:there", two, ""},
		{"{}.out", []Element{line(1, "a"), line(2, "a")}, ""},
		{"{/}.out", []Element{line(1, "x/a"), line(2, "y/a")}, "lines 1 and 2"},
		{"{}.out:{#}", []Element{line(1, "a"), line(2, "a")}, ""},
		{"a:x b:./x", []Element{{}}, "a and b would both copy to x"},
		{"a a", []Element{{}}, ""},
		{"{}", []Element{line(1, "../a")}, "line 1"},
	} {
		err := planOf(t, strings.Fields(c.rules)...).Check(slices.Values(c.elements), onlyThere)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.rules, err, c.want)
		}
	}
}
