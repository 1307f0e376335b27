package bundle

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/bundle/sparse"
	"hb/core/wire/alloctest"
)

// do fails the test at an error.
func do(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// open gives a directory as Unpack wants it.
func open(t testing.TB, dir string) *os.Root {
	t.Helper()
	root, err := os.OpenRoot(dir)
	do(t, err)
	t.Cleanup(func() { root.Close() })
	return root
}

func pack(t testing.TB, items ...Item) []byte {
	t.Helper()
	var b bytes.Buffer
	do(t, Pack(&b, items))
	size, err := Size(items)
	if do(t, err); size != int64(b.Len()) {
		t.Errorf("%d bytes are announced, and %d come", size, b.Len())
	}
	return b.Bytes()
}

// sent packs what a directory holds, and unpacks it in another.
func sent(t *testing.T, from string) (to string) {
	t.Helper()
	to = t.TempDir()
	t.Cleanup(func() { _ = os.Chmod(filepath.Join(to, "closed"), 0o755) })
	do(t, Unpack(bytes.NewReader(pack(t, Item{Path: from, Name: "."})), open(t, to), nil))
	return to
}

// listing tells all of a tree that must arrive, a line for each file.
func listing(t testing.TB, dir string) string {
	t.Helper()
	var b strings.Builder
	do(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == dir {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		short, _ := filepath.Rel(dir, name)
		fmt.Fprintf(&b, "%q %v %v", short, info.Mode(), info.ModTime().UnixNano())
		switch info.Mode().Type() {
		case 0:
			text, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			fmt.Fprintf(&b, " %d %q", info.Sys().(*syscall.Stat_t).Nlink, text)
		case fs.ModeSymlink:
			target, err := os.Readlink(name)
			if err != nil {
				return err
			}
			fmt.Fprintf(&b, " %q", target)
		}
		b.WriteByte('\n')
		return nil
	}))
	return b.String()
}

// example is a tree with all that people have, but large files.
func example(t testing.TB) string {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	long := strings.Repeat("long", 60)
	for _, name := range []string{"empty", "sub/deeper", "no\xfctf-8", "closed", long + "/" + long} {
		do(t, os.MkdirAll(in(name), 0o755))
	}
	for name, mode := range map[string]fs.FileMode{
		"plain": 0o644, "program": 0o755, "secret": 0o600, "read-only": 0o444, "sub/deeper/f": 0o640, "closed/f": 0o400,
		"M\xfcller\n": 0o644, "no\xfctf-8/\xff": 0o644, " HB_.sparse.name=x": 0o644, "-rf *": 0o644, long + "/" + long + "/f": 0o644,
	} {
		do(t, os.WriteFile(in(name), []byte(name), 0o600), os.Chmod(in(name), mode))
	}
	do(t, os.WriteFile(in("nothing"), nil, 0o644),
		os.Symlink("sub/deeper/f", in("link")), os.Symlink("../../plain", in("sub/deeper/up")), os.Symlink("nowhere", in("dangling")),
		os.Symlink("M\xfcller\n", in("sub/\xfc")), os.Symlink(".", in("self")),
		os.Link(in("plain"), in("sub/same")),
		os.Chtimes(in("plain"), time.Time{}, time.Unix(1e9, 123456789)), os.Chtimes(in("secret"), time.Time{}, time.Unix(-5, 0)),
		os.Chtimes(in("empty"), time.Time{}, time.Unix(1e9, 5)),
		os.Chmod(in("closed"), 0o555), os.Chmod(in("empty"), 0o777|fs.ModeSticky))
	t.Cleanup(func() { _ = os.Chmod(in("closed"), 0o755) })
	return dir
}

func TestATreeArrivesAsItWas(t *testing.T) {
	from := example(t)
	to := sent(t, from)
	if was, is := listing(t, from), listing(t, to); was != is {
		t.Errorf("this was sent:\n%s\nand this arrived:\n%s", was, is)
	}
	if again := sent(t, to); !bytes.Equal(pack(t, Item{Path: from, Name: "."}), pack(t, Item{Path: again, Name: "."})) {
		t.Error("the same tree gives other bytes when it lies elsewhere")
	}
}

