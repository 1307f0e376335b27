package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// goSources returns the paths of the files in the source tree of the Go installation.
func goSources(t *testing.T) []string {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatalf("go env GOROOT: %v", err)
	}
	var paths []string
	// The final slash makes the walk follow src if src is a symbolic link.
	err = filepath.WalkDir(strings.TrimSpace(string(root))+"/src/", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil || len(paths) == 0 {
		t.Fatalf("found %d files in the source tree of Go: %v", len(paths), err)
	}
	return paths
}

// A batchFolder is the folder in which a batch runs, with the right answer.
type batchFolder struct {
	dir        string // holds the inputs, and receives the results
	local      string // holds copies of the inputs, and the results of a local gzip
	inputSize  int64
	gzipSize   int64 // of all compressed inputs
	resultSize int64
}

// batchParts is the number of files in the folder that each line writes.
const batchParts = 8

// newBatchFolder fills a folder with 40 logs that the seed draws from the sources. Five logs have 1 to 4 MiB,
// ten have some hundred KiB, one is empty, and each of the others is a single source file.
func newBatchFolder(t *testing.T, sources []string, seed uint64) *batchFolder {
	f := &batchFolder{dir: t.TempDir(), local: t.TempDir()}
	random := rand.New(rand.NewPCG(seed, 2))
	for line, rank := range random.Perm(40) {
		size := 1
		switch {
		case rank < 5:
			size = 1<<20 + random.IntN(3<<20)
		case rank < 15:
			size = 100<<10 + random.IntN(400<<10)
		case rank == 15:
			size = 0
		}
		var data []byte
		for len(data) < size {
			source, err := os.ReadFile(sources[random.IntN(len(sources))])
			if err != nil {
				t.Fatal(err)
			}
			data = append(data, source...)
		}
		name := fmt.Sprintf("app%02d.log", line+1)
		// The output of gzip contains the time of its input.
		modified := time.Unix(1_600_000_000+random.Int64N(100_000_000), 0)
		for _, dir := range []string{f.dir, f.local} {
			writeWithTime(t, filepath.Join(dir, name), data, modified)
		}
		// Each file needs a process of its own, because what gzip has compressed before can change its output.
		if out, err := exec.Command("gzip", "--keep", filepath.Join(f.local, name)).CombinedOutput(); err != nil {
			t.Fatalf("the local gzip of %s: %v: %s", name, err, out)
		}
		f.inputSize += int64(len(data))
	}
	f.gzipSize = resultBytes(f.local)
	f.resultSize = 2 * f.gzipSize // The parts hold the same bytes again.
	return f
}

func writeWithTime(t *testing.T, path string, data []byte, modified time.Time) {
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(path, modified, modified); err != nil {
		t.Fatal(err)
	}
}

// resultBytes returns the size of all files below dir but the inputs. It includes results that are still arriving.
func resultBytes(dir string) int64 {
	var sum int64
	entries, _ := os.ReadDir(dir) // The final comparison reports a folder that cannot be read.
	for _, entry := range entries {
		info, err := entry.Info()
		if entry.IsDir() {
			sum += resultBytes(filepath.Join(dir, entry.Name()))
		} else if err == nil && filepath.Ext(entry.Name()) != ".log" {
			sum += info.Size()
		}
	}
	return sum
}

// isMidLine reports whether some parts that a machine has written are here, and their line's compressed file is not.
func (f *batchFolder) isMidLine(machine string) bool {
	parts, _ := filepath.Glob(filepath.Join(f.dir, "*.parts", "part-00."+machine+"-*")) // The pattern is valid.
	return slices.ContainsFunc(parts, func(part string) bool {
		_, err := os.Stat(strings.TrimSuffix(filepath.Dir(part), ".parts") + ".gz")
		return err != nil
	})
}

// differences describes each way in which the folder differs from that of the local run.
func (f *batchFolder) differences() []string {
	got, gotErr := os.ReadDir(f.dir)
	want, wantErr := os.ReadDir(f.local)
	if err := errors.Join(gotErr, wantErr); err != nil {
		return []string{err.Error()}
	}
	var found []string
	expected := map[string]bool{}
	for _, entry := range want {
		expected[entry.Name()] = true
		if err := f.compare(entry.Name()); err != nil {
			found = append(found, err.Error())
		}
		if filepath.Ext(entry.Name()) != ".log" {
			continue
		}
		expected[entry.Name()+".parts"] = true
		if err := f.compareParts(entry.Name()); err != nil {
			found = append(found, err.Error())
		}
	}
	for _, entry := range got {
		if !expected[entry.Name()] {
			found = append(found, entry.Name()+" is left over")
		}
	}
	return found
}

