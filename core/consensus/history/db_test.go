package history

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openQuiet(t *testing.T, dir string) *DB {
	return Open(dir, func(text string) { t.Errorf("unexpected warning: %s", text) })
}

func put(db *DB, key, value string) {
	var b Batch
	b.Put("b", []byte(key), []byte(value))
	db.Write(&b)
}

func TestDBAgreesWithAMap(t *testing.T) {
	for _, onDisk := range []bool{false, true} {
		r, dir, model := rand.New(rand.NewPCG(1, 2)), t.TempDir(), map[string]string{}
		db := Memory()
		if onDisk {
			db = openQuiet(t, dir)
		}
		for i := range 3000 {
			key := fmt.Sprintf("%03d", r.IntN(200))
			switch n := r.IntN(200); {
			case n < 90:
				model[key] = fmt.Sprint(i)
				put(db, key, model[key])
			case n < 150:
				var b Batch
				b.Delete("b", []byte(key))
				db.Write(&b)
				delete(model, key)
			case n < 152:
				must(t, db.Flush())
			case n == 152 && onDisk:
				must(t, db.Close())
				db = openQuiet(t, dir)
			default:
				compare(t, db, model, key)
			}
		}
		must(t, db.Close())
	}
}

// compare checks Get, Scan and ScanBack from a key against the model.
func compare(t *testing.T, db *DB, model map[string]string, from string) {
	t.Helper()
	if value, err := db.Get("b", []byte(from)); err != nil || string(value) != model[from] {
		t.Fatalf("Get(%s) = %q, %v; want %q", from, value, err, model[from])
	}
	var got []string
	note := func(key, value []byte) bool {
		if string(value) != model[string(key)] {
			t.Fatalf("%s is %q, want %q", key, value, model[string(key)])
		}
		got = append(got, string(key))
		return true
	}
	must(t, db.ScanBack("b", []byte(from), note))
	slices.Reverse(got)
	must(t, db.Scan("b", []byte(from+"\x00"), note))
	if want := slices.Sorted(maps.Keys(model)); !slices.Equal(got, want) {
		t.Fatalf("around %s: got %v, want %v", from, got, want)
	}
}

func TestNothingIsWrittenWithoutAWrite(t *testing.T) {
	dir := t.TempDir()
	db := openQuiet(t, dir)
	must(t, db.Claim([]byte("one")))
	compare(t, db, nil, "a")
	must(t, db.Close())
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Fatalf("the directory has %v, %v", files, err)
	}
}

func TestAFailedFlushLosesNothing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "later")
	db := openQuiet(t, dir)
	put(db, "a", "1")
	if db.Flush() == nil {
		t.Fatal("flushed without a directory")
	}
	compare(t, db, map[string]string{"a": "1"}, "a")
	must(t, os.Mkdir(dir, 0o700))
	must(t, db.Close())
	db = openQuiet(t, dir)
	compare(t, db, map[string]string{"a": "1"}, "a")
	must(t, db.Close())
}

func TestTheFileOfAnotherClusterIsSetAside(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		cluster string
		want    map[string]string
	}{{"one", nil}, {"one", map[string]string{"a": "one"}}, {"two", nil}} {
		db := openQuiet(t, dir)
		must(t, db.Claim([]byte(step.cluster)))
		compare(t, db, step.want, "a")
		put(db, "a", step.cluster)
		must(t, db.Close())
	}
}

func TestAFileThatWasDeletedOrReplacedIsReported(t *testing.T) {
	// start runs a node that writes once. It returns its warnings, and the file that it leaves.
	start := func(dir, cluster string) (warnings int, damaged bool, file []byte) {
		db := Open(dir, func(string) { warnings++ })
		must(t, db.Claim([]byte(cluster)))
		put(db, "a", "1")
		must(t, db.Close())
		file, err := os.ReadFile(filepath.Join(dir, FileName))
		must(t, err)
		return warnings, db.Damaged() != 0, file
	}
	_, _, foreign := start(t.TempDir(), "two")
	for _, how := range []string{"deleted", "emptied", "overwritten", "older", "foreign"} {
		dir := t.TempDir()
		path := filepath.Join(dir, FileName)
		_, _, older := start(dir, "one")
		if warnings, damaged, _ := start(dir, "one"); warnings > 0 || damaged {
			t.Fatalf("%d warnings of a sound file", warnings)
		}
		must(t, os.WriteFile(path, map[string][]byte{"overwritten": []byte("x"), "older": older, "foreign": foreign}[how], 0o600))
		if how == "deleted" {
			must(t, os.Remove(path))
		}
		for _, want := range []int{1, 0} {
			if warnings, damaged, _ := start(dir, "one"); warnings != want || !damaged {
				t.Errorf("%s: %d warnings, want %d; the loss is remembered: %v", how, warnings, want, damaged)
			}
		}
	}
}