func TestTheBitsOfSetuidAreNotCarried(t *testing.T) {
	from := t.TempDir()
	do(t, os.WriteFile(from+"/su", nil, 0o755), os.Chmod(from+"/su", 0o755|fs.ModeSetuid|fs.ModeSetgid))
	info, err := os.Stat(sent(t, from) + "/su")
	if do(t, err); info.Mode() != 0o755 {
		t.Errorf("it arrives as %v", info.Mode())
	}
}

func TestFilesBelongToTheOwnerAskedFor(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("SKIPPED: only root gives files away, so that they belong to their owner is NOT tested in this run")
	}
	from, to := example(t), t.TempDir()
	do(t, Unpack(bytes.NewReader(pack(t, Item{Path: from, Name: "a/b"})), open(t, to), &Owner{UID: 1234, GID: 4321}))
	do(t, filepath.WalkDir(to, func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == to {
			return err
		}
		info, err := e.Info()
		if stat := info.Sys().(*syscall.Stat_t); stat.Uid != 1234 || stat.Gid != 4321 {
			t.Errorf("%s belongs to %d:%d", name, stat.Uid, stat.Gid)
		}
		return err
	}))
}

// holed makes a file with data at some places, a page at each.
func holed(t testing.TB, name string, size int64, at ...int64) {
	t.Helper()
	f, err := os.Create(name)
	do(t, err)
	for _, offset := range at {
		_, err := f.WriteAt(bytes.Repeat([]byte{byte(offset>>12) | 1}, 4096), offset)
		do(t, err)
	}
	do(t, f.Truncate(size), f.Close())
}

func TestHolesStayHoles(t *testing.T) {
	from := t.TempDir()
	holed(t, from+"/ends-in-a-hole", 1<<40, 0, 1<<30)
	holed(t, from+"/ends-in-data", 1<<30+4096, 1<<20, 1<<30)
	holed(t, from+"/only-a-hole", 1<<40)
	holed(t, from+"/odd", 1<<20+77, 1<<19)
	if probe, err := os.Open(from + "/only-a-hole"); err != nil {
		t.Fatal(err)
	} else if _, err := probe.Seek(0, unix.SEEK_DATA); !errors.Is(err, unix.ENXIO) {
		t.Skip("SKIPPED: this file system does not tell holes, so sparse files are NOT tested in this run")
	}
	if size := len(pack(t, Item{Path: from, Name: "."})); size > 64<<10 {
		t.Errorf("%d bytes travel for 20 KiB of data", size)
	}
	to := sent(t, from)
	for _, name := range []string{"ends-in-a-hole", "ends-in-data", "only-a-hole", "odd"} {
		was, is := partsOf(t, from+"/"+name), partsOf(t, to+"/"+name)
		if was != is {
			t.Errorf("%s has data at %s, and had at %s", name, is, was)
		}
	}
}

// partsOf tells where a file has data, and which.
func partsOf(t *testing.T, name string) string {
	t.Helper()
	f, err := os.Open(name)
	do(t, err)
	defer f.Close()
	info, err := f.Stat()
	do(t, err)
	text := fmt.Sprint(info.Size(), info.ModTime().UnixNano())
	for _, e := range sparse.Scan(f, info).Data {
		b := make([]byte, e.Length)
		_, err := f.ReadAt(b, e.Offset)
		if err != nil && err != io.EOF {
			t.Fatal(err)
		}
		text += fmt.Sprintf(" %v %x", e, bytes.Trim(b, "\x00")[:min(1, len(bytes.Trim(b, "\x00")))])
	}
	return text
}

func TestAFileOfManyPartsArrivesWhole(t *testing.T) {
	from := t.TempDir()
	places := make([]int64, maxExtents+50)
	for i := range places {
		places[i] = int64(i) << 13
	}
	holed(t, from+"/f", int64(len(places)+9)<<13, places...)
	was, err := os.ReadFile(from + "/f")
	do(t, err)
	is, err := os.ReadFile(sent(t, from) + "/f")
	if do(t, err); !bytes.Equal(was, is) {
		t.Error("it has other contents")
	}
}

func TestGNUTarReadsABundle(t *testing.T) {
	program, err := exec.LookPath("tar")
	if text, _ := exec.Command("tar", "--version").Output(); err != nil || !bytes.Contains(text, []byte("GNU tar")) {
		t.Skip("SKIPPED: GNU tar is not installed, so that it reads bundles is NOT tested in this run")
	}
	from, to := example(t), t.TempDir()
	holed(t, from+"/sparse", 1<<20, 0, 1<<19)
	tar := exec.Command(program, "-xpf", "-", "-C", to)
	tar.Stdin = bytes.NewReader(pack(t, Item{Path: from, Name: "."}))
	if text, err := tar.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	t.Cleanup(func() { _ = os.Chmod(filepath.Join(to, "closed"), 0o755) })
	if was, is := listing(t, from), listing(t, to); was != is {
		t.Errorf("this was packed:\n%s\nand this is there:\n%s", was, is)
	}
}

