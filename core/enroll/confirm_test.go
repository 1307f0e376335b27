package enroll

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/store"
	"hb/core/trust/pki"
	"hb/core/wire"
)

// A fakeNode runs while it has a store.
type fakeNode struct {
	store   *store.Store
	ready   bool
	log     *LogSummary
	paused  bool
	rejoins int
}

func (n *fakeNode) Ready(context.Context) bool      { return n.ready }
func (n *fakeNode) Log(context.Context) *LogSummary { return n.log }

func (n *fakeNode) Pause(context.Context) error {
	n.paused = true
	if n.store == nil {
		return nil
	}
	return n.store.Close()
}

// runningMember lets a machine join, and starts its node with a log that has the founder.
func (d *door) runningMember() (Joining, *fakeNode, core.NodeID) {
	d.Helper()
	j := d.joining("b")
	got, err := Join(d.Context(), j)
	if err != nil {
		d.Fatal(err)
	}
	id := got.Credentials.Identity
	n := &fakeNode{log: &LogSummary{Members: map[core.NodeID]string{d.founded.Credentials.Identity.Node: d.addr, id.Node: "127.0.0.1:1"}}}
	if n.store, _, err = store.OpenDir(j.Data); err != nil {
		d.Fatal(err)
	}
	d.Cleanup(func() { _ = n.store.Close() })
	if err := n.store.SaveIdentity(&wire.Identity{Format: 1, Cluster: id.Cluster[:], Node: uint64(id.Node), Raft: 7}); err != nil {
		d.Fatal(err)
	}
	j.Local, j.Rejoin = n, func(string) error { n.rejoins++; return nil }
	return j, n, id.Node
}

func (d *door) revoke(t pki.Token) {
	d.Helper()
	d.apply(&wire.Command{Body: &wire.Command_RevokeToken{RevokeToken: &wire.RevokeToken{Id: t.RawID()}}})
}

func TestJoinLeavesARunningMemberAlone(t *testing.T) {
	nobody := func(j *Joining) { *j = j.only("127.0.0.1:1") }
	for name, c := range map[string]struct {
		change func(*door, *Joining, *fakeNode)
		doubt  bool
	}{
		"its node confirms":                         {func(_ *door, j *Joining, n *fakeNode) { n.ready = true; nobody(j) }, false},
		"a voter confirms":                          {func(d *door, j *Joining, _ *fakeNode) { j.Token = d.token() }, false},
		"its token is revoked":                      {func(d *door, j *Joining, _ *fakeNode) { d.revoke(j.Token) }, false},
		"nobody answers":                            {func(_ *door, j *Joining, _ *fakeNode) { nobody(j) }, true},
		"the one that answers is of an older epoch": {func(_ *door, _ *Joining, n *fakeNode) { n.log.Epoch = core.Epoch(0).Next(1) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDoor(t)
			j, n, _ := d.runningMember()
			c.change(d, &j, n)
			if err := pki.KeepToken(j.Data, j.Token); err != nil {
				t.Fatal(err)
			}
			asked := d.asked
			got, err := Join(t.Context(), j)
			if err != nil || !got.Before || (got.Doubt != nil) != c.doubt {
				t.Fatalf("Join = %+v, %v", got, err)
			}
			if _, kept, _ := pki.KeptToken(j.Data); n.paused || d.asked != asked || !kept {
				t.Errorf("paused: %t, uses of the token: %d, token still kept: %t", n.paused, d.asked-asked, kept)
			}
		})
	}
}

func TestJoinKeepsALogThatIsNewerThanThatOfTheMemberWhoAnswers(t *testing.T) {
	d := newDoor(t)
	backup := d.state.Encode()
	j, n, _ := d.runningMember()
	d.restore(backup) // it does not know the machine
	n.log.Epoch = d.epoch.Next(1)
	j.Token = d.token()
	if got, err := Join(t.Context(), j); !errors.Is(err, core.CodeError(core.CodeBadInput)) || n.paused || n.rejoins > 0 {
		t.Errorf("Join = %+v, %v; paused: %t, logs set aside: %d", got, err, n.paused, n.rejoins)
	}
}

