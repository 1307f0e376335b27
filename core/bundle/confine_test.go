package bundle

import (
	"archive/tar"
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hb/core"
)

// FuzzUnpackStaysInside checks that nothing outside the directory is written, and that nothing
// outside can be read through what was unpacked, even after an error. Random bytes are hardly
// ever an archive, so the input describes one: a line for each entry, as "KIND NAME TARGET".
func FuzzUnpackStaysInside(f *testing.F) {
	f.Add("s z/z/l ../../victim\nh a z/z/l")
	f.Add("s z/l ../victim\ns d z\nh a d/l")
	f.Add("s a/b/c ../..\ns l a/b/c/../victim")
	f.Add("s d/up ..\nh up d/up\nf up/new")
	f.Add("s l ../victim\nh h ../victim\nf ../new\nd ..")
	f.Add("d d\nf d/f\ns l d/f\nh h l\nh g d/f\ns d/l ../g")
	f.Fuzz(func(t *testing.T, entries string) {
		outer, err := filepath.EvalSymlinks(t.TempDir())
		do(t, err, os.Mkdir(outer+"/in", 0o755), os.WriteFile(outer+"/victim", []byte("safe"), 0o600))
		_ = Unpack(bytes.NewReader(describedArchive(entries)), open(t, outer+"/in"), nil) // most are refused
		untouched(t, outer)
		victim, err := os.Stat(outer + "/victim")
		if do(t, err); victim.Mode() != 0o600 || victim.Sys().(*syscall.Stat_t).Nlink != 1 {
			t.Errorf("the file outside has the mode %v, or a second name", victim.Mode())
		}
		do(t, fs.WalkDir(os.DirFS(outer), "in", func(name string, _ fs.DirEntry, _ error) error {
			target, err := filepath.EvalSymlinks(filepath.Join(outer, name))
			if err == nil && !strings.HasPrefix(target+"/", outer+"/in/") {
				t.Errorf("%s leads to %s", name, target)
			}
			return nil
		}))
	})
}

// describedArchive returns the archive that a fuzz input describes, up to the first entry that
// tar cannot hold.
func describedArchive(entries string) []byte {
	kinds := map[string]byte{"f": tar.TypeReg, "d": tar.TypeDir, "s": tar.TypeSymlink, "h": tar.TypeLink}
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for line := range strings.Lines(entries) {
		words := append(strings.Fields(line), "", "", "")
		if w.WriteHeader(&tar.Header{Typeflag: kinds[words[0]], Name: words[1], Linkname: words[2], Mode: 0o755}) != nil {
			break
		}
	}
	_ = w.Close() // an archive without its end is an input, too
	return b.Bytes()
}

func TestRootPacksNoPrivateFileOfAnotherUser(t *testing.T) {
	dir := t.TempDir()
	do(t, os.WriteFile(dir+"/public", nil, 0o600), os.Chmod(dir+"/public", 0o644), os.WriteFile(dir+"/private", nil, 0o600))
	pack(t, Item{Path: dir, Name: ".", User: os.Geteuid()})
	other := os.Geteuid() + 1
	pack(t, Item{Path: dir + "/public", Name: "public", User: other})
	fault(t, Pack(&bytes.Buffer{}, []Item{{Path: dir, Name: ".", User: other}}), core.CodeDenied, "private")
}
