package items

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func mustColumns(t testing.TB, separator string, names ...string) *Columns {
	t.Helper()
	c, err := NewColumns(separator, names)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The wanted values are those that GNU parallel 20221122 has printed.
func TestColumnsGetIntoWordsAsParallelPutsThem(t *testing.T) {
	for _, c := range []struct{ separator, names, line, word, want string }{
		{",", "", "a/b.c,d e", "{1}|{1.}|{1/}|{1//}|{1/.}|{2}|{01}", "a/b.c|a/b|b.c|a|b|d e|a/b.c"},
		{",", "", "a/b.c,d e", "{-1}|{-2}|{-2/}|{-2//}|x{2}y|{#}", "d e|a/b.c|b.c|a|xd ey|3"},
		{",", "", " a , b ", "{1}|{2}", "a|b"},
		{",", "", "c,", "{1}|{2}|{-1}", "c||"},
		{`\t`, "", "a\t\tb", "{1}|{2}|{3}", "a||b"},
		{"\t", "", "a\tb\t", "{1}|{2}|{-1}", "a|b|"},
		{`\t`, "", "\"a\tb\"", "{1}|{2}", `"a|b"`},
		{" ", "", "a  b c", "{1}|{2}|{3}", "a||b"},
		{" +", "", " a  b c", "{1}|{2}|{3}", "|a|b"},
		{`\|`, "", "a|b", "{2}{1}", "ba"},
		{",", "f,my n,a.b,2", "x/y.z,2,3,4", "{f}|{f.}|{f/}|{f//}|{f/.}", "x/y.z|x/y|y.z|x|y"},
		{",", "f,my n,a.b,2", "x/y.z,2,3,4", "{a.b}|{1}|{2}|{g}|{F}", "3|x/y.z|4|{g}|{F}"},
	} {
		item := Item{N: 3, Line: []byte(c.line), Columns: mustColumns(t, c.separator, strings.Split(c.names, ",")...)}
		if got := item.Fill(c.word); got != c.want {
			t.Errorf("%q, split at %q, in %q is %q, want %q", c.line, c.separator, c.word, got, c.want)
		}
	}
}

func TestWhereColumnsDifferFromThoseOfParallel(t *testing.T) {
	for _, c := range []struct{ separator, names, line, word, want string }{
		{",", "", "a/b.c,d", "{}", "a/b.c,d"},
		{"|", "", "a|b", "{2}", "b"},
		{",", "", `a,"b,"" c "`, "{2}", `b," c `},
		{",", "my n,No.,#", "a,b.c,d", "{my n} {No.} {No..} {#}", "a b.c b 3"},
		{",", "x", "a", "${1} ${x} ${x/} $${1} {0} {+1} {print} {1,2} {-} {{1}}", "${1} ${x} ${x/} $${1} {0} {+1} {print} {1,2} {-} {a}"},
		{",", "", "{2},b", "{1}{2}", "{2}b"},
	} {
		item := Item{N: 3, Line: []byte(c.line), Columns: mustColumns(t, c.separator, strings.Split(c.names, ",")...)}
		if got := item.Fill(c.word); got != c.want {
			t.Errorf("%q, split at %q, in %q is %q, want %q", c.line, c.separator, c.word, got, c.want)
		}
	}
}

func TestWithoutColumnsANumberInBracesIsText(t *testing.T) {
	const word = "{1} {1.} {-1} {name}"
	if got := (Item{N: 1, Line: []byte("a,b")}).Fill(word); got != word || Marked(word) {
		t.Errorf("%q became %q, and is marked: %t", word, got, Marked(word))
	}
}

func TestALineThatCannotFillAWordIsNamed(t *testing.T) {
	columns := mustColumns(t, ",", "a", "b", "c", "a")
	for _, c := range []struct{ line, word, want string }{
		{"x,y", "{1} {2} {-2} {b} {}", ""},
		{"x,y", "{1} {3/}", "line 7 has 2 columns, so it lacks {3/}"},
		{"x", "{-2}", "line 7 has 1 column, so it lacks {-2}"},
		{"x,y", "{c}", "line 7 has 2 columns, so it lacks {c}"},
		{"x,y,z,w", "{a}", "{a} is ambiguous, because several columns have that name"},
		{`x"y`, "{1}", `line 7 cannot be split: bare " in non-quoted-field`},
		{"\"x\"\ny", "{1}", "line 7 cannot be split: a line break is outside of the quotes"},
	} {
		err := ExpansionFor(columns, []string{c.word}).Check(Item{N: 7, Line: []byte(c.line), Columns: columns})
		if got := errorText(err); got != c.want {
			t.Errorf("%q in %q: got %q, want %q", c.line, c.word, got, c.want)
		}
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func TestAnEmptyColumnDoesNotLeadToTheRootDirectory(t *testing.T) {
	item := Item{N: 1, Line: []byte(",a"), Columns: mustColumns(t, ",")}
	for word, isRefused := range map[string]bool{
		"{1}": true, "{1}/x": true, "{1}{1.}/x": true,
		"": false, "/x": false, "{1}x": false, "x/{1}": false, "{1}{2}/x": false,
	} {
		if err := item.CheckPath(word); (err != nil) != isRefused {
			t.Errorf("CheckPath(%q) = %v, want an error: %t", word, err, isRefused)
		}
	}
}

func TestPlaceholdersAvoidNumbersThatAreNames(t *testing.T) {
	columns := mustColumns(t, ",", "id", "1", "3")
	words := columns.Placeholders(3)
	Item{Line: []byte("a,b,c"), Columns: columns}.FillAll(words)
	if want := []string{"a", "b", "c"}; !slices.Equal(words, want) {
		t.Errorf("got %q, want %q", words, want)
	}
}

func TestAStoredListKeepsItsColumns(t *testing.T) {
	var made List
	made.Add(Item{N: 1, Line: []byte("a;b"), Columns: mustColumns(t, ";", "x", "y")})
	made.Add(Item{N: 2, Line: []byte(`c;"d;e"`)})
	var smaller List // as a retry builds it
	item, _ := made.At(2)
	smaller.Add(item)
	read, err := Parse(smaller.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	item, _ = read.At(1)
	if got, want := item.Fill("{#} {1} {y}"), "2 c d;e"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	// Without its first byte, which hb 0.12 reads as Common, the list must begin with no valid item.
	if item, _, err := parseItem(made.Bytes()[1:]); err == nil {
		t.Errorf("hb 0.12 would read the item %+v", item)
	}
}

func TestAListWithoutColumnsHasTheBytesOfOlderReleases(t *testing.T) {
	var l List
	l.Add(Item{N: 1, Line: []byte("a,b")})
	want := []byte("\x00\x01\x00\x00\x04a,b")
	if read, err := Parse(want); !bytes.Equal(l.Bytes(), want) || err != nil || read.Columns() != nil {
		t.Errorf("got %q, want %q; reading it: %v", l.Bytes(), want, err)
	}
}

func TestAColumnIsDataInAScript(t *testing.T) {
	columns := mustColumns(t, ",", "first", "it's", "HOME")
	item := Item{N: 3, Line: columns.record([]string{awkward, "b c", "no home"}), Columns: columns}
	eachShell(t, "dash bash zsh", func(t *testing.T, shell string) {
		for script, want := range map[string]string{
			`printf '[%s]' {1} "{first}" '{-3}' x{1//}`:         "[WORD][WORD][WORD][xd]",
			`printf '[%s]' {it's} {2} "${1}" "$2" "${HOME}" $#`: "[b c][b c][one][WORD][/home][2]",
			`printf '[%s]' '${1}' "\${1}" "${9:-{2}}" {HOME}`:   "[${1}][${1}][b c][no home]",
			`echo {2} "{x}" | awk '{print}'`:                    "b c {x}\n",
			"cat <<'END'\n${1} {1}\nEND":                        "${1} WORD\n",
			`printf '[%s]' "${1}"`:                              "[one]",
		} {
			argv := columns.ShellCommand([]string{shell, "-c", script, "name", "one", "{1}"})
			item.FillAll(argv)
			cmd := exec.Command(argv[0], argv[1:]...)
			cmd.Env = []string{"HOME=/home", "PATH=/usr/bin:/bin"}
			got, err := cmd.CombinedOutput()
			if want = strings.ReplaceAll(want, "WORD", awkward); err != nil || string(got) != want {
				t.Errorf("%q printed %q (%v), want %q", argv, got, err, want)
			}
		}
	})
}

// A placeholder that is left in a script would put a column into it as code.
func FuzzNoPlaceholderStaysInAScript(f *testing.F) {
	for _, script := range []string{`a {1} "\${}" ${x} '{x}'`, "cat <<{\"x\"}\n{x}\n{x}", "cat <<'E'\n{a$}\nE", `$'\{1}' $${-1} ${#}{x.}`} {
		f.Add(script, "x")
	}
	f.Add("cat <<'E'\n{a$}\nE", `a\$`)
	f.Add("{${#}} {}", "$(($#))")
	f.Fuzz(func(t *testing.T, script, name string) {
		columns, err := NewColumns(",", []string{name})
		if err != nil || strings.TrimSpace(script) == "{}" {
			return
		}
		argv := columns.ShellCommand([]string{"sh", "-c", "--", script})
		if columns.Marked(argv[3]) {
			t.Errorf("with the column %q, %q became %q", name, script, argv[3])
		}
	})
}