func TestDamageIsReportedAndTheRestKept(t *testing.T) {
	const keys = 2000
	damages := map[string]struct {
		apply func([]byte) []byte
		least int
	}{
		"a bit": {func(b []byte) []byte { b[bytes.Index(b, []byte("value 1000 "))] ^= 1; return b }, keys - 1},
		"a page": {func(b []byte) []byte {
			at := bytes.Index(b, []byte("value 1000 ")) / os.Getpagesize() * os.Getpagesize()
			clear(b[at : at+os.Getpagesize()])
			return b
		}, keys / 2},
		"all":          {func(b []byte) []byte { return bytes.Repeat([]byte("x"), len(b)) }, 0},
		"cut in short": {func(b []byte) []byte { return b[:6*os.Getpagesize()] }, 0},
	}
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			db := openQuiet(t, dir)
			for i := range keys {
				put(db, fmt.Sprintf("%04d", i), fmt.Sprintf("value %04d %50s", i, ""))
			}
			must(t, db.Close())
			path := filepath.Join(dir, FileName)
			content, err := os.ReadFile(path)
			must(t, err)
			must(t, os.WriteFile(path, damage.apply(content), 0o600))

			warnings, left := 0, 0
			db = Open(dir, func(string) { warnings++ })
			must(t, db.Scan("b", nil, func(key, value []byte) bool {
				left++
				return bytes.HasPrefix(value, append([]byte("value "), key...))
			}))
			put(db, "new", "1")
			must(t, db.Close())
			if warnings != 1 || left < damage.least || left == keys {
				t.Errorf("%d warnings and %d keys left; want 1 and at least %d", warnings, left, damage.least)
			}
		})
	}
}

// A copy that broke off leaves a file of any length, and a node may have the file open meanwhile.
func TestATruncatedFileIsRepairedAndReported(t *testing.T) {
	const keys = 300
	source := t.TempDir()
	db := openQuiet(t, source)
	for i := range keys {
		put(db, fmt.Sprintf("%04d", i), fmt.Sprintf("value %04d %1000s", i, ""))
	}
	must(t, db.Flush())
	for range 4 { // as in a file that is in use, the root and the free list move to early pages
		put(db, "0000", "value 0000")
		must(t, db.Flush())
	}
	must(t, db.Close())
	path := filepath.Join(source, FileName)
	content, err := os.ReadFile(path)
	must(t, err)
	whole, err := os.Open(path)
	must(t, err)
	page := int64(os.Getpagesize())
	used := int64(readPages(whole).count) * page
	must(t, whole.Close())

	for _, length := range []int64{0, 1, page, 2*page - 1, 2 * page, 8 * page, 16 * page, used / 2, used - page, used - 1} {
		for _, open := range []bool{false, true} {
			dir, warnings := t.TempDir(), 0
			path := filepath.Join(dir, FileName)
			must(t, os.WriteFile(path, content, 0o600))
			db := Open(dir, func(string) { warnings++ })
			if open {
				must(t, db.Claim([]byte("one")))
			}
			must(t, os.Truncate(path, length))
			put(db, "new", "value new")
			must(t, db.Flush())
			if warnings != 1 || db.Damaged() == 0 {
				t.Errorf("length %d, open %t: %d warnings, want 1", length, open, warnings)
			}
			must(t, db.Close())

			db, left := openQuiet(t, dir), 0
			must(t, db.Scan("b", nil, func(key, value []byte) bool {
				left++
				return bytes.HasPrefix(value, append([]byte("value "), key...))
			}))
			must(t, db.Close())
			if left == 0 || length == used-1 && left < keys/2 {
				t.Errorf("length %d, open %t: %d keys are left", length, open, left)
			}
		}
	}
}

func TestAFileThatIsDeletedWhileOpenIsWrittenAgain(t *testing.T) {
	dir, warnings := t.TempDir(), 0
	db := Open(dir, func(string) { warnings++ })
	put(db, "a", "1")
	must(t, db.Flush())
	must(t, os.Remove(filepath.Join(dir, FileName)))
	put(db, "b", "2")
	must(t, db.Close())
	db = openQuiet(t, dir)
	must(t, db.Claim([]byte("one")))
	compare(t, db, map[string]string{"a": "1", "b": "2"}, "a")
	if warnings != 1 || db.Damaged() == 0 {
		t.Errorf("%d warnings, want 1; the loss is dated %d", warnings, db.Damaged())
	}
	must(t, db.Close())
}
