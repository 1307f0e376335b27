package bundle

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"hb/core"
	"hb/core/bundle/sparse"
	"hb/core/linux/platform"
)

// Item is a file or directory to pack. A symbolic link that Path names is followed; those
// below it are packed as links.
type Item struct {
	// Path is where it lies: below In, out of which no link leads, or, where that is nil,
	// anywhere on this machine. If it is empty, an empty directory arrives.
	Path string
	In   *os.Root
	// Name is where it arrives, with slashes; "." stands for what a directory has in it,
	// without the directory.
	Name string
	// Checkout leaves out what git does not keep, so that every checkout of the same gives
	// the same bytes: times, and all of modes but whether a file can be run.
	Checkout bool
	// Withheld are the permission bits to clear in the mode of each packed file.
	Withheld fs.FileMode
	// User, unless 0, is the ID of the user for whom root packs. A file that this user does not
	// own is refused unless everybody may read it: it may have been linked or moved there.
	User int
	// Filter, unless nil, selects what is packed of a directory. It sees paths below In, or
	// without In the names by which files arrive.
	Filter *Filter
	// Results, unless nil, says that In is the directory of a task.
	Results *Results
}

// Size is how many bytes Pack will write if nothing changes. No contents are read.
func Size(items []Item) (int64, error) {
	p := packer{}
	err := p.all(items)
	return p.size, err
}

// BufferSize is a good size for a buffer behind Pack, which writes three times for a small file.
const BufferSize = 64 << 10

// copyBuffer is the size of the buffer into which files are read.
const copyBuffer = 128 << 10

// Pack writes items as a bundle. A file that changes while it is read is a fault: what
// has been written by then is no whole bundle, and Unpack refuses it.
func Pack(w io.Writer, items []Item) error {
	p := packer{w: w, buffer: make([]byte, copyBuffer)}
	return p.all(items)
}

type packer struct {
	w       io.Writer // nil: only the size is wanted
	size    int64     // written so far
	buffer  []byte
	encoded bytes.Buffer     // the last header
	items   map[string]bool  // the names of all items
	linked  map[inode]string // the first name of each file that has several

	tally *Tally // nil unless the entries are counted

	// These fields serve a Layout.
	limited  bool       // the items were measured before
	limit    int64      // if limited, no entry may end behind this position
	entryEnd int64      // the position at which the last entry ends, once it is whole
	current  string     // the path of the file that is packed now
	records  bool       // files is filled in
	files    []fileSize // the entries so far
	// lists maps the name of each sparse file to the extents that the first pass has found in it.
	lists map[string][]sparse.Extent

	Item // that is packed now
}

type inode struct{ device, number uint64 }

func (p *packer) all(items []Item) error {
	if err := p.entries(items); err != nil {
		return err
	}
	return p.write(make([]byte, End))
}

// entries writes a bundle without its end.
func (p *packer) entries(items []Item) error {
	p.items, p.linked = map[string]bool{}, map[inode]string{}
	for _, item := range items {
		p.current = item.Path
		name := path.Clean(item.Name)
		if !filepath.IsLocal(item.Name) {
			return core.Faultf(core.CodeUsage, "%s cannot arrive as %q, which is not a name below the directory", item.Path, item.Name)
		}
		if p.items[name] {
			return twice(name)
		}
		p.items[name] = true
	}
	for _, item := range items {
		item.Name = path.Clean(item.Name)
		p.Item = item
		if err := p.item(item); err != nil {
			return err
		}
	}
	return nil
}

func twice(name string) error {
	return core.Faultf(core.CodeUsage, "two files would get the same name, %s", name)
}

func (p *packer) item(item Item) error {
	if item.Path == "" {
		return p.header(&tar.Header{Typeflag: tar.TypeDir, Name: item.Name + "/", Mode: 0o755, ModTime: time.Unix(0, 0)})
	}
	var in source = anywhere{}
	if item.In != nil {
		in = item.In
	}
	p.current = item.Path
	info, err := in.Stat(item.Path)
	if errors.Is(err, fs.ErrPermission) {
		return p.skipUnreadable(item.Path, err)
	}
	if errors.Is(err, fs.ErrNotExist) && p.limited {
		return vanished("read", item.Path, err)
	}
	if errors.Is(err, fs.ErrNotExist) {
		if target, err := in.Readlink(item.Path); err == nil {
			return core.Faultf(core.CodeIO, "cannot read %s: it is a link to %s, which does not exist", item.Path, target)
		}
	}
	if err != nil {
		return failed("read", item.Path, err)
	}
	if item.Name == "." && !info.IsDir() {
		return core.Faultf(core.CodeUsage, "%s is not a directory, so it needs a name", item.Path)
	}
	return p.add(in, item.Path, item.Path, item.Name, info)
}

// source is where files are read from: an *os.Root, or anywhere.
type source interface {
	Stat(name string) (fs.FileInfo, error)
	Readlink(name string) (string, error)
	OpenRoot(name string) (*os.Root, error)
	OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error)
}

