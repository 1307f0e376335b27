package taskopt

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/consensus/ledger"
	"hb/core/items"
	"hb/core/text/shellwords"
	"hb/core/text/textfile"
)

// refuseHeaderValue refuses the "--header :" of GNU parallel. hb would take the colon for the name of a
// task or a schedule.
func refuseHeaderValue(c *cli.Context, _ bool) error {
	for _, word := range c.Args().Slice() {
		switch word {
		case "--":
			return nil
		case ":":
			return call.Usagef("--header takes no value, unlike that of GNU parallel").WithHint("leave out the colon")
		}
	}
	return nil
}

// checkColumnFlags refuses --colsep and --header where they make no sense.
func (o *Options) checkColumnFlags() error {
	switch {
	case o.Colsep == "" && o.Given["colsep"]:
		return call.Usagef("--colsep has no separator").WithHint(`give it one, like , or '\t'`)
	case o.Colsep == "" && o.Header:
		return call.Usagef("--header needs --colsep").WithHint(`add --colsep , for commas, or --colsep '\t' for tabs`)
	case o.Colsep == "":
		return nil
	case o.Each == "":
		return call.Usagef("--colsep is for --each")
	}
	if _, err := items.NewColumns(o.Colsep, nil); err != nil {
		return call.Usagef("--colsep %s: %v", shellwords.Quote(o.Colsep), err).
			WithHint(`give one character, or a regular expression like '\t', ' +' or '\|\|'`)
	}
	return nil
}

// A sheet is the file of --each, read with --colsep.
type sheet struct {
	*items.Table
	name string // for messages
	// other is a separator that the file seems to have instead, or "".
	other string
}

// readSheet reads the file of --each as a table.
func (o *Options) readSheet() (*sheet, error) {
	text, name, err := readInput(o.Reader, o.Each, nil)
	if err != nil {
		return nil, err
	}
	if !o.Null {
		if text, err = decodeLines(textfile.Decode, text, name); err != nil {
			return nil, err
		}
	}
	s := &sheet{name: name}
	if columns, err := items.NewColumns(o.Colsep, nil); err == nil && !o.Null {
		s.other = columns.OtherSeparator(text)
	}
	s.Table, err = items.ReadTable(text, items.TableFormat{Separator: o.Colsep, Header: o.Header, Null: o.Null, MaxLines: ledger.MaxItems})
	switch {
	case errors.Is(err, items.ErrTooManyLines):
		return nil, errTooManyLines
	case err != nil:
		return nil, s.fault(err)
	case s.Width == 1 && s.other != "":
		return nil, s.fault(fmt.Errorf("no line has the separator %s", shellwords.Quote(o.Colsep)))
	}
	return s, nil
}

// fault returns an error about the file, with the likely cause as its hint.
func (s *sheet) fault(err error) *core.Fault {
	fault := core.Faultf(core.CodeBadInput, "%s: %v", s.name, err)
	switch {
	case s.other != "":
		return fault.WithHint("%s", s.separatorHint())
	case errors.Is(err, items.ErrQuotes):
		return fault.WithHint(`put a column that has a quote into quotes, and double that quote: "5"" disk"`)
	case errors.Is(err, items.ErrTooWide):
		return fault.WithHint("the header must be the first line, and name the last column; in CSV, a value that contains the separator needs quotes")
	}
	return fault
}

func (s *sheet) separatorHint() string {
	flag := shellwords.Quote(strings.ReplaceAll(s.other, "\t", `\t`))
	return fmt.Sprintf("the lines have %q: if that separates the columns, give --colsep %s", s.other, flag)
}

// locate gives an error about a line of the job the number which that line has in the file. It returns
// other errors as they are. s may be nil.
func (s *sheet) locate(err error) error {
	lack, ok := errors.AsType[*items.ColumnError](err)
	if s == nil || !ok {
		return err
	}
	inFile := *lack
	inFile.Line = s.Numbers[lack.Line-1]
	return s.fault(&inFile)
}

// addColumns reads the lines of --each into job, with their columns. It refuses them unless each can fill
// all placeholders.
func (o *Options) addColumns(c *console.Console, job *client.Job) (err error) {
	if o.sheet, err = o.readSheet(); err != nil || len(o.sheet.Lines) == 0 {
		return err
	}
	s := o.sheet
	command, paths := job.Templates()
	paths = append(paths, o.Send...) // the job gets those as files
	s.DropEmptyColumns(slices.Concat(command, paths))
	job.Lines = s.Lines
	job.Columns = s.Columns
	if err := s.checkNames(c, command, paths); err != nil {
		return err
	}
	if err := job.CheckColumns(command, paths); err != nil {
		return s.locate(err)
	}
	if err := o.checkUnfilled(c, s.Columns); err != nil {
		return err
	}
	s.warnOfMisreading(c)
	return nil
}

