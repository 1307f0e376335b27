package client

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/fetch"
)

// FetchPlan returns the job's plan as Spec.Fetch stores it, once the job is uploaded; nil if the
// task has no directory. Of a plan that is not UTF-8, which JSON cannot carry, only the time is kept.
func (j *Job) FetchPlan() *api.FetchPlan {
	if j.Spec.Files == nil {
		return nil
	}
	stored := &api.FetchPlan{Sent: new(j.sent)}
	var words []string
	for _, rule := range j.Fetch.Rules {
		words = append(words, rule.String())
	}
	if len(words)+len(j.Spec.From) > 0 && utf8.ValidString(strings.Join(slices.Concat(words, j.Fetch.Exclude), " ")) {
		stored.Paths, stored.Exclude = words, j.Fetch.Exclude
	}
	return stored
}

// checkSources returns an error if the PATH of a source is not valid, or becomes invalid for a line.
func (j *Job) checkSources() error {
	for _, word := range j.Spec.From {
		if !utf8.ValidString(word) {
			return core.Faultf(core.CodeUsage, "--from %q: the path must be UTF-8", word).WithHint("a pattern can stand for the other bytes")
		}
		_, path, _ := strings.Cut(word, ":")
		if !j.Columns.Marked(path) {
			continue
		}
		for n := range j.Lines {
			if err := fetch.CheckSource(path, j.Line(uint32(n+1))); err != nil {
				return err
			}
		}
	}
	return nil
}

// elements yields the job's lines, or else one element that stands for all others.
func (j *Job) elements(yield func(fetch.Element) bool) {
	if j.Lines == nil {
		yield(fetch.Element{Item: j.Line(min(j.Spec.Array, 1))})
	}
	for n := range j.Lines {
		if !yield(fetch.Element{Item: j.Line(uint32(n + 1))}) {
			return
		}
	}
}

// prepareFiles checks the job's plan, applies its Exclude to what is sent, and adds the
// directories that the results need, empty: a command that writes out/x finds out there.
func (j *Job) prepareFiles() error {
	if err := j.Fetch.Check(j.elements, isDir); err != nil {
		return err
	}
	j.Send, j.LineFiles = slices.Clone(j.Send), slices.Clone(j.LineFiles)
	if len(j.Fetch.Exclude) > 0 {
		filter := &bundle.Filter{Exclude: j.Fetch.Exclude}
		for _, files := range append([][]File{j.Send}, j.LineFiles...) {
			for i := range files {
				files[i].Filter = filter
			}
		}
	}
	if len(j.Fetch.Rules) == 0 {
		return nil
	}
	var lacks [][]File
	same := true
	for e := range j.elements {
		brought := j.Send
		if j.LineFiles != nil {
			brought = slices.Concat(j.Send, j.LineFiles[len(lacks)])
		}
		lacks = append(lacks, missingDirectories(brought, j.Fetch.Dirs(e)))
		same = same && slices.Equal(lacks[len(lacks)-1], lacks[0])
	}
	switch {
	case same: // sent once
		j.Send = append(j.Send, lacks[0]...)
	case j.LineFiles == nil:
		j.LineFiles = lacks
	default:
		for n := range lacks {
			j.LineFiles[n] = slices.Concat(j.LineFiles[n], lacks[n])
		}
	}
	return nil
}

// missingDirectories returns an empty directory for each of dirs that no file brings along.
func missingDirectories(files []File, dirs []string) (missing []File) {
	for _, dir := range dirs {
		brings := func(f File) bool { return bringsDirectory(f, dir) }
		if !slices.ContainsFunc(files, brings) && !slices.ContainsFunc(missing, brings) {
			missing = append(missing, File{Name: dir})
		}
	}
	return missing
}

// bringsDirectory reports whether dir exists once f has arrived: as a part of its name, or in it.
func bringsDirectory(f File, dir string) bool {
	name := path.Clean(cmp.Or(f.Name, filepath.Base(f.Path)))
	if name == dir || strings.HasPrefix(name, dir+"/") {
		return true
	}
	in, below := strings.CutPrefix(dir, name+"/")
	if name == "." {
		in, below = dir, true
	}
	if takes, _ := f.Filter.Takes(name, dir); !below || !takes || f.Path == "" {
		return false
	}
	_, err := os.Stat(filepath.Join(f.Path, in))
	return err == nil
}