// anywhere is the whole file system.
type anywhere struct{}

// Stat is os.Stat.
func (anywhere) Stat(name string) (fs.FileInfo, error) { return os.Stat(name) }

// Readlink is os.Readlink.
func (anywhere) Readlink(name string) (string, error) { return os.Readlink(name) }

// OpenRoot is os.OpenRoot.
func (anywhere) OpenRoot(name string) (*os.Root, error) { return os.OpenRoot(name) }

// OpenFile is os.OpenFile.
func (anywhere) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}

// refuse returns the fault of a file of which nothing has been written, or notes it in the bundle
// if the item allows that.
func (p *packer) refuse(err error) error {
	if !p.takesNotes() {
		return err
	}
	why := strings.ToValidUTF8(err.Error(), "\uFFFD")
	return p.header(&tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{commentKey: skippedComment + why}})
}

// add packs what is at a path below a directory. Shown is how the user knows it.
func (p *packer) add(in source, at, shown, name string, info fs.FileInfo) error {
	p.record(shown, info)
	h := &tar.Header{Name: name, Mode: int64(info.Mode().Perm() &^ p.Withheld), ModTime: info.ModTime()}
	if info.Mode()&fs.ModeSticky != 0 {
		h.Mode |= syscall.S_ISVTX
	}
	if p.Checkout {
		h.ModTime, h.Mode = time.Unix(0, 0), 0o644
		if info.Mode()&0o111 != 0 {
			h.Mode = 0o755
		}
	}
	p.Results.annotate(h, path.Clean(shown), info)
	switch info.Mode().Type() {
	case 0:
		return p.file(in, at, shown, h, info)
	case fs.ModeDir:
		return p.directory(in, at, shown, h)
	case fs.ModeSymlink:
		target, err := in.Readlink(at)
		if err != nil {
			return p.skipUnreadable(shown, err)
		}
		h.Typeflag, h.Linkname = tar.TypeSymlink, p.Results.relative(shown, target)
		if p.leavesItem(name, h.Linkname) {
			if err := p.placeLink(shown); err != nil {
				return err
			}
		}
		if LeadsOut(name, h.Linkname) {
			why := "lies outside of the files to be sent"
			if p.Results != nil {
				why = "may lead out of the fetched path"
			}
			return p.refuse(core.Faultf(core.CodeBadInput, "%s is a link to %s, which %s", shown, target, why).WithHint(excludeHint))
		}
		return p.header(h)
	}
	fault := core.Faultf(core.CodeBadInput, "%s is %s: only files, directories and links can be packed", shown, kind(info.Mode()))
	if name != p.Name {
		fault.Hint = excludeHint
	}
	return p.skip(shown, fault)
}

// record notes the file that is packed next.
func (p *packer) record(shown string, info fs.FileInfo) {
	p.current = shown
	if !p.records {
		return
	}
	file := fileSize{path: shown}
	if info.Mode().IsRegular() {
		file.size = info.Size()
	}
	p.files = append(p.files, file)
}

const excludeHint = "--exclude PATTERN leaves files out"

func kind(mode fs.FileMode) string {
	switch {
	case mode&fs.ModeDevice != 0:
		return "a device"
	case mode&fs.ModeNamedPipe != 0:
		return "a pipe"
	case mode&fs.ModeSocket != 0:
		return "a socket"
	}
	return "of an unknown kind"
}

func (p *packer) directory(in source, at, shown string, h *tar.Header) error {
	name := h.Name
	if name != "." {
		h.Typeflag, h.Name = tar.TypeDir, name+"/"
		if err := p.header(h); err != nil {
			return err
		}
	}
	dir, err := in.OpenRoot(at)
	if err != nil {
		return p.skipUnreadable(shown, err)
	}
	defer dir.Close()
	names, err := sortedNames(dir)
	if err != nil {
		return p.skipUnreadable(shown, err)
	}
	for _, base := range names {
		shown, name := filepath.Join(shown, base), path.Join(name, base)
		root, filtered := p.Name, name
		if p.In != nil {
			root, filtered = p.Path, shown
		}
		p.current = shown
		info, err := dir.Lstat(base)
		// What has vanished may have been an excluded directory, and is then no error.
		mayBeDir := err == nil && info.IsDir() || errors.Is(err, fs.ErrNotExist)
		switch takes, below := p.Filter.TakesEntry(root, filtered, mayBeDir); {
		case !takes && errors.Is(err, fs.ErrNotExist):
			continue
		case !takes && err == nil && !info.IsDir():
			if below && info.Mode().Type() == fs.ModeSymlink {
				if err := p.placeLink(shown); err != nil {
					return err
				}
			}
			continue
		case !takes && !below:
			continue
		case p.items[name]:
			return twice(name)
		}
		if err != nil {
			if err := p.skipUnreadable(shown, err); err != nil {
				return err
			}
			continue
		}
		if err := p.add(dir, base, shown, name, info); err != nil {
			return err
		}
	}
	return nil
}