// compareParts checks that the folder of an input holds the parts of one run and nothing else,
// and that they add up to the result of the local gzip.
func (f *batchFolder) compareParts(input string) error {
	dir := input + ".parts"
	entries, err := os.ReadDir(filepath.Join(f.dir, dir))
	if err != nil || len(entries) == 0 {
		return fmt.Errorf("%s is missing or empty: %v", dir, err)
	}
	var names, wantNames []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	for n := range batchParts {
		wantNames = append(wantNames, fmt.Sprintf("part-%02d%s", n, filepath.Ext(names[0])))
	}
	if !slices.Equal(names, wantNames) {
		return fmt.Errorf("%s holds %v, want the %d parts of one run", dir, names, batchParts)
	}
	var got []byte
	for _, name := range names {
		part, err := os.ReadFile(filepath.Join(f.dir, dir, name))
		if err != nil {
			return err
		}
		got = append(got, part...)
	}
	want, err := os.ReadFile(filepath.Join(f.local, input+".gz"))
	if err == nil && !bytes.Equal(got, want) {
		return fmt.Errorf("%s differs: its parts have %d bytes, want the %d of %s.gz", dir, len(got), len(want), input)
	}
	return err
}

// compare checks the bytes of a file against the local run. An input must also have kept its mode and time.
func (f *batchFolder) compare(name string) error {
	path := filepath.Join(f.dir, name)
	localPath := filepath.Join(f.local, name)
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is missing", name)
	}
	localInfo, localErr := os.Lstat(localPath)
	got, gotErr := os.ReadFile(path)
	want, wantErr := os.ReadFile(localPath)
	if err := errors.Join(err, localErr, gotErr, wantErr); err != nil {
		return err
	}
	if !bytes.Equal(got, want) {
		at := 0
		for at < min(len(got), len(want)) && got[at] == want[at] {
			at++
		}
		return fmt.Errorf("%s differs at offset %d: got %.16x of %d bytes, want %.16x of %d", name, at, got[at:], len(got), want[at:], len(want))
	}
	unchanged := info.Mode() == localInfo.Mode() && info.ModTime().Equal(localInfo.ModTime())
	if filepath.Ext(name) == ".log" && !unchanged {
		return fmt.Errorf("%s has the mode %v and the time %v, want %v and %v", name, info.Mode(), info.ModTime(), localInfo.Mode(), localInfo.ModTime())
	}
	return nil
}

func TestABatchFolderReportsEachDifference(t *testing.T) {
	f := &batchFolder{dir: t.TempDir(), local: t.TempDir()}
	then := time.Unix(1_600_000_000, 0)
	for _, name := range []string{"a.log", "a.log.gz", "b.log", "b.log.gz", "c.log.gz"} {
		writeWithTime(t, filepath.Join(f.local, name), []byte("right"), then)
	}
	for _, name := range []string{"a.log", "a.log.gz", "a.log.gz~"} {
		writeWithTime(t, filepath.Join(f.dir, name), []byte("right"), then)
	}
	writeWithTime(t, filepath.Join(f.dir, "b.log"), []byte("right"), then.Add(time.Second))
	writeWithTime(t, filepath.Join(f.dir, "b.log.gz"), []byte("wrong"), then)
	for _, dir := range []string{"a.log.parts", "b.log.parts"} {
		if err := os.Mkdir(filepath.Join(f.dir, dir), 0o755); err != nil {
			t.Fatal(err)
		}
		for n := range batchParts {
			writeWithTime(t, filepath.Join(f.dir, dir, fmt.Sprintf("part-%02d.second", n)), nil, then)
		}
	}
	writeWithTime(t, filepath.Join(f.dir, "a.log.parts/part-00.first"), nil, then)
	got := f.differences()
	want := []string{"a.log.parts holds", "b.log has the mode", "b.log.parts differs", "b.log.gz differs at offset 0", "c.log.gz is missing", "a.log.gz~ is left over"}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("the differences are %q, want them to begin with %q", got, want)
	}
}
