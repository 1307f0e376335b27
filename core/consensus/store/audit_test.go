package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hb/core/wire"
)

// audited returns a member's store on the real file system, with the entries 2 to 30 in several
// segments, of which 25 are committed, and one intent. The files are copied to older at entry 29.
func audited(t *testing.T) (s *Store, dir, older string) {
	dir, older = t.TempDir(), filepath.Join(t.TempDir(), "older")
	s, _ = openAt(t, dir)
	must(t, s.SaveSnapshot(snapshotAt(1, 1, "genesis"), 2, true))
	must(t, s.SaveIdentity(identity()))
	must(t, s.Audit())
	for i := range uint64(28) {
		put(t, s, entryRecord(2, i+2, "entry"))
	}
	must(t, os.CopyFS(older, os.DirFS(dir)))
	put(t, s, entryRecord(3, 30, "last"), hardState(3, 99, 25))
	putJournal(t, s, intent(5))
	must(t, s.Audit())
	return s, dir, older
}

func openAt(t *testing.T, dir string) (*Store, *Restored) {
	files, err := OS(dir)
	must(t, err)
	s, r := mustOpen(t, files)
	t.Cleanup(func() { _ = s.Close() })
	return s, r
}

func rewriteAt(s *Store, index uint64) error {
	return s.Rewrite(snapshotAt(2, index, "").Metadata, wire.Body(strings.NewReader("applied")))
}

func putBack(t *testing.T, dir, older, name string) {
	b, err := os.ReadFile(filepath.Join(older, name))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
}

func activeName(c *chain) string { return segmentName(c.dir, c.active().number) }

func TestRewriteRepairsAnyFileOfARunningStore(t *testing.T) {
	harms := map[string]func(path string) error{
		"deleted":   os.Remove,
		"truncated": func(path string) error { return os.Truncate(path, 10) },
		"replaced": func(path string) error {
			b, _ := os.ReadFile(path)
			return errors.Join(os.WriteFile(path+"~", make([]byte, len(b)), 0o600), os.Rename(path+"~", path))
		},
	}
	probe, _, _ := audited(t)
	for _, name := range []string{idName, instanceName, snapName(probe.snap), segmentName(walDir, 1), activeName(&probe.wal.chain), activeName(&probe.journal.chain)} {
		for how, harm := range harms {
			t.Run(name+" "+how, func(t *testing.T) {
				s, dir, _ := audited(t)
				must(t, harm(filepath.Join(dir, name)))
				if err, _ := s.Audit().(Altered); !strings.Contains(string(err), name) {
					t.Fatalf("the audit says %q", err)
				}
				if err := rewriteAt(s, 24); err != ErrStale {
					t.Fatalf("with a snapshot that leaves a gap: %v", err)
				}
				must(t, rewriteAt(s, 26))
				must(t, s.Audit())
				put(t, s, entryRecord(3, 31, "later"))
				must(t, s.Close())
				_, r := openAt(t, dir)
				got := fmt.Sprintln(r.Damaged, r.JournalDamaged, r.Doubt, r.Remarks, r.Instance, r.Identity.GetRaft(), string(r.Snapshot.GetData()), len(r.Entries), r.Hard.GetVote(), len(r.Journal))
				if want := "<nil> <nil> <nil> [] 2 77 applied 5 99 1\n"; got != want {
					t.Errorf("the next start finds %swant %s", got, want)
				}
			})
		}
	}
}

func TestASyncFailsIfItsFileIsNoLongerTheLog(t *testing.T) {
	for how, harm := range map[string]func(dir, older, name string){
		"deleted":       func(dir, _, name string) { must(t, os.Remove(filepath.Join(dir, name))) },
		"an older copy": func(dir, older, name string) { putBack(t, dir, older, name) },
	} {
		for _, early := range []bool{true, false} {
			s, dir, older := audited(t)
			name := activeName(&s.wal.chain)
			must(t, os.CopyFS(older+"2", os.DirFS(dir)))
			put(t, s, hardState(3, 99, 26))
			if name != activeName(&s.wal.chain) {
				t.Fatal("the test needs room in the last segment")
			}
			if early {
				harm(dir, older+"2", name)
			}
			must(t, s.Write([]*wire.Record{hardState(3, 99, 27)}))
			if !early {
				harm(dir, older+"2", name)
			}
			if _, is := s.Sync().(Altered); !is {
				t.Errorf("%s, before the write %v: the sync succeeds", how, early)
			}
		}
	}
}

