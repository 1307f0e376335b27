package node

import (
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/text/cron"
	"hb/core/wire"
)

// older is a node of a cluster that has members of an older hb, which has just begun.
func older(t *testing.T, level core.Features, tags, kept map[string]string) *solo {
	r := rand.New(rand.NewPCG(1, 2))
	id, snap := Found("test", 0, r)
	id.Tags = kept
	s := &solo{t: t, now: core.Instant(time.Hour), replies: map[uint64][]Reply{}}
	s.n = New(Options{
		Name: "n1", Version: "v", Addr: netip.MustParseAddrPort("10.0.0.1:7117"), Slots: 2, Rand: r, Features: level, Tags: tags,
	}, Restored{Identity: id, Snapshot: snap, Instance: 1})
	s.tell(Clock{Offset: 1_000_000 * time.Hour})
	s.until("leads and is agreed up", func() bool { return s.n.leading && s.n.view.IsUp() })
	return s
}

// In a cluster with members of an older hb a schedule is set only as these read it, too:
// any of them may lead.
func TestALineIsReadAlikeByAllMembers(t *testing.T) {
	s := older(t, core.FeaturesCronie-1, nil, nil)
	set := func(line string) tasks.ChangeSchedule {
		return tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: &wire.Schedule{
			Name: "x", Cron: line, Reading: uint32(cron.Cronie), Overlap: ledger.OverlapSkip, CatchUp: ledger.CatchUpOnce, Spec: &wire.Spec{Name: "true", Argv: []string{"true"}},
		}}}}}
	}
	s.fault(set("0 0 * * fri-sun"), core.CodeBusy)
	if f, _ := s.one(set("0 5 */2 * mon")).(*core.Fault); f != nil {
		t.Fatal(f)
	}
	if sc, known := s.n.ledger.Schedule("x"); !known || cron.Reading(sc.Reading) != cron.First {
		t.Fatalf("it is %v", sc)
	}
}

func TestTagsThatNoLongerFitAreLeftOutAndNamed(t *testing.T) {
	long := strings.Repeat("x", 60)
	s := older(t, 0, map[string]string{"a": long, "b": long, "c": long, "d": long}, map[string]string{"k1": long, "k2": long, "k3": long, "k4": long, "k5": long})
	all := s.n.ownTags()
	if wire.CheckLabels("n1", "v", all) != nil || all["a"] == "" || all["k4"] == "" || all["k5"] != "" {
		t.Errorf("it has %v", all)
	}
	if !strings.Contains(strings.Join(s.lines, "\n"), "are ignored: k5") {
		t.Errorf("it says %q", s.lines)
	}
}
