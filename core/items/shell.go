package items

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// ShellArguments rewrites a line of shell code so that it reads the item from
// its positional parameters. It returns the new code, and the marks that are to
// follow $0 as arguments. The shell then never reads an item as code.
func ShellArguments(code string) (rewritten string, marks []string) {
	if !Marked(code) {
		return code, nil
	}
	r := shellRewriter{rest: code}
	r.commands(0)
	return r.out.String(), r.marks
}

// shellRewriter copies shell code, and replaces each mark with a parameter that is quoted
// as its place requires. Its methods stop at the end of the code, also if that is incomplete.
type shellRewriter struct {
	rest    string // what has not been copied yet
	out     strings.Builder
	marks   []string
	pending []hereDocument // those that begin after this line
}

// hereDocument describes a redirection with << or <<-.
type hereDocument struct {
	delimiter string
	stripTabs bool
	literal   bool // its delimiter was quoted, so that nothing in it is to be expanded
}

// hereOperator matches the start of a here-document, with a plain or quoted delimiter.
var hereOperator = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^<<(-?)[ \t]*(\\?[\w.-]+|'[\w.-]+'|"[\w.-]+")`)
})

// take copies prefix if the code continues with it.
func (r *shellRewriter) take(prefix string) (ok bool) {
	if r.rest, ok = strings.CutPrefix(r.rest, prefix); ok {
		r.out.WriteString(prefix)
	}
	return ok
}

// step replaces a mark with its parameter in format, or else copies one byte.
func (r *shellRewriter) step(format string) {
	mark := leadingMark(r.rest)
	if mark == "" {
		r.take(r.rest[:min(1, len(r.rest))])
		return
	}
	if !slices.Contains(r.marks, mark) {
		r.marks = append(r.marks, mark)
	}
	fmt.Fprintf(&r.out, format, slices.Index(r.marks, mark)+1)
	r.rest = r.rest[len(mark):]
}

// leadingMark returns the mark with which code begins, or "".
func leadingMark(code string) string {
	if before, mark, _ := nextMark(code[:min(len(code), len("{//}"))]); before == "" {
		return mark
	}
	return ""
}

// commands copies unquoted code, up to and with the byte end; 0 means all of it.
func (r *shellRewriter) commands(end byte) {
	for r.rest != "" && (end == 0 || !r.take(string(end))) {
		switch {
		case r.rest[0] == '\\' && leadingMark(r.rest[1:]) != "":
			r.rest = r.rest[1:] // it would escape the parameter's quote
		case r.rest[0] == '#' && r.atWordStart():
			for r.rest != "" && r.rest[0] != '\n' {
				r.step(`${%d}`)
			}
		case r.take(`'`):
			for r.rest != "" && !r.take(`'`) {
				r.step(`'"${%d}"'`)
			}
		case r.take(`"`):
			for r.rest != "" && !r.take(`"`) {
				r.quoted()
			}
		case r.take("("):
			r.commands(')')
		case r.take("\n"):
			r.hereDocuments()
		case r.take("<<<"), r.redirection(), r.expansion():
		default:
			r.step(`"${%d}"`)
		}
	}
}

// atWordStart reports whether the next byte begins a word.
func (r *shellRewriter) atWordStart() bool {
	done := r.out.String()
	return done == "" || strings.IndexByte(" \t\n;&|(", done[len(done)-1]) >= 0
}

// quoted copies the next piece of text in double quotes or in a here-document.
func (r *shellRewriter) quoted() {
	if r.rest[0] == '\\' && leadingMark(r.rest[1:]) != "" {
		r.take(`\`)
		r.out.WriteByte('\\') // or it would escape the parameter
	} else if !r.expansion() {
		r.step(`${%d}`)
	}
}

// expansion copies an escaped byte, an arithmetic expansion or a command substitution, if
// one follows. Quoting begins anew inside a substitution.
func (r *shellRewriter) expansion() bool {
	switch {
	case r.take(`\`):
		r.step(`${%d}`)
	case r.take("$(("):
		for depth := 2; depth > 0 && r.rest != ""; {
			if r.take("(") {
				depth++
			} else if r.take(")") {
				depth--
			} else {
				r.quoted()
			}
		}
	case r.take("$("):
		r.commands(')')
	case r.take("`"):
		r.commands('`')
	default:
		return false
	}
	return true
}

// redirection copies the operator of a here-document, if one follows. It unquotes the
// delimiter, so that parameters are expanded in the document.
func (r *shellRewriter) redirection() bool {
	m := hereOperator().FindStringSubmatch(r.rest)
	if m == nil {
		return false
	}
	delimiter := strings.Trim(m[2], `\'"`)
	r.pending = append(r.pending, hereDocument{delimiter: delimiter, stripTabs: m[1] != "", literal: delimiter != m[2]})
	r.out.WriteString("<<" + m[1] + " " + delimiter)
	r.rest = r.rest[len(m[0]):]
	return true
}

// hereDocuments copies the pending documents, each up to its delimiter.
func (r *shellRewriter) hereDocuments() {
	documents := r.pending
	r.pending = nil
	for _, d := range documents {
		for last := false; !last && r.rest != ""; {
			line, _, _ := strings.Cut(r.rest, "\n")
			if d.stripTabs {
				line = strings.TrimLeft(line, "\t")
			}
			last = line == d.delimiter
			for r.rest != "" && !r.take("\n") {
				if !d.literal {
					r.quoted()
					continue
				}
				if strings.IndexByte("\\$`", r.rest[0]) >= 0 {
					r.out.WriteByte('\\')
				}
				r.step(`${%d}`)
			}
		}
	}
}