func TestRewriteDoesNotRecreateADeletedDirectory(t *testing.T) {
	s, dir, _ := audited(t)
	must(t, os.RemoveAll(dir))
	if s.Audit() == nil || rewriteAt(s, 26) == nil {
		t.Error("the store goes on")
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the directory is back")
	}
}

func TestAStartDoubtsAnOlderCopyOfTheLog(t *testing.T) {
	s, dir, older := audited(t)
	must(t, s.Close())
	for _, sub := range []string{walDir, journalDir} {
		must(t, os.RemoveAll(filepath.Join(dir, sub)))
		must(t, os.CopyFS(filepath.Join(dir, sub), os.DirFS(filepath.Join(older, sub))))
	}
	for start := range 2 {
		s, r := openAt(t, dir)
		if r.Doubt == nil || *r.Doubt != (Doubt{3, 30}) || r.Hard.GetTerm() != 3 || r.Hard.GetVote() != identity().Raft {
			t.Errorf("start %d: doubt %v, hard state %v", start, r.Doubt, r.Hard)
		}
		if first := start == 0; (r.Lost != nil) != first || (r.JournalDamaged != nil) != first {
			t.Errorf("start %d reports %v and %v", start, r.Lost, r.JournalDamaged)
		}
		must(t, s.Audit())
		must(t, s.Close())
	}
}

func TestTheCheckpointRestoresIdentityAndInstance(t *testing.T) {
	for _, name := range []string{idName, instanceName} {
		s, dir, _ := audited(t)
		must(t, s.Close())
		must(t, os.Remove(filepath.Join(dir, name)))
		if _, r := openAt(t, dir); r.Identity.GetRaft() != 77 || r.Instance < 2 || len(r.Entries) != 29 || len(r.Remarks) != 1 {
			t.Errorf("without %s: %v, start %d, %d entries, %q", name, r.Identity, r.Instance, len(r.Entries), r.Remarks)
		}
	}
}

func TestTheCheckpointDoesNotBringBackAnIdentityThatWasGivenUp(t *testing.T) {
	s, dir, _ := audited(t)
	id := identity()
	id.Raft++
	must(t, s.SaveIdentity(id))
	must(t, s.Close())
	s, r := openAt(t, dir)
	if r.Identity.Raft != id.Raft {
		t.Errorf("the raft ID is %d", r.Identity.Raft)
	}
	must(t, s.Audit())
	must(t, s.SetAside())
	if _, r := openAt(t, dir); r.Identity != nil {
		t.Errorf("after it has left it is %v", r.Identity)
	}
}

// overwriteHeader changes the active segment far from its last frame, and keeps its size.
func overwriteHeader(t *testing.T, s *Store) {
	f, err := os.OpenFile(s.wal.name(s.wal.active().number), os.O_WRONLY, 0)
	must(t, err)
	_, err = f.WriteAt([]byte("XXXXXXXX"), 100)
	must(t, errors.Join(err, f.Close()))
	must(t, os.Chtimes(f.Name(), time.Time{}, time.Now().Add(time.Second))) // file times may be coarse
}

func TestFirstWriteAfterAnOverwriteIsNotConfirmed(t *testing.T) {
	s, _, _ := audited(t)
	overwriteHeader(t, s)
	must(t, s.Write([]*wire.Record{hardState(3, 99, 26)}))
	if _, altered := s.Sync().(Altered); !altered {
		t.Error("Sync succeeded")
	}
}

func TestAuditFindsAnOverwriteBetweenTwoWrites(t *testing.T) {
	for busy, audits := range map[bool]int{false: 2, true: scrubEvery} {
		s, _, _ := audited(t)
		put(t, s, hardState(3, 99, 26))
		overwriteHeader(t, s)
		put(t, s, hardState(3, 99, 27))
		var err error
		for range audits {
			err = s.Audit()
			s.wal.active().stamp.written = busy // real writes would fill the test's small segment
		}
		if _, altered := err.(Altered); !altered {
			t.Errorf("busy %v: Audit = %v after %d calls, want Altered", busy, err, audits)
		}
	}
}