// checkNames refuses a word in braces that seems to be meant as a column's name, and is none. In the code
// of a language that has such braces itself, it only warns.
func (s *sheet) checkNames(c *console.Console, command, paths []string) error {
	line := strings.Join(command, " ")
	codeStart := len(line)
	if at := regexp.MustCompile(`\b([gmn]?awk|[jy]q|sed|(python[0-9.]*|perl|ruby|node) +-\w*[ce]) `).FindStringIndex(line); at != nil {
		codeStart = at[0]
	}
	if mark, hint := s.unknownName(strings.Join(paths, " ") + " " + line[:codeStart]); mark != "" {
		return core.Faultf(core.CodeBadInput, "%s has no column for %s", s.name, mark).
			WithHint("%s; if the braces are meant for the command, put it into a file for --script", hint)
	}
	code := regexp.MustCompile(`\{(print|next|exit|getline|[dpq])\}`).ReplaceAllString(line[codeStart:], "")
	if mark, hint := s.unknownName(code); mark != "" {
		c.Warn(mark+" stays as it is", hint)
	}
	return nil
}

// unknownName returns the first word in braces that looks like the placeholder of a name and is none, with
// a hint. Without a header, that is only a word which the first line has as a value.
func (s *sheet) unknownName(text string) (mark, hint string) {
	names := s.Columns.Names()
	first, _ := s.Columns.Split(s.Lines[0])
	// Not the ${x} of a shell, the %{x} of curl, or the @{x} of git.
	for _, m := range regexp.MustCompile(`([$%@]?)(\{([\pL_](?:[\pL\pN_ -]*[\pL\pN_])?)(?:\.|/|//|/\.)?\})`).FindAllStringSubmatch(text, -1) {
		switch mark, name := m[2], m[3]; {
		case m[1] != "", s.Columns.Marked(mark):
		case len(names) > 0 && s.other != "":
			return mark, s.separatorHint()
		case len(names) > 0:
			return mark, fmt.Sprintf("its first line names the columns %.40q", names[:min(len(names), 20)])
		case slices.Contains(first, name):
			return mark, "add --header if the first line names the columns"
		}
	}
	return "", ""
}

// checkUnfilled is what checkPlaceholders and warnOfPlaceholders do, for the placeholders of columns.
func (o *Options) checkUnfilled(c *console.Console, columns *items.Columns) error {
	if mark := columns.FirstPlaceholder(o.Env...); mark != "" {
		return call.Usagef("hb does not fill in %s in --env", mark).WithHint("set it in the command: -- env NAME=%s COMMAND", shellwords.Quote(mark))
	}
	if mark := columns.FirstPlaceholder(o.Cwd); mark != "" {
		return call.Usagef("hb does not fill in %s in --cwd", mark).WithHint("change it in a shell: -- sh -c 'cd %s && COMMAND'", mark)
	}
	if mark := columns.FirstPlaceholder(append([]string{o.Label, o.Key, o.Exclusive}, o.AtMost...)...); mark != "" {
		c.Warn(mark+" in --name, --key, --exclusive or --at-most stays as it is", "all elements share these; submit a task for each value")
	}
	return nil
}

// warnOfMisreading warns if the file seems to have another separator, or quotes that hb does not read.
func (s *sheet) warnOfMisreading(c *console.Console) {
	if s.Columns.ReadsQuotes() {
		if s.other != "" && s.other != "," { // a comma may be that of a decimal number
			c.Warn(s.name+" may have another separator", s.separatorHint())
		}
		return
	}
	for n, line := range s.Lines {
		values, _ := s.Columns.Split(line) // only quotes can make that fail
		if slices.ContainsFunc(values, func(v string) bool { return strings.HasPrefix(v, `"`) }) {
			c.Warn(fmt.Sprintf("%s: line %d has a column in quotes, which the command gets, too", s.name, s.Numbers[n]),
				"hb reads quotes only if the separator is a comma or a semicolon, so save the table as CSV")
			return
		}
	}
}

func storedColsep(s *api.Spec) any {
	if s.Columns == nil {
		return ""
	}
	return s.Columns.Separator
}

func storedHeader(s *api.Spec) any { return s.Columns != nil && len(s.Columns.Names) > 0 }
