package fetch

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hb/core/bundle"
	"hb/core/linux/platform"
)

// separate returns a task that was submitted separately, and is fetched by processes with the given journal.
func (b *batch) separate(journal string) *batch {
	return &batch{t: b.t, member: b.member, journal: journal, submitted: (&world{t: b.t, tmp: b.t.TempDir()}).now()}
}

// unpacked returns a run whose files have a fixed time, as if they came from an archive.
func (b *batch) unpacked(files map[string]string) Result {
	r := b.run("1", files)
	root, err := os.OpenRoot(r.Task)
	must(b.t, err)
	for name := range files {
		must(b.t, setTime(root, name, time.Unix(1e9, 0)))
	}
	must(b.t, root.Close())
	return r
}

func TestARetryLeavesWhatAnotherTaskHasTakenAsItsResult(t *testing.T) {
	inOneProcessAndInSeveral(t, nil, func(t *testing.T, b *batch) {
		files := map[string]string{"out/license": "both", "out/link": "-> license", "out/notes": "both"}
		failed := b.unpacked(files)
		failed.Partial = true
		must(t, os.Chmod(failed.Task+"/out/license", 0o444))
		b.fetch(failed, "out")
		other := b.separate("")
		other.fetch(other.unpacked(files), "out")
		b.fetch(b.run("1", map[string]string{"out/notes": "new"}), "out")
		wantFiles(t, map[string]string{"out/license": "both", "out/link": "-> license", "out/notes": "new", "out/notes.~1~": "both"})
	})
}

func TestARetryLeavesTheInputsAndEmptyDirectoriesThatAnotherTaskHasReturned(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, ".", map[string]string{"out/mine": "mine"})
	journals := t.TempDir()
	b := (&batch{t: t, member: member{sent: map[string]*bundle.Manifest{}}}).separate(filepath.Join(journals, "1"))
	failed := b.run("1", map[string]string{"out/a": "1"})
	failed.Partial = true
	must(t, os.Mkdir(failed.Task+"/out/empty", 0o755))
	b.fetch(failed, "out")
	before, err := os.Stat("out/mine")
	must(t, err)

	other := b.separate(filepath.Join(journals, "2"))
	r := other.run("1", nil)
	var sent bytes.Buffer
	must(t, bundle.Pack(&sent, []bundle.Item{{Path: "out", Name: "out"}}))
	root, err := os.OpenRoot(r.Task)
	must(t, err)
	b.member.sent[r.Task] = &bundle.Manifest{}
	must(t, bundle.Unpacker{Sent: b.member.sent[r.Task]}.Unpack(&sent, root), root.Close())
	other.fetch(r, "out")

	b.fetch(b.run("1", map[string]string{"out/b": "2"}), "out")
	wantFiles(t, map[string]string{"out/mine": "mine", "out/a": "1", "out/b": "2"})
	_, err = os.Stat("out/empty")
	must(t, err)
	after, err := os.Stat("out/mine")
	must(t, err)
	if platform.Stat(after).Ctim != platform.Stat(before).Ctim {
		t.Error("a file of the user's has a new ctime, so other tasks take it for edited")
	}
}

func TestASecondFetchOfAFailedRunDoesNotProtectItsHardLinks(t *testing.T) {
	inOneProcessAndInSeveral(t, nil, func(t *testing.T, b *batch) {
		failed := b.run("1", map[string]string{"out/a": "1"})
		failed.Partial = true
		must(t, os.Link(failed.Task+"/out/a", failed.Task+"/out/b"))
		b.fetch(failed, "out")
		b.fetch(failed, "out")
		b.fetch(b.run("1", map[string]string{"out/c": "2"}), "out")
		wantFiles(t, map[string]string{"out/c": "2"})
	})
}
