package client

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/api"
	"hb/core/items"
)

// NewColumns returns the columns for Job.Columns. The separator is one character, or else a regular
// expression like `\t`. With a comma or a semicolon, each line is a record of encoding/csv, and may have
// quotes. Names is empty if the columns have only numbers; the header is not among Job.Lines.
func NewColumns(separator string, names []string) (*Columns, error) {
	return items.NewColumns(separator, names)
}

// ColumnsOf returns the columns of a task's lines, or nil if they are not split.
func ColumnsOf(task *api.Task) *Columns {
	if task.Columns == nil {
		return nil
	}
	columns, _ := items.NewColumns(task.Columns.Separator, task.Columns.Names) // the node has checked them
	return columns
}

// Templates returns the words of a job in which a line fills placeholders: the command, and the paths.
// Prepare refuses a job if a line lacks a column for one of them.
func (j *Job) Templates() (command, paths []string) {
	for _, rule := range j.Fetch.Rules {
		paths = append(paths, rule.Path, rule.To)
	}
	for _, word := range j.Spec.From {
		_, path, _ := strings.Cut(word, ":")
		paths = append(paths, path)
	}
	return slices.Concat(j.Argv, j.Spec.Argv, j.Spec.Args), paths
}

// prepareColumns checks that all lines can fill the job's templates, and puts the columns into Spec.
func (j *Job) prepareColumns() error {
	if j.Columns == nil {
		return nil
	}
	if j.Lines == nil {
		return core.Faultf(core.CodeUsage, "the job has columns, but no lines")
	}
	j.Spec.Columns = &api.Columns{Separator: j.Columns.Separator(), Names: j.Columns.Names()}
	return j.CheckColumns(j.Templates())
}

// CheckColumns returns an error if a line lacks a column for a word of a command or for a path, or
// leaves the start of a path empty. Prepare calls it with the job's Templates. A caller that fills words
// itself, as for LineFiles, can check them here.
func (j *Job) CheckColumns(command, paths []string) error {
	if j.Columns == nil {
		return nil
	}
	expansion := items.ExpansionFor(j.Columns, slices.Concat(command, paths))
	for n := range j.Lines {
		line := j.Line(uint32(n + 1))
		err := expansion.CheckColumns(line)
		for i := 0; err == nil && i < len(paths); i++ {
			err = line.CheckPath(paths[i])
		}
		if err != nil {
			return causedFault{core.Faultf(core.CodeBadInput, "%v", err), err}
		}
	}
	return nil
}

// defaultArguments returns the placeholders that a command gets if it has none: the line, or all columns.
func (j *Job) defaultArguments() []string {
	if j.Columns == nil {
		return []string{"{}"}
	}
	width := 1
	for _, line := range j.Lines {
		values, _ := j.Columns.Split(line) // CheckColumns reports a line that cannot be split
		width = max(width, len(values))
	}
	return j.Columns.Placeholders(width)
}