func TestANamedLinkIsFollowed(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	do(t, os.Mkdir(from+"/release-5", 0o755), os.WriteFile(from+"/release-5/f", []byte("5"), 0o644), os.Symlink("release-5", from+"/current"))
	in := open(t, from)
	do(t, Unpack(bytes.NewReader(pack(t, Item{Path: from + "/current", Name: "a"}, Item{In: in, Path: "current/f", Name: "b/c"})), open(t, to), nil))
	for _, name := range []string{"a/f", "b/c"} {
		if text, err := os.ReadFile(filepath.Join(to, name)); err != nil || string(text) != "5" {
			t.Errorf("%s: %q, %v", name, text, err)
		}
	}
}

// fault checks the code of an error, and that it has some words.
func fault(t *testing.T, err error, code core.Code, words ...string) {
	t.Helper()
	var f *core.Fault
	if !errors.As(err, &f) || f.Code != code {
		t.Errorf("%v, and not a fault of code %d", err, code)
		return
	}
	for _, word := range words {
		if !strings.Contains(f.Message, word) {
			t.Errorf("%q does not say %q", f.Message, word)
		}
	}
}

func TestWhatCannotBePackedIsNamed(t *testing.T) {
	dir := t.TempDir()
	in := func(name string) string {
		path := filepath.Join(dir, name)
		do(t, os.MkdirAll(filepath.Dir(path), 0o755))
		return path
	}
	do(t, syscall.Mkfifo(in("fifo/p"), 0o600), os.WriteFile(in("file/f"), nil, 0o600),
		os.Symlink("/etc/passwd", in("absolute/l")), os.Symlink("../file/f", in("up/l")), os.Symlink("a/../../file", in("hidden/l")))
	for _, c := range []struct {
		item  Item
		code  core.Code
		words []string
	}{
		{Item{Path: dir + "/gone", Name: "x"}, core.CodeIO, []string{dir + "/gone", "no such file"}},
		{Item{Path: dir + "/fifo", Name: "x"}, core.CodeBadInput, []string{dir + "/fifo/p is a pipe"}},
		{Item{Path: "/dev/null", Name: "x"}, core.CodeBadInput, []string{"/dev/null is a device"}},
		{Item{Path: dir + "/absolute", Name: "x"}, core.CodeBadInput, []string{"absolute/l", "/etc/passwd"}},
		{Item{Path: dir + "/up", Name: "."}, core.CodeBadInput, []string{"up/l", "../file/f"}},
		{Item{Path: dir + "/hidden", Name: "x"}, core.CodeBadInput, []string{"hidden/l"}},
		{Item{Path: dir + "/file", Name: "../x"}, core.CodeUsage, []string{`"../x"`}},
		{Item{Path: dir + "/file", Name: "/x"}, core.CodeUsage, []string{`"/x"`}},
		{Item{Path: dir + "/file/f", Name: "."}, core.CodeUsage, []string{"needs a name"}},
		{Item{In: open(t, dir+"/up"), Path: "l", Name: "x"}, core.CodeIO, []string{"escapes"}},
		{Item{In: open(t, dir+"/absolute"), Path: "l", Name: "x"}, core.CodeIO, []string{"escapes"}},
	} {
		fault(t, Pack(io.Discard, []Item{c.item}), c.code, c.words...)
		_, err := Size([]Item{c.item})
		fault(t, err, c.code, c.words...)
	}
	f := Item{Path: dir + "/file/f", Name: "f"}
	fault(t, Pack(io.Discard, []Item{f, f}), core.CodeUsage, "two files would get the same name, f")
	fault(t, Pack(io.Discard, []Item{{Path: dir + "/file", Name: "."}, f}), core.CodeUsage, "two files would get the same name, f")
}

// meddler changes something as soon as the first bytes are written.
type meddler struct{ change func() }

func (m *meddler) Write(b []byte) (int, error) {
	if m.change != nil {
		m.change()
		m.change = nil
	}
	return len(b), nil
}

