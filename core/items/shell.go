package items

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// ShellArguments rewrites shell code so that it reads each placeholder from a parameter, and so does
// not parse the item as code. It returns the new code, and the placeholders to pass as arguments after
// $0. The code must have no arguments of its own.
func ShellArguments(code string) (rewritten string, marks []string) {
	return (*Columns)(nil).ShellArguments(code)
}

// ShellArguments is like the function of that name, for items with these columns.
func (c *Columns) ShellArguments(code string) (rewritten string, marks []string) {
	if !c.Marked(code) {
		return code, nil
	}
	if changesParameters().MatchString(code) {
		return c.shellVariables(code)
	}
	r := shellRewriter{columns: c, code: code, rest: code}
	r.commands(0, false)
	return r.out.String(), r.marks
}

// changesParameters matches shell code that may change $1, with shift, set or a function.
var changesParameters = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\b(shift|function)\s|\bshift;|\(\s*\)|\bset( +[-+][a-np-z]+| +[-+][a-z]*o +\w+)* +(--|[^-+\s;&|#])`)
})

// shellVariables is like ShellArguments for code that has or changes positional parameters. The new
// code first copies the placeholders into variables and shifts them away, so its own arguments are
// again $1 and so on.
func (c *Columns) shellVariables(code string) (rewritten string, marks []string) {
	r := shellRewriter{columns: c, code: code, rest: code, named: true}
	r.commands(0, false)
	if len(r.marks) == 0 {
		return r.out.String(), nil
	}
	// All of this stays in the first line, so that the shell's messages have the right line numbers.
	var start strings.Builder
	for i, text := range r.marks {
		fmt.Fprintf(&start, "%s=${%d}; ", c.markAt(text, 0).variable(), i+1)
	}
	fmt.Fprintf(&start, "shift %d; ", len(r.marks))
	return start.String() + r.out.String(), r.marks
}

// variable returns the name of the shell variable for a mark, like hb_base or hb_2_base. Marks with
// different values never share one, even if a script is rewritten again after an edit.
func (m mark) variable() string {
	part := map[string]string{"": "line", ".": "bare", "/": "base", "//": "dir", "/.": "stem", "#": "number"}[m.modifier]
	if !m.isColumn {
		return "hb_" + part
	}
	name := "hb_" + strings.Replace(strconv.Itoa(m.position), "-", "last", 1)
	if m.modifier == "" {
		return name
	}
	return name + "_" + part
}

// shellRewriter copies shell code, and replaces each mark with a parameter that is quoted
// as its place requires. Its methods stop at the end of the code, also if that is incomplete.
type shellRewriter struct {
	columns    *Columns
	code       string // all of it
	rest       string // what has not been copied yet
	out        strings.Builder
	marks      []string
	named      bool           // the parameters are variables, and not positional
	pending    []hereDocument // those that begin after this line
	arithmetic bool           // within (( )), where << begins no here-document
}

// hereDocument describes a redirection with << or <<-.
type hereDocument struct {
	delimiter string
	written   string // the delimiter in the new code
	stripTabs bool
	literal   bool // its delimiter was quoted, so that nothing in it is to be expanded
}

// hereOperator matches the start of a here-document, with a plain or quoted delimiter.
var hereOperator = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^<<(-?)[ \t]*((?:\\.|'[^']*'|"[^"]*"|[^\s;&|<>()'"\\` + "`" + `])+)`)
})

// quoting matches an escaped byte or a quoted string. One of its groups has the text.
var quoting = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\\(.)|'([^']*)'|"([^"]*)"`)
})

