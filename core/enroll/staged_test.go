package enroll

import (
	"context"
	crand "crypto/rand"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/trust/pki"
	"hb/core/wire"
)

func (d *door) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *door) start(id core.NodeID, name string) {
	d.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{
		{Id: uint64(id), Name: name, Instance: 1, Features: uint32(core.FeaturesNow)},
	}}}})
}

func (d *door) crash(id core.NodeID) {
	d.apply(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{uint64(id)}, Instances: []uint32{1}, Reason: ledger.Crash}}})
}

func (d *door) lapse(id core.NodeID, instance uint32, after time.Duration) *core.Fault {
	c := &wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: uint64(id), Instance: instance, Lapsed: true}}}
	return d.state.Apply(d.state.Applied()+1, &wire.Entry{WallNanos: time.Now().Add(after).UnixNano(), Commands: []*wire.Command{c}})[0].Fault()
}

// worker lets a machine in that is forgotten after ten minutes.
func (d *door) worker() (Joining, core.NodeID) {
	d.start(d.founded.Credentials.Identity.Node, "a")
	d.apply(&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}})
	j := d.joining("b")
	j.Token = d.tokenFor(10 * time.Minute)
	got, err := Join(d.Context(), j)
	d.must(err)
	return j, got.Credentials.Identity.Node
}

func TestARejoinKeepsTheSettingsWhereverThePowerIsCut(t *testing.T) {
	for cut := range 7 {
		d := newDoor(t)
		j, old := d.worker()
		p := plan{Name: "b", Tags: map[string]string{"gpu": "yes"}}
		d.must(p.keepTags(j.Data, old))
		d.start(old, "b")
		d.crash(old)
		d.apply(&wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: uint64(old), On: true}}})
		d.apply(&wire.Command{Body: &wire.Command_SetVote{SetVote: &wire.SetVote{Node: uint64(old), Vote: uint32(directory.VoteUnwanted)}}})
		if f := d.lapse(old, 1, 10*time.Minute); f != nil {
			t.Fatal(f)
		}
		var keys *pki.Keys
		var got *Admitted
		var err error
		for _, step := range []func(){
			func() { keys, err = j.stage(p, true) },
			func() {
				a := j.application(keys, keys.Public().NodeID())
				a.Previous = old
				got, err = askAll(t.Context(), j, a)
			},
			func() { err = j.save(staging(j.Data), got) },
			func() { _, err = SetAside(j.Data, false) },
			func() { err = p.keepTags(j.Data, keys.Public().NodeID()) },
			func() { err = pki.Move(staging(j.Data), j.Data) },
		}[:cut] {
			step()
			d.must(err)
		}
		got, err = Join(t.Context(), j)
		d.must(err)
		self := got.Credentials.Identity.Node
		d.start(self, "b")
		m, _ := d.state.Directory().Member(self)
		id, err := identityIn(j.Data)
		d.must(err)
		if _, kept, _ := pki.KeptToken(j.Data); !kept || !m.Drained || m.Vote == 0 || id.GetTags()["gpu"] != "yes" || id.Node != uint64(self) || len(d.state.Authority().Credentials()) != 2 {
			t.Errorf("cut after %d steps: token %t, %v, %v", cut, kept, m, id)
		}
	}
}

func TestAnAutomaticRejoinNeedsTheClustersWord(t *testing.T) {
	j, _ := newDoor(t).worker()
	j.Find = func(context.Context) ([]string, error) { return nil, nil }
	_, err := Again(t.Context(), j, core.Faultf(core.CodeBadInput, "stranded").WithCause(core.CauseStranded))
	refused(t, err, core.CodeNoNode, "found no member")
	if got, err := Join(t.Context(), j); err != nil || got.Doubt == nil {
		t.Errorf("hb join on a member that can ask nobody: %v, %v", got, err)
	}
}

func TestAWorkerThatNeverStartsIsForgottenAndCanJoinAgain(t *testing.T) {
	d := newDoor(t)
	j, old := d.worker()
	if len(ledger.Unstarted(d.state)) != 1 || d.lapse(old, 0, 0) == nil || d.lapse(old, 0, 10*time.Minute) != nil {
		t.Fatal("it does not lapse after its time")
	}
	if got, err := Join(t.Context(), j); err != nil || got.Credentials.Identity.Node == old {
		t.Errorf("%v, %v", got, err)
	}
}

func TestReplaceWaitsUntilTheOldMachineIsDown(t *testing.T) {
	d := newDoor(t)
	_, old := d.worker()
	d.start(old, "b")
	j := d.joining("b")
	j.Replace = true
	_, err := Join(t.Context(), j)
	refused(t, err, core.CodeBadInput, "living member")
	j.Waiting = func(*core.Fault) { d.crash(old) }
	_, err = joinWithoutPauses(t, j)
	d.must(err)
}

func TestAFoundingThatFailedHalfWayCanBeRepeated(t *testing.T) {
	for _, left := range [][]string{{"node.key"}, {"node.key", "founded"}, {"node.key", "founded", "node.crt"}} {
		d, f := &door{T: t}, Founding{Data: t.TempDir(), Name: "a", Random: crand.Reader, Now: time.Now()}
		_, err := Found(f)
		d.must(err)
		whole := f.Data
		f.Data = t.TempDir()
		d.must(os.Mkdir(filepath.Join(f.Data, "pki"), 0o700))
		for _, name := range left {
			d.must(os.Rename(filepath.Join(whole, "pki", name), filepath.Join(f.Data, "pki", name)))
		}
		if _, err := Found(f); err != nil {
			t.Errorf("with %v: %v", left, err)
		}
	}
}

// A rival is a node that rejoins by itself just before it can be paused.
type rival struct {
	fakeNode
	rejoin func()
}

func (r *rival) Pause(context.Context) error {
	r.rejoin()
	return nil
}

func TestJoinAndAnAutomaticRejoinAtOnceMakeOneMember(t *testing.T) {
	d := newDoor(t)
	j, old := d.worker()
	if f := d.lapse(old, 0, 10*time.Minute); f != nil {
		t.Fatal(f)
	}
	late := j
	late.Local = &rival{rejoin: func() { _, err := Join(t.Context(), j); d.must(err) }}
	if got, err := Join(t.Context(), late); err != nil || !got.Before {
		t.Errorf("%v, %v", got, err)
	}
}
