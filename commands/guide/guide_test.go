package guide

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/russross/blackfriday/v2"

	"hb/man"
)

func TestGuidesAreFoundAsHintsNameThem(t *testing.T) {
	for name, title := range map[string]string{
		"jobs": "# hb-jobs(7)\n", "hb-jobs": "# hb-jobs(7)\n", "hb-jobs(7)": "# hb-jobs(7)\n",
		"hb.toml": "# hb.toml(5)\n", "hb.toml(5)": "# hb.toml(5)\n",
	} {
		if page, _ := Find(name); !strings.HasPrefix(page, title) {
			t.Errorf("Find(%q) = %.20q, want %q", name, page, title)
		}
	}
	for _, name := range []string{"", "run", "../man/hb-jobs", "*"} {
		if _, ok := Find(name); ok {
			t.Errorf("Find(%q) finds a guide", name)
		}
	}
}

func TestEachCommonQuestionLeadsToItsAnswer(t *testing.T) {
	page, _ := Find("faq")
	links := regexp.MustCompile(`(?m)^- \[.*#(.*)\)$`).FindAllStringSubmatch(man.Index, -1)
	commands := regexp.MustCompile(`(?m)^hb help (\S+) (.*)$`).FindAllStringSubmatch(page, -1)
	if len(links) == 0 || len(commands) != len(links) {
		t.Fatalf("got %d commands for %d questions", len(commands), len(links))
	}
	toAnchor := strings.NewReplacer(" ", "-", ",", "", "'", "")
	for i, command := range commands {
		guide, _ := Find(command[1])
		answer := Sections(guide, strings.Fields(command[2]))
		if !strings.Contains(toAnchor.Replace(strings.ToLower(answer)), "#-"+links[i][1]+"\n") {
			t.Errorf("%s does not print the section %s", command[0], links[i][1])
		}
	}
}

func TestSections(t *testing.T) {
	const page = "# hb-x(7)\n## Back up\na\n```sh\n## not a heading\n```\n### Nightly\nb\n## Restore\nc\n### Go back\nd\n### Other\ne\n"
	for words, want := range map[string]string{
		"BACK":    "## Back up\na\n```sh\n## not a heading\n```\n### Nightly\nb\n### Go back\nd\n",
		"back go": "### Go back\nd\n",
		"heading": "",
		"hb-x":    "",
	} {
		if got := Sections(page, strings.Fields(words)); got != want {
			t.Errorf("the sections with %q are %q, want %q", words, got, want)
		}
	}
}

func TestText(t *testing.T) {
	const page = "## A\nOne **two** [*three*](x.md) `*` four\nfive \\-\\-six.\n\n- **term**  \n  its meaning\n1. an item that is too long\n\n" +
		"| key | is |\n|---|---|\n| a | b \\| c |\n\n![plot](plot.svg)\n```sh\nls **/*.c | an-example-that-is-too-long\n```\n"
	const want = "A\n  One two three * four\n  five --six.\n\n  - term\n      its meaning\n  1. an item that is too\n     long\n\n" +
		"  key / is\n  - a\n      b | c\n\n    ls **/*.c | an-example-that-is-too-long\n"
	if got := Text(page, 24); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// The parser that makes the man pages says which words a guide has. Text adds only the marks of list
// items and the titles of columns, so those words must appear in its output in the same order.
func TestEveryGuideKeepsItsWords(t *testing.T) {
	for _, name := range Names() {
		page, _ := Find(name)
		got := strings.Fields(Text(page, 80))
		want := wordsOf(page)
		for i, word := range want {
			skip := slices.Index(got, word)
			if skip < 0 || skip > 30 {
				t.Errorf("%s: %q is printed as %q", name, want[i:min(i+8, len(want))], got[:min(8, len(got))])
				break
			}
			got = got[skip+1:]
		}
	}
}

// wordsOf returns the words of a page without its pictures and the headers of its tables.
func wordsOf(page string) []string {
	var text strings.Builder
	parser := blackfriday.New(blackfriday.WithExtensions(blackfriday.NoIntraEmphasis | blackfriday.Tables | blackfriday.FencedCode | blackfriday.SpaceHeadings))
	parser.Parse([]byte(page)).Walk(func(n *blackfriday.Node, _ bool) blackfriday.WalkStatus {
		switch n.Type {
		case blackfriday.Image, blackfriday.TableHead:
			return blackfriday.SkipChildren
		case blackfriday.Strong, blackfriday.Emph, blackfriday.Link, blackfriday.HTMLBlock:
		case blackfriday.Text, blackfriday.Code:
			text.Write(n.Literal)
		case blackfriday.HTMLSpan:
			if !strings.HasPrefix(string(n.Literal), "<!--") {
				text.Write(n.Literal)
			}
		default:
			text.WriteString(" " + string(n.Literal) + " ")
		}
		return blackfriday.GoToNext
	})
	return strings.Fields(text.String())
}

func FuzzText(f *testing.F) {
	f.Add("## A\n- **b**  \n  [c](d) `e` *f* \\*\n\n| g | h |\n|---|---|\n| i | j |\n```\nk\n```\n", 20)
	f.Fuzz(func(t *testing.T, page string, width int) {
		text := Text(Sections(page, nil)+page, width)
		if utf8.ValidString(page) && !utf8.ValidString(text) {
			t.Errorf("a character was split: %q", text)
		}
	})
}
