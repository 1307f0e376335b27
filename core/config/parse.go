package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"hb/core/text/textfile"
)

const (
	// maxFile bounds what is read: more than the thousand tasks that a member may
	// define take with all their keys.
	maxFile = 1 << 20
	// maxSyntax bounds how many faults of syntax are looked for; a file with
	// more is hardly one of ours.
	maxSyntax = 20

	// maxFindings bounds what is said of one file.
	maxFindings = 100

	wantFile   = "expected a file in TOML, as hb config default prints it"
	wantSyntax = `expected TOML, like key = "text", key = 3 or key = ["a", "b"]`
)

// LoadFile is like Load, but reads no drop-ins.
func LoadFile(path string) (*Config, []Finding) {
	data, err := textfile.Read(path, maxFile)
	if err != nil {
		want := wantFile
		if errors.Is(err, fs.ErrNotExist) {
			want = "check the path"
		}
		return New(), []Finding{{File: path, Problem: "cannot be read: " + err.Error(), Want: want}}
	}
	return Parse(path, data)
}

// Parse checks the bytes of a file; name is only for the findings, which come
// in the order of the file, all at once.
func Parse(name string, data []byte) (*Config, []Finding) {
	r := &reader{file: name, config: New()}
	r.read(data)
	return r.config, r.findings
}

// read checks the bytes of a file and sets its keys.
func (r *reader) read(data []byte) {
	tree, data, ok := r.open(data, maxFile)
	if !ok {
		return
	}
	earlier := len(r.config.Tasks)
	r.tree(tree)
	r.tooMany(tree, earlier)
	r.portClashes()
	if r.full() {
		r.findings = append(r.findings, Finding{File: r.file, Line: bytes.Count(data, []byte("\n")) + 1, Problem: "may have more faults", Want: "correct these first"})
	}
	slices.SortStableFunc(r.findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Col, b.Col), cmp.Compare(a.Key, b.Key))
	})
}

// Tree reads TOML that is no hb.toml, of at most so many bytes: its keys, and what in it is
// no TOML. Line tells where a key stands, by its full path; 0: nowhere.
func Tree(name string, data []byte, most int) (tree map[string]any, line func(path string) int, findings []Finding) {
	r := &reader{file: name}
	tree, _, _ = r.open(data, most)
	for i := range r.findings {
		if r.findings[i].Want == wantFile {
			r.findings[i].Want = "expected a file in TOML"
		}
	}
	return tree, func(path string) int { return r.places[path].line }, r.findings
}

