package fetch

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestAFileThatCameWithItsDirectoryOrALinkIsBackedUp(t *testing.T) {
	for _, c := range []struct {
		name, change, rule string
		backups            int
	}{
		{"nothing", "true", "out", 0},
		{"a file beside the destination", "touch here/new new", "out", 0},
		{"a file in the destination", "touch here/out/new", "out/sub/a", 0},
		{"the destination", "rm -r here/out; mv other/out here", "out", 2},
		{"the destination, and a file in it", "rm -r here/out; mv other/out here; touch here/out/new", "out", 2},
		{"a directory below it", "rm -r here/out/sub; mv other/out/sub here/out", "out", 2},
		{"a directory above it", "rm -r here/out; mv other/out here", "out/sub/a", 1},
		{"the working directory", "rm -r here; mv other here", "out", 2},
		{"a link on the way", "ln -sfn ../other/out here/dir", "out/sub/a:dir/sub/a", 1},
		{"a link to the file", "ln -sfn ../other/out/sub/a here/file", "out/sub/a:file", 1},
		{"the target of a link", "rm -r here/out; mv other/out here", "out/sub/a:file", 1},
		{"no link", "true", "out/sub/a:file", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := taskWith(t, map[string]string{"out/sub/a": "new", "out/sub/b": "new"}, map[string]string{
				"here/out/sub/a": "old", "here/out/sub/b": "old", "here/dir": "-> out", "here/file": "-> out/sub/a",
				"other/out/sub/a": "mine", "other/out/sub/b": "mine",
			})
			top, err := os.Getwd()
			w := world{t: t, tmp: t.TempDir()}
			submitted := w.now()
			must(t, err, exec.Command("sh", "-ec", c.change).Run())
			t.Chdir("here")
			targets, err := planOf(t, c.rule).Targets(Element{}, onlyThere)
			must(t, err)
			said, backups := 0, 0
			s := &Session{Source: member{}.source, Notify: func(string) { said++ }}
			must(t, s.Fetch(t.Context(), Result{Task: task, Submitted: submitted}, targets[0]))
			for name, text := range read(t, top) {
				if strings.HasSuffix(name, ".~1~") && text == "mine" {
					backups++
				}
			}
			if backups != c.backups || said != c.backups {
				t.Errorf("%d backups and %d messages, want %d: %q", backups, said, c.backups, read(t, top))
			}
		})
	}
}
