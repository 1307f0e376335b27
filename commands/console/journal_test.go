package console

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestLinesInTheJournalHaveTheirPriority(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stderr")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var s syscall.Stat_t
	if err := syscall.Fstat(int(file.Fd()), &s); err != nil {
		t.Fatal(err)
	}
	for _, stream := range []string{"", "1:2", fmt.Sprintf("%d:%d", s.Dev, s.Ino)} {
		w := ForJournal(file, stream)
		for _, line := range []string{"member of cluster lab\n", "warning: a disk is slow\n", "hb: no configuration\n"} {
			if n, err := io.WriteString(w, line); err != nil || n != len(line) {
				t.Errorf("wrote %d of %d bytes: %v", n, len(line), err)
			}
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	plain := "member of cluster lab\nwarning: a disk is slow\nhb: no configuration\n"
	want := plain + plain + "member of cluster lab\n<4>warning: a disk is slow\n<3>hb: no configuration\n"
	if !bytes.Equal(got, []byte(want)) {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}
