package enroll

import (
	crand "crypto/rand"
	"path/filepath"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/trust/pki"
	"hb/core/wire"
)

// succession is a new authority that begins in a door's ledger, on a machine of its own.
func (d *door) succession(name string) Succession {
	return Succession{Founding: Founding{
		Data: filepath.Join(d.TempDir(), name), Name: name, Cluster: "lab", Random: crand.Reader, Now: time.Now(),
	}}
}

func TestAClusterWhoseKeyIsLostGetsAnotherAndItsMembersJoinAgain(t *testing.T) {
	d := newDoor(t)
	b, lost := d.joining("b"), d.joining("lost")
	member, err := Join(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	forgotten, err := Join(t.Context(), lost)
	if err != nil {
		t.Fatal(err)
	}
	id := uint64(forgotten.Credentials.Identity.Node)
	d.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{
		{Id: id, Name: "lost", Addr: "10.0.0.3:7117", Instance: 1, Raft: 8, Features: uint32(core.FeaturesNow)},
	}}}})
	d.apply(&wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: id, Instance: 1, Force: true}}})

	founded, err := d.succession("c").Succeed(d.state)
	if err != nil || founded == nil {
		t.Fatalf("%+v, %v", founded, err)
	}
	old := d.founded.Token
	d.founded = founded // who answers from here on
	d.listen()
	for _, j := range []*Joining{&b, &lost} {
		j.Find = at(d.addr)
		if got, err := Join(t.Context(), *j); err != nil || got.Doubt == nil {
			t.Errorf("by a token of the old authority %s is %+v, %v", j.Name, got, err)
		}
		j.Token = founded.Token
		j.Rejoin = func(string) error { return nil }
	}
	if old.CA == founded.Token.CA {
		t.Error("the authority is the same")
	}
	again, err := Join(t.Context(), b)
	if err != nil || again.Credentials.Identity.Node != member.Credentials.Identity.Node || again.Aside != "" {
		t.Errorf("the member is %+v, %v", again, err)
	}
	// With a token, which only a member can make, a forgotten machine is a new one.
	if anew, err := Join(t.Context(), lost); err != nil || uint64(anew.Credentials.Identity.Node) == id {
		t.Errorf("the forgotten machine is %+v, %v", anew, err)
	}
}

func TestANewAuthorityBeginsOnlyWhereItMust(t *testing.T) {
	d := newDoor(t)
	s := d.succession("c")
	one, err := s.Succeed(d.state)
	if err != nil || one == nil {
		t.Fatalf("%+v, %v", one, err)
	}
	s.Node = one.Credentials.Identity.Node
	if two, err := s.Succeed(d.state); err != nil || two != nil {
		t.Errorf("with the key at hand: %+v, %v", two, err)
	}
	s.Anew = true
	two, err := s.Succeed(d.state)
	if err != nil || two == nil || pki.FingerprintOf(two.Credentials.CA) == pki.FingerprintOf(one.Credentials.CA) {
		t.Errorf("as people wish: %+v, %v", two, err)
	}
	if own, err := pki.Load(s.Data); err != nil || own.Identity.Node != s.Node {
		t.Errorf("kept %+v, %v", own, err)
	}
}

func TestAMachineThatIsRestoredUnderAMembersNameTakesItsPlace(t *testing.T) {
	d := newDoor(t)
	var ids []core.NodeID
	for _, name := range []string{"c", "b"} { // b was let in, and never came
		member, err := Join(t.Context(), d.joining(name))
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, member.Credentials.Identity.Node)
	}
	d.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{
		{Id: uint64(ids[0]), Name: "c", Addr: "10.0.0.2:7117", Instance: 1, Raft: 7, Features: uint32(core.FeaturesNow)},
	}}}})
	for i, name := range []string{"c", "b"} {
		if _, err := d.succession(name).Succeed(d.state); err != nil {
			t.Fatal(err)
		}
		if _, in := d.state.Authority().Credential(ids[i]); in {
			t.Errorf("there are two members named %s", name)
		}
	}
	if m, _ := d.state.Directory().Member(ids[0]); m.State != directory.Left {
		t.Errorf("the old c is %v", m)
	}
	if err := ledger.Check(d.state); err != nil {
		t.Error(err)
	}
}
