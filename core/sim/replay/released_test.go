package replay

import (
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"hb/core/wire/released"
)

// firstLevelWithLogs is the level of hb 0.8.
const firstLevelWithLogs = 11

func logsOf(t *testing.T, r released.Release) []Log {
	t.Helper()
	logs, err := ReadFile(filepath.Join(r.Dir, "logs.gob.gz"))
	if err != nil {
		t.Fatal(err)
	}
	return logs
}

func TestTheLedgerAgreesWithEachReleaseAfterEveryEntry(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	for _, r := range released.All(t) {
		if r.Level < firstLevelWithLogs {
			continue
		}
		for _, log := range logsOf(t, r) {
			if err := log.Verify(); err != nil {
				t.Fatalf("the ledger differs from that of hb %s at %v\nA new meaning needs a new feature level. To see the field: scripts/soak same %s --ledger --seeds 360",
					r.Version, err, r.Commit)
			}
		}
	}
}

func TestVerifyAllowsOnlyAnotherWording(t *testing.T) {
	log := logsOf(t, released.Last(t))[0]
	log.Steps = log.Steps[:3]
	h := log.Steps[2].Want
	for recorded, want := range map[Hashes]string{
		{h.State + 1, h.Outcomes, h.Wording}: "step 2: the state",
		{h.State, h.Outcomes + 1, h.Wording}: "step 2: the outcomes",
	} {
		log.Steps[2].Want = recorded
		if err := log.Verify(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error about %q", err, want)
		}
	}
	log.Steps[2].Want = Hashes{h.State, h.Outcomes, h.Wording + 1}
	if err := log.Verify(); err != nil {
		t.Errorf("with another wording: %v", err)
	}
}

func TestLinesNameEachFieldByItsPath(t *testing.T) {
	log := logsOf(t, released.Last(t))[0]
	log.Steps = log.Steps[:1]
	var lines []string
	err := log.Play(func(_ int, r Result) (err error) {
		lines, err = r.Lines()
		return err
	})
	for _, want := range []string{`state.members[0].row.name = "m1"`, `event[0] = "agreed-up m1"`} {
		if !slices.Contains(lines, want) {
			t.Errorf("the lines lack %s: %q (%v)", want, lines, err)
		}
	}
}
