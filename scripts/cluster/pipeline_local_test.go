package cluster

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// stageFailure is the exit code of a line that the plan makes fail.
const stageFailure = 7

// stageScript is the command of all stages. Its results depend on the name and the bytes of every file
// that it finds in its directory. It logs each run in the directory that holds the script.
//
// A line fails if it can delete one of its files in broken/. It has then written half of its
// result, and a file that no successful run has. It first waits until all stages are submitted,
// because hb refuses a stage whose source has failed.
const stageScript = `#!/bin/sh
set -eu
home=${0%/*} stage=$1 item=$2 size=$3 line=${HB_ARRAY_INDEX:-0}
shift 3
inputs=$(find . ! -type d | LC_ALL=C sort | xargs -r sha256sum)
digest=$(echo "$inputs" | sha256sum | cut -c1-16)
echo "$inputs" >"$home/inputs/$digest"
log() { echo "$1 $stage $line ${HB_NODE:-local} ${HB_TASK_ID:-local} $digest" >>"$home/log"; }
log begin
[ -z "${HB_NODE-}" ] || sleep 0.2
echo "no result" >"scratch.$stage"
mkdir -p "$(dirname "$1")"
for file; do
	{ echo "$file $item $line $digest"; seq "$size"; } >"$file"
	if rm "$home/broken/$stage.$line.1" 2>/dev/null || rm "$home/broken/$stage.$line.2" 2>/dev/null; then
		truncate -s "$(($(wc -c <"$file") / 2))" "$file"
		echo unfinished >"$file.part"
		until [ -e "$home/submitted" ]; do sleep 0.1; done
		log fail
		exit 7
	fi
done
log done
`

// A stageHome is a directory with stageScript and its log.
type stageHome struct {
	t   testing.TB
	dir string
}

// newStageHome makes a directory in which the tasks of any user can write.
func newStageHome(t testing.TB) stageHome {
	h := stageHome{t: t, dir: t.TempDir()}
	err := errors.Join(
		os.Mkdir(h.path("inputs"), 0o777),
		os.Mkdir(h.path("broken"), 0o777),
		os.WriteFile(h.path("log"), nil, 0o666),
		os.WriteFile(h.path("stage"), []byte(stageScript), 0o777),
	)
	for _, name := range []string{".", "inputs", "broken", "log", "stage"} {
		err = errors.Join(err, os.Chmod(h.path(name), 0o777))
	}
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func (h stageHome) path(name string) string { return filepath.Join(h.dir, name) }

// inputs returns the list of files for which a run has logged a digest.
func (h stageHome) inputs(digest string) string {
	list, err := os.ReadFile(h.path("inputs/" + digest))
	if err != nil {
		h.t.Fatal(err)
	}
	return string(list)
}

// A fileTree holds the contents of files by their relative paths.
type fileTree map[string]string

func readFileTree(t testing.TB, dir string) fileTree {
	return filesBelow(t, dir+"/")
}

func (f fileTree) write(t testing.TB, dir string) {
	for name, contents := range f {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(contents), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

// pick returns the file or the folder at path.
func (f fileTree) pick(path string) fileTree {
	picked := fileTree{}
	for name, contents := range f {
		if name == path || strings.HasPrefix(name, path+"/") {
			picked[name] = contents
		}
	}
	return picked
}

// below returns the files with a prefix before each path.
func (f fileTree) below(prefix string) fileTree {
	moved := fileTree{}
	for name, contents := range f {
		moved[prefix+name] = contents
	}
	return moved
}

// lacks describes the files of want that f does not have with the same bytes.
func (f fileTree) lacks(want fileTree) []string {
	var found []string
	for _, name := range slices.Sorted(maps.Keys(want)) {
		got, ok := f[name]
		if !ok {
			found = append(found, name+" is missing")
		} else if got != want[name] {
			found = append(found, fmt.Sprintf("%s has %d bytes, %.40q, want %d bytes, %.40q", name, len(got), got, len(want[name]), want[name]))
		}
	}
	return found
}

// differences describes each way in which f differs from want.
func (f fileTree) differences(want fileTree) []string {
	found := f.lacks(want)
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if _, ok := want[name]; !ok {
			found = append(found, name+" is left over")
		}
	}
	return found
}

// A stageLine names one line of one stage.
type stageLine struct {
	stage string
	line  int
}

func (l stageLine) String() string { return fmt.Sprintf("line %d of %s", l.line, l.stage) }

// A localPipeline is a run of a plan without hb and without failures. It is the right answer.
type localPipeline struct {
	plan    pipelinePlan
	home    stageHome
	dirs    map[stageLine]fileTree // the directory of each line after its run
	digests map[stageLine]string   // of the files with which each line has begun
}

// callerFiles returns the files in the directory from which the pipeline is submitted.
func (p pipelinePlan) callerFiles() fileTree {
	files := fileTree{}
	for n := 1; n <= p.width; n++ {
		files["lines"] += fillLine("{}\n", n)
		files[fillLine("in/{}", n)] = fmt.Sprintln("input", n, "of seed", p.seed)
	}
	for _, s := range p.stages {
		files["model."+s.name] = strings.Repeat(fmt.Sprintln("model", s.name, p.seed), s.size)
	}
	return files
}

// runLocalPipeline runs each line in a directory of its own, and copies the files between these.
func runLocalPipeline(t testing.TB, plan pipelinePlan) *localPipeline {
	l := &localPipeline{plan: plan, home: newStageHome(t), dirs: map[stageLine]fileTree{}, digests: map[stageLine]string{}}
	sendable := plan.callerFiles()
	for i, s := range plan.stages {
		for _, line := range plan.lines(i) {
			dir := t.TempDir()
			for _, path := range s.send {
				sendable.pick(fillLine(path, line)).write(t, dir)
			}
			for _, source := range s.from {
				l.taken(source, line).write(t, dir)
			}
			cmd := exec.Command(l.home.path("stage"))
			for _, arg := range plan.command(i) {
				cmd.Args = append(cmd.Args, fillLine(arg, line))
			}
			cmd.Dir = dir
			cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HB_ARRAY_INDEX=" + strconv.Itoa(line)}
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("the local run of line %d of %s: %v: %s", line, s.name, err, out)
			}
			l.dirs[stageLine{s.name, line}] = readFileTree(t, dir)
		}
	}
	for _, event := range l.home.events() {
		l.digests[event.stageLine] = event.digest
	}
	return l
}

// lineResults returns the results of a line at the paths that they have among those of its stage.
// If path is not empty, it returns that part of the line's directory instead.
func (l *localPipeline) lineResults(stage, line int, path string) fileTree {
	s := l.plan.stages[stage]
	files := l.dirs[stageLine{s.name, line}]
	switch {
	case path != "":
		files = files.pick(path)
	case s.results == resultsKeyed:
		return files.pick(fillLine("{}."+s.name, line))
	case s.results == resultsFolder:
		files = files.pick(s.name)
	}
	if s.shape == shapeSingle {
		return files
	}
	return files.below(fmt.Sprint(line, "/"))
}

// results is like lineResults for all lines of a stage.
func (l *localPipeline) results(stage int, path string) fileTree {
	all := fileTree{}
	for _, line := range l.plan.lines(stage) {
		maps.Copy(all, l.lineResults(stage, line, path))
	}
	return all
}

// taken returns the files that a --from gives to a line.
func (l *localPipeline) taken(source stageSource, line int) fileTree {
	if strings.Contains(source.path, "{") {
		return l.results(source.stage, "").pick(fillLine(source.path, line))
	}
	return l.results(source.stage, source.path)
}