// sortedNames lists a directory. Unlike ReadDir in an os.Root, it does not stat each entry.
func sortedNames(dir *os.Root) ([]string, error) {
	f, err := dir.Open(".")
	if err != nil {
		return nil, err
	}
	names, err := f.Readdirnames(-1)
	slices.Sort(names)
	return names, errors.Join(err, f.Close())
}

func (p *packer) file(in source, at, shown string, h *tar.Header, info fs.FileInfo) error {
	stat := platform.Stat(info)
	if p.User != 0 && int(stat.Uid) != p.User && info.Mode()&0o004 == 0 {
		return p.skip(shown, core.Faultf(core.CodeDenied, "%s is a private file of another user than the task's", shown))
	}
	id := inode{uint64(stat.Dev), stat.Ino}
	if first, again := p.linked[id]; again {
		h.Typeflag, h.Linkname = tar.TypeLink, first
		return p.header(h)
	}
	h.Typeflag, h.Size = tar.TypeReg, info.Size()
	// Size need not open a file that is readable and has no holes.
	if p.w == nil && stat.Nlink == 1 && info.Mode()&0o444 == 0o444 && stat.Blocks*512 >= max(1, h.Size) {
		p.size += h.Size + padding(h.Size)
		return p.header(h)
	}
	// It may have become a pipe, on which a plain open would wait.
	f, err := in.OpenFile(at, os.O_RDONLY|platform.LargeFile|syscall.O_NONBLOCK, 0)
	if err != nil {
		return p.skipUnreadable(shown, err)
	}
	defer f.Close()
	if stat.Blocks == 0 && platform.IsVirtual(f) {
		return p.skip(shown, core.Faultf(core.CodeBadInput, "%s is a file of the kernel, whose size is not known", shown).WithHint("send a copy of it, or use --stdin"))
	}
	if stat.Nlink > 1 {
		p.linked[id] = h.Name
	}
	if same(f, info) {
		scanned := sparse.Scan(f, info)
		if data := p.listFor(h.Name, scanned); data != nil {
			err = p.sparse(scanned, h, data)
		} else if err = p.header(h); err == nil {
			err = p.contents(scanned, []sparse.Extent{{Length: h.Size}})
		}
	}
	switch {
	case errors.Is(err, io.EOF) || err == nil && !same(f, info):
		return changeError{core.Faultf(core.CodeBadInput, "%s changed while hb read it", shown).WithHint("try again when no program writes to it")}
	case isRead(err):
		return failed("read", shown, err)
	}
	return err
}

// same reports whether an open file is what it was, with the same contents.
func same(f *os.File, was fs.FileInfo) bool {
	is, err := f.Stat()
	return err == nil && os.SameFile(is, was) && is.Size() == was.Size() && is.ModTime().Equal(was.ModTime())
}

// isRead tells a failure to read a file from one to write the bundle.
func isRead(err error) bool {
	var p *fs.PathError
	return errors.As(err, &p) && p.Op == "read"
}

// vanished is the fault of a file that was there a moment ago.
func vanished(doing, shown string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return changeError{core.Faultf(core.CodeBadInput, "%s disappeared while hb read it", shown).WithHint("try again when no program changes these files")}
	}
	return failed(doing, shown, err)
}

func (p *packer) header(h *tar.Header) error {
	p.tally.add(h, 0)
	b, err := p.encode(h)
	if err != nil {
		return err
	}
	return p.write(b)
}

// encode returns the bytes of a header and its PAX records. They are valid until the next call.
// It returns errResized if the entry would exceed the limit.
func (p *packer) encode(h *tar.Header) ([]byte, error) {
	h.Format = tar.FormatPAX
	b := &p.encoded
	b.Reset()
	if err := tar.NewWriter(b).WriteHeader(h); err != nil {
		return nil, err
	}
	header := append(b.Bytes(), make([]byte, padding(int64(b.Len())))...) // a global header comes unpadded
	end := p.size + int64(len(header)) + h.Size + padding(h.Size)
	if p.limited && end > p.limit {
		return nil, errResized
	}
	p.entryEnd = end
	return header, nil
}

// contents writes parts of a file, and fills the last block.
func (p *packer) contents(f *sparse.File, parts []sparse.Extent) error {
	var sum int64
	for _, part := range parts {
		sum += part.Length
		if p.w == nil {
			continue
		}
		n, err := io.CopyBuffer(p.tally.tee(p.w, part.Offset), io.NewSectionReader(f, part.Offset, part.Length), p.buffer)
		if err == nil && n < part.Length {
			err = io.EOF
		}
		if err != nil {
			return err
		}
	}
	p.size += sum
	return p.write(make([]byte, padding(sum)))
}

// padding is how many bytes are missing to a whole block.
func padding(n int64) int64 { return -n & (blockSize - 1) }

func (p *packer) write(b []byte) error {
	p.size += int64(len(b))
	if p.w == nil {
		return nil
	}
	_, err := p.w.Write(b)
	return err
}