func TestJoinRestartsANodeThatCannotCatchUp(t *testing.T) {
	for name, change := range map[string]func(d *door, n *fakeNode, backup []byte){
		"restored without it": func(d *door, _ *fakeNode, backup []byte) { d.restore(backup) },
		"restored without it, and a learner answers": func(d *door, _ *fakeNode, backup []byte) {
			d.restore(backup)
			d.learner, d.epoch = true, d.epoch.Next(1)
		},
		"restored with it": func(d *door, _ *fakeNode, _ []byte) { d.epoch = d.epoch.Next(1) },
		"restored again":   func(d *door, n *fakeNode, _ []byte) { n.log.Epoch, d.epoch = d.epoch.Next(1), d.epoch.Next(2) },
		"its members are gone, or another has the address": func(d *door, n *fakeNode, _ []byte) {
			n.log.Members = map[core.NodeID]string{1: "127.0.0.1:1", 2: d.addr}
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDoor(t)
			backup := d.state.Encode()
			j, n, id := d.runningMember()
			change(d, n, backup)

			j.Token = d.token()
			d.revoke(j.Token)
			if got, err := Join(t.Context(), j); err == nil && got.Doubt == nil || n.paused {
				t.Fatalf("with a revoked token: Join = %+v, %v; paused: %t", got, err, n.paused)
			}

			j.Token = d.token()
			got, err := Join(t.Context(), j)
			if err != nil || got.Before || !got.LogAside || got.Credentials.Identity.Node != id || n.rejoins != 1 {
				t.Fatalf("Join = %+v, %v, after %d rejoins", got, err, n.rejoins)
			}
			if _, known := d.state.Authority().Credential(id); !known {
				t.Error("the cluster does not know it")
			}
		})
	}
}

func TestALogIsKeptWhileAMemberInItAnswers(t *testing.T) {
	d := newDoor(t)
	j, n, id := d.runningMember()
	own, err := pki.Load(j.Data)
	if err != nil {
		t.Fatal(err)
	}
	if j.outdated(t.Context(), &Admitted{Credentials: own, Server: id + 1}, true) {
		t.Errorf("a log with the members %v is outdated because a newer one has answered", n.log.Members)
	}
}

func TestTheOldestMembersDoNotMakeAMemberUnknown(t *testing.T) {
	d := newDoor(t)
	j, n, _ := d.runningMember()
	d.oldest = true
	if got, err := Join(t.Context(), j); err != nil || !got.Before || n.paused {
		t.Errorf("Join = %+v, %v; paused: %t", got, err, n.paused)
	}
}

func TestJoinFailsIfTheClusterKnowsNeitherMachineNorToken(t *testing.T) {
	d := newDoor(t)
	backup := d.state.Encode()
	j, _, _ := d.runningMember()
	j.Token = d.token()
	d.restore(backup)
	_, err := Join(t.Context(), j)
	refused(t, err, core.CodeDenied, "does not know the token")
}

func TestACloneJoinsWithKeysOfItsOwn(t *testing.T) {
	d := newDoor(t)
	original := d.founded.Credentials
	j := d.joining("b")
	for _, err := range []error{pki.SaveKeys(j.Data, original.Keys), original.Save(j.Data), os.WriteFile(filepath.Join(j.Data, "history.db"), nil, 0o600)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err := Join(t.Context(), j)
	refused(t, err, core.CodeBadInput, "this machine is a copy of it")

	j.NewMachine = true
	got, err := Join(t.Context(), j)
	if err != nil {
		t.Fatal(err)
	}
	own, err := pki.Load(j.Data)
	if err != nil || own.Identity.Name != "b" || own.Keys.Public().NodeID() == original.Identity.Node || own.Valid(time.Now()) != nil {
		t.Fatalf("its credentials are %v, %v", own, err)
	}
	for _, name := range []string{"node.key", "history.db"} {
		if _, err := os.Stat(filepath.Join(got.Aside, name)); err != nil {
			t.Error(err)
		}
	}
}

func TestAMemberWithDamagedCredentialsJoinsWithReplace(t *testing.T) {
	for _, harm := range []func(string) error{os.Remove, func(path string) error { return os.Truncate(path, 10) }} {
		for _, name := range []string{"node.key", "node.crt"} {
			j, _, old := newDoor(t).runningMember()
			if err := harm(filepath.Join(j.Data, "pki", name)); err != nil {
				t.Fatal(err)
			}
			if _, err := Join(t.Context(), j); err == nil {
				t.Errorf("%s: joined without --replace", name)
			}
			j.Replace = true
			if got, err := Join(t.Context(), j); err != nil || got.Credentials.Identity.Node == old {
				t.Errorf("%s: %+v, %v", name, got, err)
			}
		}
	}
}
