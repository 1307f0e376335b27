package history

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// fill writes keys with values of about size bytes, and returns them.
func fill(t *testing.T, db *DB, keys, size int) map[string]string {
	model := map[string]string{}
	for i := range keys {
		key := fmt.Sprintf("%04d", i)
		model[key] = fmt.Sprintf("value %s %*s", key, size, "")
		put(db, key, model[key])
	}
	must(t, db.Flush())
	return model
}

func contents(t *testing.T, db *DB) map[string]string {
	all := map[string]string{}
	must(t, db.Scan("b", nil, func(key, value []byte) bool {
		all[string(key)] = string(value)
		return true
	}))
	return all
}

// overwrite changes a file in place, at a time that differs from that of its last write.
func overwrite(t testing.TB, path string, content []byte) {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		_, err = f.Write(content)
	}
	if err != nil || f.Close() != nil || os.Chtimes(path, time.Time{}, time.Unix(rand.Int64N(1e9), 0)) != nil {
		t.Fatal("cannot overwrite", path, err)
	}
}

func TestNoFlippedBitChangesWhatIsReadUnnoticed(t *testing.T) {
	dir := t.TempDir()
	db, path := openQuiet(t, dir), filepath.Join(dir, FileName)
	fill(t, db, 60, 200)
	put(db, "0030", strings.Repeat("long", 3000))
	var small Batch
	small.Put("inline", []byte("key"), []byte("value"))
	db.Write(&small)
	model := contents(t, db)
	must(t, db.Close())
	content, err := os.ReadFile(path)
	must(t, err)
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	defer func() { must(t, f.Close()) }()
	whole := surveyOf(f, wholeFile)
	must(t, whole.damage)
	unnoticed, noticed := 0, 0
	for at := range int(whole.count) * int(whole.size) {
		if at%int(whole.size) > 320 && at%61 != 0 { // headers and elements, and a sample of the rest
			continue
		}
		for bit := range 8 {
			if testing.Short() && (at+bit)%4 != 0 {
				continue
			}
			_, err := f.WriteAt([]byte{content[at] ^ 1<<bit}, int64(at))
			must(t, err)
			if s := surveyOf(f, wholeFile); s.damage != nil || s.tx != whole.tx { // the mark finds the latter
				noticed++
				continue
			}
			unnoticed++
			if content[at] != 0 || at%int(whole.size) < pageHeader {
				db := OpenReadOnly(dir)
				for key, want := range model {
					if got, err := db.Get("b", []byte(key)); err != nil || string(got) != want {
						t.Fatalf("bit %d of byte %d: %s is %.20q, %v", bit, at, key, got, err)
					}
				}
				must(t, db.Close())
			}
		}
		_, err := f.WriteAt(content[at:at+1], int64(at))
		must(t, err)
	}
	if noticed == 0 || unnoticed == 0 {
		t.Errorf("%d flips were noticed and %d were not", noticed, unnoticed)
	}
}

func TestAFileThatChangesUnderANodeIsRepairedAndReported(t *testing.T) {
	for name, harm := range map[string]func(now, older []byte) []byte{
		"zeroed":      func(now, _ []byte) []byte { return make([]byte, len(now)) },
		"no headers":  func(_, _ []byte) []byte { return make([]byte, 2*os.Getpagesize()) },
		"older":       func(_, older []byte) []byte { return older },
		"a key fewer": func(now, _ []byte) []byte { return withoutLastKey(now, "value 0100 ") },
	} {
		for _, seen := range []bool{true, false} { // not if the disk itself is at fault
			dir, warnings := t.TempDir(), 0
			db, path := Open(dir, func(string) { warnings++ }), filepath.Join(dir, FileName)
			fill(t, db, 100, 200)
			older, err := os.ReadFile(path)
			must(t, err)
			fill(t, db, 200, 200)
			now, err := os.ReadFile(path)
			must(t, err)
			info, err := os.Stat(path)
			must(t, err)
			overwrite(t, path, harm(now, older))
			if !seen {
				must(t, os.Chtimes(path, time.Time{}, info.ModTime()))
			}
			var readers sync.WaitGroup
			for range 4 {
				readers.Go(func() { contents(t, db) })
			}
			readers.Wait()
			if !seen {
				must(t, db.Verify())
			}
			if warnings != 1 || db.Repairs().LostEntries == 0 {
				t.Errorf("%s, seen %t: %d warnings, repairs %v", name, seen, warnings, db.Repairs())
			}
			want := fill(t, db, 200, 10)
			must(t, db.Close())
			db = openQuiet(t, dir)
			compare(t, db, want, "0100")
			must(t, db.Close())
		}
	}
}

// withoutLastKey lowers the count of elements in the page that has a text.
func withoutLastKey(file []byte, text string) []byte {
	page := file[bytes.Index(file, []byte(text))/os.Getpagesize()*os.Getpagesize():]
	native.PutUint16(page[10:], native.Uint16(page[10:])-1)
	return file
}

func TestAFileThatAnOlderReleaseHasWrittenIsSound(t *testing.T) {
	dir := t.TempDir()
	db := openQuiet(t, dir)
	model := fill(t, db, 50, 10)
	must(t, db.Close())
	old, err := openBolt(filepath.Join(dir, FileName), false)
	must(t, err)
	must(t, old.Update(func(tx *bolt.Tx) error { return tx.Bucket([]byte("b")).Delete([]byte("0007")) }))
	must(t, old.Close())
	delete(model, "0007")
	for range 2 {
		db = openQuiet(t, dir)
		compare(t, db, model, "0007")
		put(db, "0001", model["0001"])
		must(t, db.Close())
	}
}

func TestUnusedSpaceIsGivenBack(t *testing.T) {
	for _, room := range []int64{1 << 30, 0} {
		dir := t.TempDir()
		db, path := openQuiet(t, dir), filepath.Join(dir, FileName)
		must(t, db.Claim([]byte("one")))
		model := fill(t, db, 1000, 10_000)
		older, err := os.ReadFile(path)
		must(t, err)
		var b Batch
		maps.DeleteFunc(model, func(key, _ string) bool {
			if key < "0950" {
				b.Delete("b", []byte(key))
			}
			return key < "0950"
		})
		db.Write(&b)
		must(t, db.Flush())
		must(t, db.Compact(room))
		var st unix.Stat_t
		if err := unix.Stat(path, &st); err != nil || st.Blocks*512 > 3<<20 {
			t.Errorf("with room for %d bytes, the file takes %d, %v", room, st.Blocks*512, err)
		}
		compare(t, db, model, "0960")
		must(t, db.Close())
		db = openQuiet(t, dir)
		must(t, db.Claim([]byte("one")))
		compare(t, db, model, "0960")
		must(t, db.Close())

		must(t, os.WriteFile(path, older, 0o600))
		db = Open(dir, func(string) {})
		must(t, db.Claim([]byte("one")))
		if db.Damaged() == 0 {
			t.Error("a copy from before the compaction is taken for the file")
		}
		must(t, db.Close())
	}
}

func TestANodeThatHasNotJoinedLeavesItsFileAlone(t *testing.T) {
	dir := t.TempDir()
	db := openQuiet(t, dir)
	must(t, db.Claim([]byte("one")))
	model := fill(t, db, 3, 1)
	must(t, db.Close())
	db = openQuiet(t, dir)
	must(t, db.Claim(nil))
	put(db, "0001", model["0001"])
	must(t, db.Flush())
	must(t, db.Claim([]byte("one")))
	compare(t, db, model, "0001")
	must(t, db.Close())
}
