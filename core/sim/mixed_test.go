package sim

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"hb/core"
	"hb/core/node/status"
	"hb/core/sim/simtest"
	"hb/core/wire"
	"hb/core/wire/released"
)

// A member of a release stops at an entry or a snapshot with a field that it does not know.
func TestUnderFaultsAMixedClusterWritesOnlyWhatEachReleaseReads(t *testing.T) {
	releases := released.All(t)
	simtest.Each(t, simtest.Counts{Short: 3, Full: uint64(len(releases))}, func(t *testing.T, age uint64) {
		r := releases[len(releases)-1-int(age)%len(releases)]
		t.Log("release", r.Version)
		writesOnlyWhatIsRead(t, r.Commit, core.Features(r.Level))
	})
}

func writesOnlyWhatIsRead(t *testing.T, release string, level core.Features) {
	for seed := uint64(1); seed <= 3; seed += 2 { // odd seeds keep their whole log
		faults := AllFaults()
		faults.Disaster = 0 // a restore would drop the log before it is looked at
		w := New(Options{Seed: seed, Time: 45 * time.Second, Faults: faults})
		t.Cleanup(w.Close)
		for _, old := range []int{0, 2, 3} { // the operator removes two members at the end
			w.Install(old, level)
		}
		if _, err := w.run(); err != nil {
			t.Fatal(err)
		}
		known := func(m proto.Message, data []byte) {
			t.Helper()
			old := dynamicpb.NewMessage(releasedSchema(t, release, m.ProtoReflect().Descriptor().Name()))
			if err := proto.Unmarshal(data, old); err != nil {
				t.Fatal(err)
			}
			if more := strange(old); len(more) > 0 {
				t.Errorf("seed %d: %s does not know all of %v", seed, release, more)
			}
		}
		until(t, w, 10*time.Second, func() bool { return w.Leader() >= 0 })
		log := w.Ask(w.Leader(), status.FollowLog{})
		until(t, w, 10*time.Second, func() bool { return log.Done })
		all := &wire.Entry{}
		for _, r := range log.Replies {
			all.Commands = append(all.Commands, r.(status.LogRecord).Commands...)
		}
		if len(all.Commands) < 10 {
			t.Errorf("seed %d: the log has only %d commands", seed, len(all.Commands))
		}
		known(all, wire.Marshal(all))
		known(&wire.Ledger{}, w.referee.ledger.Encode())
		w.Close()
	}
}