// patternOperator matches the start of an expansion that has a pattern, like ${name%.
var patternOperator = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^\$\{\w+[#%/]`)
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
	m := r.markAt(0)
	if m.text == "" {
		r.take(r.rest[:min(1, len(r.rest))])
		return
	}
	if !slices.Contains(r.marks, m.text) {
		r.marks = append(r.marks, m.text)
	}
	parameter := strconv.Itoa(slices.Index(r.marks, m.text) + 1)
	if r.named {
		parameter = m.variable()
	}
	fmt.Fprintf(&r.out, format, parameter)
	r.rest = r.rest[len(m.text):]
}

// markAt returns the mark that begins at an offset of the remaining code, if any.
func (r *shellRewriter) markAt(offset int) mark {
	return r.columns.markAt(r.code, len(r.code)-len(r.rest)+offset)
}

// commands copies unquoted code up to and including the byte end, or all of it if end is 0. quoted is
// true for a substitution inside double quotes.
func (r *shellRewriter) commands(end byte, quoted bool) {
	cases := 0 // that are open; a parenthesis ends each of their patterns
	for r.rest != "" {
		switch {
		case cases > 0 && r.take(")"):
		case end != 0 && r.take(string(end)):
			return
		case r.keyword("case"):
			cases++
		case r.keyword("esac"):
			cases--
		case r.rest[0] == '\\' && r.markAt(1).text != "":
			r.rest = r.rest[1:] // it would escape the parameter's quote
		case r.rest[0] == '#' && r.atWordStart():
			for r.rest != "" && r.rest[0] != '\n' {
				r.step(`${%s}`)
			}
		case r.take(`$'`):
			r.escapedString()
		case r.take(`'`):
			for r.rest != "" && !r.take(`'`) {
				r.step(`'"${%s}"'`)
			}
		case r.take(`"`):
			r.quotedUntil(`"`)
		case end == '`' && quoted && r.take(`\"`):
			r.quotedUntil(`\"`)
		case r.take("("):
			outer := r.arithmetic
			r.arithmetic = outer || strings.HasPrefix(r.rest, "(")
			r.commands(')', false)
			r.arithmetic = outer
		case r.take("\n"):
			r.hereDocuments()
		case r.take("<<<"), r.redirection(), r.expansion(false):
		default:
			r.step(`"${%s}"`)
		}
	}
}

// atWordStart reports whether the next byte begins a word.
func (r *shellRewriter) atWordStart() bool {
	done := r.out.String()
	return done == "" || strings.IndexByte(" \t\n;&|(", done[len(done)-1]) >= 0
}

// keyword copies a reserved word, if one follows at the start of a command.
func (r *shellRewriter) keyword(word string) bool {
	after, found := strings.CutPrefix(r.rest, word)
	if !found || strings.IndexAny(after, " \t\n;&|)`") != 0 {
		return false
	}
	before := strings.TrimRight(r.out.String(), " \t")
	starts := []string{"\n", ";", "&", "|", "(", ")", "{", "`", "then", "else", "do"}
	follows := func(start string) bool { return strings.HasSuffix(before, start) }
	return (before == "" || slices.ContainsFunc(starts, follows)) && r.take(word)
}

// escapedString copies the rest of a string like $'a\tb'.
func (r *shellRewriter) escapedString() {
	for r.rest != "" && !r.take(`'`) {
		if r.take(`\`) && r.markAt(0).text != "" {
			r.out.WriteByte('\\') // or it would escape the quote
		}
		r.step(`'"${%s}"$'`)
	}
}

// quotedUntil copies text in double quotes, up to and including the closing quote.
func (r *shellRewriter) quotedUntil(quote string) {
	for r.rest != "" && !r.take(quote) {
		r.quoted()
	}
}

// pattern copies the rest of an expansion like "${name%pattern}". Wildcards in the pattern match
// despite the outer quotes, so a placeholder there needs quotes of its own.
func (r *shellRewriter) pattern() {
	for r.rest != "" && !r.take("}") {
		if r.take(`"`) {
			r.quotedUntil(`"`)
		} else if !r.expansion(true) {
			r.step(`"${%s}"`)
		}
	}
}

// quoted copies the next piece of text in double quotes or in a here-document.
func (r *shellRewriter) quoted() {
	if r.rest[0] == '\\' && r.markAt(1).text != "" {
		r.take(`\`)
		r.out.WriteByte('\\') // or it would escape the parameter
	} else if !r.expansion(true) {
		r.step(`${%s}`)
	}
}

// expansion copies an escaped byte, or an expansion that has rules of its own, if one follows.
// Quoting begins anew inside a command substitution.
func (r *shellRewriter) expansion(quoted bool) bool {
	switch {
	case r.take(`\`):
		r.step(`${%s}`)
	case r.take("$$"):
	case strings.HasPrefix(r.rest, "${#}"): // the number of arguments, and no mark
		r.rest = r.rest[len("${#}"):]
		r.out.WriteString("$(($#))")
	case strings.HasPrefix(r.rest, "$") && r.markAt(1).text != "":
		r.out.WriteByte('\\') // or it would join the parameter
		r.take("$")
	case quoted && patternOperator().MatchString(r.rest):
		r.take("${")
		r.pattern()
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
		r.commands(')', false)
	case r.take("`"):
		r.commands('`', quoted)
	default:
		return false
	}
	return true
}

// redirection copies the operator of a here-document, if one follows. It unquotes the
// delimiter, so that parameters are expanded in the document.
func (r *shellRewriter) redirection() bool {
	m := hereOperator().FindStringSubmatch(r.rest)
	if m == nil || r.arithmetic {
		return false
	}
	d := hereDocument{delimiter: quoting().ReplaceAllString(m[2], "$1$2$3"), stripTabs: m[1] != ""}
	d.literal = d.delimiter != m[2]
	d.written = d.delimiter
	needsQuotes := d.delimiter == "" || strings.ContainsAny(d.delimiter, " \t\n;&|<>()'\"\\`$#")
	if needsQuotes || r.columns.Marked(d.delimiter) {
		d.written = "HB_END_OF_DOCUMENT"
	}
	r.pending = append(r.pending, d)
	r.out.WriteString("<<" + m[1] + " " + d.written)
	r.rest = r.rest[len(m[0]):]
	return true
}

// hereDocuments copies the pending documents, each up to its delimiter.
func (r *shellRewriter) hereDocuments() {
	documents := r.pending
	r.pending = nil
	for _, d := range documents {
		for r.rest != "" {
			for d.stripTabs && r.take("\t") {
			}
			if line, _, _ := strings.Cut(r.rest, "\n"); line == d.delimiter {
				r.rest = r.rest[len(line):]
				r.out.WriteString(d.written)
				r.take("\n")
				break
			}
			for r.rest != "" && !r.take("\n") {
				if !d.literal {
					r.quoted()
					continue
				}
				if strings.IndexByte("\\$`", r.rest[0]) >= 0 {
					r.out.WriteByte('\\')
				}
				r.step(`${%s}`)
			}
		}
	}
}