func TestAFileThatChangesWhileItIsPackedIsAFault(t *testing.T) {
	for what, change := range map[string]func(name string) error{
		"grows":      func(name string) error { return os.Truncate(name, 3<<20) },
		"shrinks":    func(name string) error { return os.Truncate(name, 5) },
		"is written": func(name string) error { return os.WriteFile(name, make([]byte, 1<<20), 0o600) },
	} {
		t.Run(what, func(t *testing.T) {
			name := t.TempDir() + "/f"
			do(t, os.WriteFile(name, make([]byte, 1<<20), 0o600), os.Chtimes(name, time.Time{}, time.Unix(1e9, 0)))
			err := Pack(&meddler{func() { do(t, change(name)) }}, []Item{{Path: name, Name: "f"}})
			fault(t, err, core.CodeBadInput, name, "changed")
		})
	}
	dir := t.TempDir()
	do(t, os.WriteFile(dir+"/f", nil, 0o600))
	fault(t, Pack(&meddler{func() { do(t, os.RemoveAll(dir)) }}, []Item{{Path: dir, Name: "d"}}), core.CodeBadInput, dir, "disappeared")
}

func TestAnErrorOfTheStreamIsGivenBack(t *testing.T) {
	broken := errors.New("broken")
	from := example(t)
	r, w := io.Pipe()
	r.CloseWithError(broken)
	if err := Pack(w, []Item{{Path: from, Name: "."}}); err != broken {
		t.Errorf("Pack: %v", err)
	}
	whole := pack(t, Item{Path: from, Name: "x"})
	for _, size := range []int{0, 100, 5000, len(whole)} {
		if err := Unpack(io.MultiReader(bytes.NewReader(whole[:size]), failing{broken}), open(t, t.TempDir()), nil); err != broken {
			t.Errorf("Unpack, after %d bytes: %v", size, err)
		}
	}
}

type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }

func TestAnArchiveWithoutItsEndIsRefused(t *testing.T) {
	from := t.TempDir()
	do(t, os.WriteFile(from+"/a", make([]byte, 700), 0o600), os.WriteFile(from+"/b", make([]byte, 700), 0o600))
	whole := pack(t, Item{Path: from, Name: "x"})
	for size := 0; size < len(whole); size += 256 {
		fault(t, Unpack(bytes.NewReader(whole[:size]), open(t, t.TempDir()), nil), core.CodeBadInput, "ends too early")
	}
}

// archive makes a tar archive of headers; a file's contents are zeros.
func archive(t testing.TB, headers ...*tar.Header) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range headers {
		do(t, w.WriteHeader(h))
		_, err := w.Write(make([]byte, h.Size))
		do(t, err)
	}
	do(t, w.Close())
	return b.Bytes()
}

func TestNothingIsUnpackedOutside(t *testing.T) {
	link := func(name, target string) *tar.Header {
		return &tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: target}
	}
	file := func(name string) *tar.Header {
		return &tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o644, Size: 3}
	}
	for what, c := range map[string]struct {
		headers []*tar.Header
		word    string
	}{
		"a name above":               {[]*tar.Header{file("../f")}, "outside"},
		"an absolute name":           {[]*tar.Header{file("/f")}, "outside"},
		"a name that climbs":         {[]*tar.Header{file("a/../../f")}, "outside"},
		"a link above":               {[]*tar.Header{link("l", "../victim")}, "lies outside"},
		"a link to everything":       {[]*tar.Header{link("l", "/")}, "lies outside"},
		"a link by another link":     {[]*tar.Header{link("a/b/c", "../.."), link("l", "a/b/c/../victim")}, "lies outside"},
		"a hard link above":          {[]*tar.Header{{Typeflag: tar.TypeLink, Name: "l", Linkname: "../victim"}}, "lies outside"},
		"a hard link by a full path": {[]*tar.Header{{Typeflag: tar.TypeLink, Name: "l", Linkname: "/etc/passwd"}}, "lies outside"},
		"a file through a link":      {[]*tar.Header{link("l", "."), file("l/f")}, "the same name"},
		"a file in a file's place":   {[]*tar.Header{file("f"), file("f")}, "the same name"},
		"a device":                   {[]*tar.Header{{Typeflag: tar.TypeChar, Name: "null", Devmajor: 1, Devminor: 3}}, "is a device"},
		"a pipe":                     {[]*tar.Header{{Typeflag: tar.TypeFifo, Name: "p"}}, "is a pipe"},
		"the directory as a file":    {[]*tar.Header{file("a/..")}, "without a name"},
	} {
		t.Run(what, func(t *testing.T) {
			outer := t.TempDir()
			do(t, os.Mkdir(outer+"/in", 0o755), os.WriteFile(outer+"/victim", []byte("safe"), 0o600))
			err := Unpack(bytes.NewReader(archive(t, c.headers...)), open(t, outer+"/in"), nil)
			var f *core.Fault
			if !errors.As(err, &f) || !strings.Contains(f.Message, c.word) {
				t.Errorf("%v", err)
			}
			untouched(t, outer)
		})
	}
}