// open gives the keys of a file, and its text. It is not ok if that cannot be read.
func (r *reader) open(data []byte, most int) (tree map[string]any, text []byte, ok bool) {
	if len(data) > most {
		err := &textfile.TooBig{Size: int64(len(data)), Most: int64(most)}
		r.findings = []Finding{{File: r.file, Problem: "cannot be read: " + err.Error(), Want: wantFile}}
		return nil, nil, false
	}
	text, err := textfile.Decode(data)
	if err == nil {
		err = textfile.CheckLineEnds(text)
	}
	if err != nil {
		r.findings = []Finding{{File: r.file, Problem: "cannot be read: " + err.Error(), Want: wantFile}}
		return nil, nil, false
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")) // the parser would keep the CR in a multi-line string
	if line := tangled(text); line > 0 {
		r.findings = []Finding{{File: r.file, Line: line, Col: 1, Problem: fmt.Sprintf("has a key of more than %d parts, or more than %d nested brackets", maxParts, maxParts), Want: wantSyntax}}
		return nil, nil, false
	}
	tree, text = r.parse(text)
	r.places = locate(text)
	return tree, text, true
}

// reader collects what it finds in one file.
type reader struct {
	file     string
	places   map[string]place
	config   *Config
	findings []Finding
	// definedIn is the file of each task so far; nil unless this is a drop-in.
	definedIn map[string]string
}

// full says that nothing more is looked for.
func (r *reader) full() bool { return len(r.findings) >= maxFindings }

// parse gives the keys of a file and the text they were read from, which is
// the file but for lines that are no TOML: those are reported and blanked.
func (r *reader) parse(data []byte) (map[string]any, []byte) {
	for range maxSyntax {
		var tree map[string]any
		_, err := toml.Decode(string(data), &tree)
		if err == nil {
			return tree, data
		}
		var fault toml.ParseError
		if !errors.As(err, &fault) {
			r.findings = append(r.findings, Finding{File: r.file, Problem: err.Error(), Want: wantSyntax})
			return nil, nil
		}
		finding := r.syntax(data, fault)
		r.findings = append(r.findings, finding)
		rest, ok := blank(data, finding.Line)
		if !ok {
			return nil, nil
		}
		data = rest
	}
	return nil, nil
}

// syntax words a fault of the library's. Its own line number is one too far
// when it stumbles over a line's end, so the offset tells the place.
func (r *reader) syntax(data []byte, fault toml.ParseError) Finding {
	before := data[:min(max(fault.Position.Start, 0), len(data))]
	begin := bytes.LastIndexByte(before, '\n') + 1
	f := Finding{
		File: r.file, Line: bytes.Count(before, []byte("\n")) + 1, Col: len(before) - begin + 1,
		Problem: oneLine(fault.Message), Want: wantSyntax,
	}
	line, _, _ := bytes.Cut(data[begin:], []byte("\n"))
	word := bytes.TrimLeft(line, " \t")
	// The last key it read may be that of a line before.
	if last := fault.LastKey[strings.LastIndex(fault.LastKey, ".")+1:]; last != "" && bytes.HasPrefix(word, []byte(last)) {
		f.Key = fault.LastKey
	}
	if heading, more, ok := bytes.Cut(word, []byte("]")); ok && isHeading(word) && len(bytes.TrimSpace(more)) > 0 && before[len(before)-1] != '\n' {
		f.Problem, f.Want = "has text after a heading", fmt.Sprintf("write %s] on a line of its own, and below it %s", heading, bytes.TrimSpace(more))
	}
	if strings.Contains(fault.Message, "already") {
		f.Col = len(line) - len(word) + 1
		f.Problem, f.Want = "is set twice", "remove one of the two"
		if _, quoted, ok := strings.Cut(fault.Message, "'"); ok {
			path, _, _ := strings.Cut(quoted, "'")
			if first, known := locate(data[:begin])[path]; known {
				f.Key, f.Problem = path, fmt.Sprintf("is already set in line %d", first.line)
				f.Want = "remove one of the two"
				if isHeading(word) {
					f.Problem, f.Want = fmt.Sprintf("this heading is already in line %d", first.line), "move the keys below this one there"
				}
			}
		}
	}
	return f
}

// oneLine keeps what a library says on the line of its finding.
func oneLine(s string) string {
	s = strings.ReplaceAll(s, `'\n'`, "the end of the line")
	return strings.Join(strings.Fields(s), " ")
}

// blank empties one line (from 1), and when it was to be a heading, all lines
// to the next heading: keys of a section that is not known would only be
// reported as if they were of the one before. It is not ok when that changes
// nothing.
func blank(data []byte, line int) ([]byte, bool) {
	if line < 1 {
		return nil, false
	}
	rest := data
	for range line - 1 {
		_, rest, _ = bytes.Cut(rest, []byte("\n"))
	}
	kept := bytes.Clone(data[:len(data)-len(rest)])
	first, rest, _ := bytes.Cut(rest, []byte("\n"))
	if len(bytes.TrimSpace(first)) == 0 {
		return nil, false
	}
	for heading := isHeading(first); heading && len(rest) > 0 && !isHeading(rest); {
		_, rest, _ = bytes.Cut(rest, []byte("\n"))
		kept = append(kept, '\n')
	}
	return append(append(kept, '\n'), rest...), true
}

// isHeading says whether text begins with a heading.
func isHeading(line []byte) bool { return bytes.HasPrefix(bytes.TrimLeft(line, " \t\r"), []byte("[")) }
