package host

import (
	"errors"
	"fmt"
	"io"
	"os"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/consensus/recovery"
	"hb/core/files/replace"
)

// checkWhole returns an error if a saved snapshot lacks something that the cluster may still have.
// It only warns of records that the cluster has lost, because no later backup can have them.
func checkWhole(c *call.Call, s *recovery.Snapshot) error {
	lacksRecords := s.Older.Fetching || s.Older.Thinned
	lacksFiles := len(s.Files.Schedules)+len(s.Files.Tasks) > 0
	if !lacksRecords && !lacksFiles {
		warnOfPartial(c, s)
		return nil
	}
	return core.Faultf(core.CodeNo, "the snapshot is partial: it lacks %s", s.Lacks()).WithHint("%s", partialHint(s))
}

// warnOfPartial warns if a snapshot lacks records or files.
func warnOfPartial(c *call.Call, s *recovery.Snapshot) {
	if lacks := s.Lacks(); lacks != "" {
		c.Warn("the snapshot is partial: it lacks "+lacks, partialHint(s))
	}
}

// partialHint says what to do about a partial snapshot.
func partialHint(s *recovery.Snapshot) string {
	if s.Older.Fetching || len(s.Files.Schedules) > 0 {
		return "save on another member, or again when all members are up; hb forget removes one that is gone for good"
	}
	return "everything else is in it, and it can be restored"
}

// keepBetterSnapshot copies the snapshot in a file that next is about to replace, if it may have
// records or files that next lacks.
func keepBetterSnapshot(c *call.Call, name string, next *recovery.Snapshot) error {
	if info, err := os.Stat(name); next.Lacks() == "" || err != nil || !info.Mode().IsRegular() {
		return nil
	}
	file, err := os.Open(name)
	if err != nil {
		return fileFault(name, err)
	}
	defer func() { _ = file.Close() }() // it was only read
	old, err := readSnapshot(name, file)
	switch {
	case errors.Is(err, core.CodeError(core.CodeBadInput)): // it is no backup
		return nil
	case err != nil || !next.LacksMoreThan(old):
		return err
	}
	var kept string
	for n := 1; err == nil; n++ { // until a name is free
		kept = fmt.Sprintf("%s.before-%d", name, n)
		_, err = os.Lstat(kept)
	}
	if err := replace.Write(kept, func(w io.Writer) error {
		_, err := io.Copy(w, io.NewSectionReader(file, 0, old.Size))
		return err
	}); err != nil {
		return fileFault(kept, err)
	}
	fmt.Fprintf(c.Stderr, "hb: the earlier snapshot may have records or files that the new one lacks, and is kept as %s\n", render.Safe(kept))
	return nil
}