// untouched checks that beside the directory "in" there is one file, as it was.
func untouched(t testing.TB, outer string) {
	t.Helper()
	there, err := os.ReadDir(outer)
	do(t, err)
	text, err := os.ReadFile(outer + "/victim")
	if do(t, err); len(there) != 2 || string(text) != "safe" {
		t.Errorf("outside there is %v, and %q", there, text)
	}
}

func TestAListOfHolesThatLiesIsRefused(t *testing.T) {
	for what, c := range map[string]struct{ version, size, contents string }{
		"more data than there is": {"01", "9000", "1\n0\n9000\n"},
		"less data than there is": {"01", "9000", "1\n0\n3\n"},
		"data behind the end":     {"01", "10", "1\n8\n5\n"},
		"data before its like":    {"01", "10", "2\n4\n2\n0\n2\n"},
		"no number":               {"01", "10", "x\n"},
		"no list":                 {"01", "10", ""},
		"too many parts":          {"01", "10", "99999999999999\n"},
		"a size below zero":       {"01", "-10", "0\n"},
		"another format":          {"1", "10", "0\n"},
	} {
		t.Run(what, func(t *testing.T) {
			contents := append([]byte(c.contents), make([]byte, 512+7-len(c.contents))...)
			h := &tar.Header{Typeflag: tar.TypeReg, Name: "f", Size: int64(len(contents)),
				PAXRecords: map[string]string{"HB_.sparse.major": c.version, "HB_.sparse.minor": "0", "HB_.sparse.realsize": c.size}}
			b, err := new(packer).encode(h)
			do(t, err)
			b = append(bytes.ReplaceAll(b, []byte("HB_."), []byte("GNU.")), contents...)
			b = append(b, make([]byte, padding(int64(len(contents)))+2*blockSize)...)
			fault(t, Unpack(bytes.NewReader(b), open(t, t.TempDir()), nil), core.CodeBadInput, "f")
		})
	}
}

func TestTheContentsOfOneFileAreItsBytes(t *testing.T) {
	from := t.TempDir()
	do(t, os.WriteFile(from+"/plain", []byte("text"), 0o600), os.Mkdir(from+"/empty", 0o700))
	holed(t, from+"/sparse", 1<<20+5, 8192, 1<<19)
	for _, name := range []string{"plain", "sparse"} {
		want, err := os.ReadFile(from + "/" + name)
		do(t, err)
		var got bytes.Buffer
		do(t, Contents(&got, bytes.NewReader(pack(t, Item{Path: from + "/" + name, Name: name}))))
		if !bytes.Equal(got.Bytes(), want) {
			t.Errorf("%s has other contents", name)
		}
	}
	fault(t, Contents(io.Discard, bytes.NewReader(pack(t, Item{Path: from, Name: "d"}))), core.CodeBadInput, "d is not a file")
	fault(t, Contents(io.Discard, bytes.NewReader(pack(t))), core.CodeBadInput, "empty")
	whole := pack(t, Item{Path: from + "/plain", Name: "f"})
	fault(t, Contents(io.Discard, bytes.NewReader(whole[:len(whole)-1024])), core.CodeBadInput, "ends too early")
}

func TestNoFileIsReadIntoMemory(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	do(t, os.WriteFile(from+"/f", make([]byte, 16<<20), 0o600))
	n := 0
	alloctest.Within(t, 256<<10, func() {
		n++
		do(t, os.Mkdir(fmt.Sprint(to, "/", n), 0o700))
		into := open(t, fmt.Sprint(to, "/", n))
		r, w := io.Pipe()
		go func() { w.CloseWithError(Pack(w, []Item{{Path: from, Name: "x"}})) }()
		do(t, Unpack(r, into, nil))
	})
}
