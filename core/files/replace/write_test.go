package replace

import (
	"io"
	"os"
	"testing"
)

func TestWriteLeavesTheOldFileOrAPrivateNewOneAndNothingElse(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"file", ".file.hb-0"} { // the second is of a writer that was killed
		if err := os.WriteFile(name, []byte("old"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for i, failure := range []error{io.ErrUnexpectedEOF, nil} {
		err := Write("file", func(w io.Writer) error {
			_, _ = io.WriteString(w, "new")
			return failure
		})
		text, _ := os.ReadFile("file")
		if all, _ := os.ReadDir("."); err != failure || string(text) != []string{"old", "new"}[i] || len(all) != 1 {
			t.Errorf("got %v and %q in %v", err, text, all)
		}
	}
	if info, err := os.Stat("file"); err != nil || info.Mode() != 0o600 {
		t.Errorf("got %v, %v", info, err)
	}
}
