package commands

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hb/core/bundle"
	"hb/core/client"
)

// addDirectories sends the directories of what --fetch names, empty, where no file brings them
// along: a command that writes out/x finds out there, as it does here.
func addDirectories(job *client.Job, fetch []string) error {
	if job.Lines != nil {
		return addForLines(job, fetch)
	}
	var paths []string
	for _, word := range fetch {
		path, _, _ := strings.Cut(word, ":")
		paths = append(paths, path)
	}
	job.Send = append(job.Send, missingDirectories(job.Send, paths)...)
	return nil
}

// addForLines does the same for each line. What all lines lack is sent once.
func addForLines(job *client.Job, fetch []string) error {
	if len(fetch) == 0 {
		return nil
	}
	lacks, same := make([][]bundle.Item, len(job.Lines)), true
	for n := range lacks {
		all, err := lineFetches(fetch, job.Line(uint32(n+1)))
		if err != nil {
			return err
		}
		var paths []string
		for _, f := range all {
			paths = append(paths, f.from)
		}
		brought := job.Send
		if job.LineFiles != nil {
			brought = slices.Concat(job.Send, job.LineFiles[n])
		}
		lacks[n] = missingDirectories(brought, paths)
		same = same && slices.Equal(lacks[n], lacks[0])
	}
	switch {
	case len(lacks) == 0:
	case same:
		job.Send = append(job.Send, lacks[0]...)
	case job.LineFiles == nil:
		job.LineFiles = lacks
	default:
		for n := range lacks {
			job.LineFiles[n] = append(job.LineFiles[n], lacks[n]...)
		}
	}
	return nil
}

// missingDirectories are those of the paths that no item brings along.
func missingDirectories(items []bundle.Item, paths []string) (missing []bundle.Item) {
	for _, p := range paths {
		dir := path.Dir(p) // of "out/" it is out itself
		brings := func(i bundle.Item) bool { return bringsDirectory(i, dir) }
		if dir != "." && !slices.ContainsFunc(items, brings) && !slices.ContainsFunc(missing, brings) {
			missing = append(missing, bundle.Item{Name: dir})
		}
	}
	return missing
}

// bringsDirectory reports whether there is a directory once an item has arrived: as a part of
// its name, or in it.
func bringsDirectory(i bundle.Item, dir string) bool {
	name := path.Clean(i.Name)
	if name == dir || strings.HasPrefix(name, dir+"/") {
		return true
	}
	in, below := strings.CutPrefix(dir, name+"/")
	if name == "." {
		in, below = dir, true
	}
	if !below || i.Path == "" {
		return false
	}
	_, err := os.Stat(filepath.Join(i.Path, in))
	return err == nil
}
