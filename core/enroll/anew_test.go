package enroll

import (
	"bytes"
	crand "crypto/rand"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/store"
	"hb/core/trust/pki"
	"hb/core/wire"
)

func (d *door) apply(c *wire.Command) {
	d.Helper()
	for _, o := range d.state.Apply(d.state.Applied()+1, &wire.Entry{WallNanos: time.Now().UnixNano(), Commands: []*wire.Command{c}}) {
		if f := o.Fault(); f != nil {
			d.Fatal(f)
		}
	}
}

// restore makes the ledger what it was.
func (d *door) restore(body []byte) {
	d.Helper()
	var err error
	if d.state, err = ledger.Decode(body); err != nil {
		d.Fatal(err)
	}
}

// token makes a further one.
func (d *door) token() pki.Token {
	d.Helper()
	return d.tokenFor(0)
}

// tokenFor makes one whose members are forgotten after being down for so long.
func (d *door) tokenFor(after time.Duration) pki.Token {
	d.Helper()
	t, err := pki.MintToken(crand.Reader, d.founded.Token.CA, time.Now().Add(time.Hour))
	if err != nil {
		d.Fatal(err)
	}
	d.apply(&wire.Command{Body: &wire.Command_CreateToken{CreateToken: &wire.CreateToken{Id: t.RawID(), Hash: t.Hash(), TtlNanos: int64(time.Hour), ForgetAfterNanos: int64(after)}}})
	return t
}

func TestAForgottenMachineJoinsAsANewNode(t *testing.T) {
	d := newDoor(t)
	j := d.joining("b")
	old, err := Join(t.Context(), j)
	if err != nil {
		t.Fatal(err)
	}
	id := uint64(old.Credentials.Identity.Node)
	d.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{
		{Id: id, Name: "b", Addr: "10.0.0.2:7117", Instance: 1, Raft: 7, Features: uint32(core.FeaturesNow)},
	}}}})
	d.apply(&wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: id, Instance: 1, Force: true}}})
	d.apply(&wire.Command{Body: &wire.Command_RevokeToken{RevokeToken: &wire.RevokeToken{Id: j.Token.RawID()}}})

	_, err = Join(t.Context(), j) // by the token that it came by before
	refused(t, err, core.CodeDenied, "was revoked")
	if kept, err := pki.Load(j.Data); err != nil || kept.Identity != old.Credentials.Identity {
		t.Fatalf("a refusal changed the credentials: %v, %v", kept, err)
	}
	j.Token = d.token()
	got, err := Join(t.Context(), j)
	if err != nil {
		t.Fatal(err)
	}
	if got.Before || got.Credentials.Identity.Node == old.Credentials.Identity.Node || got.Aside == "" {
		t.Errorf("%+v", got)
	}
	if _, err := os.Stat(filepath.Join(got.Aside, "node.key")); err != nil {
		t.Errorf("the old key is not kept: %v", err)
	}
	if kept, err := pki.Load(j.Data); err != nil || kept.Identity != got.Credentials.Identity {
		t.Errorf("kept %v, %v", kept, err)
	}
}

// A machine that was away for too long comes back by the token that it keeps.
func TestAMachineThatComesAndGoesJoinsAgainByItsOwnToken(t *testing.T) {
	d := newDoor(t)
	d.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{
		{Id: uint64(d.founded.Credentials.Identity.Node), Name: "a", Addr: "10.0.0.1:7117", Instance: 1, Features: uint32(core.FeaturesNow)},
	}}}})
	d.apply(&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}})
	gone := core.Faultf(core.CodeBadInput, "b was forgotten by its cluster, lab, in entry 7").WithCause(core.CauseForgotten)
	j := d.joining("b")
	again := func() (*Admitted, error) {
		none := j
		none.Token = pki.Token{}
		return Again(t.Context(), none, gone)
	}
	if _, err := Join(t.Context(), j); err != nil {
		t.Fatal(err)
	}
	if got, err := again(); got != nil || err != nil {
		t.Errorf("it comes back by a token that is for members that stay: %v, %v", got, err)
	}

	j.Token = d.tokenFor(time.Minute)
	first, err := Join(t.Context(), j)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := Again(t.Context(), j, core.Faultf(core.CodeIO, "the disk is full")); got != nil || err != nil {
		t.Errorf("it joins again because of a full disk: %v, %v", got, err)
	}
	id := uint64(first.Credentials.Identity.Node)
	d.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{
		{Id: id, Name: "b", Addr: "10.0.0.2:7117", Instance: 1, Features: uint32(core.FeaturesNow)},
	}}}})
	d.apply(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{id}, Instances: []uint32{1}, Reason: ledger.Crash}}})
	lapsed := &wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: id, Instance: 1, Lapsed: true}}}
	if o := d.state.Apply(d.state.Applied()+1, &wire.Entry{WallNanos: time.Now().Add(time.Minute).UnixNano(), Commands: []*wire.Command{lapsed}}); o[0].Fault() != nil {
		t.Fatal(o[0].Fault())
	}
	for range 2 { // what it has become can be forgotten, too
		got, err := again()
		if err != nil || got == nil {
			t.Fatalf("%v, %v", got, err)
		}
		if kept, err := pki.Load(j.Data); err != nil || uint64(kept.Identity.Node) == id || kept.Identity != got.Credentials.Identity {
			t.Errorf("it is %v, %v", kept, err)
		}
		if _, kept, err := pki.KeptToken(j.Data); !kept || err != nil {
			t.Errorf("its token is gone: %v", err)
		}
	}
}

// A cluster that came back from an older snapshot does not know who joined since.
func TestAMemberThatTheClusterDoesNotKnowIsLetInAgain(t *testing.T) {
	d := newDoor(t)
	before := d.state.Encode()
	j := d.joining("b")
	one, err := Join(t.Context(), j)
	if err != nil {
		t.Fatal(err)
	}
	d.restore(before)
	again, err := Join(t.Context(), j)
	if err != nil || again.Credentials.Identity.Node != one.Credentials.Identity.Node {
		t.Fatalf("%+v, %v", again, err)
	}
	if _, known := d.state.Authority().Credential(one.Credentials.Identity.Node); !known {
		t.Error("it says that it is a member, and the cluster does not know it")
	}
}

func TestAClusterFoundedByMistakeIsGivenUpForAnother(t *testing.T) {
	for name, c := range map[string]struct {
		before func(t *testing.T, data string)
		code   core.Code
		words  string
	}{
		"unused": {func(*testing.T, string) {}, 0, ""},
		"its node runs": {func(t *testing.T, data string) {
			st, _, err := store.OpenDir(data)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { st.Close() })
		}, core.CodeBadInput, "belongs to the cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDoor(t)
			j := d.joining("b")
			mine, err := Found(Founding{Data: j.Data, Name: "b", Cluster: "lab", Random: crand.Reader, Now: time.Now()})
			if err != nil {
				t.Fatal(err)
			}
			c.before(t, j.Data)
			got, err := Join(t.Context(), j)
			if c.code != 0 {
				refused(t, err, c.code, c.words)
				if kept, err := pki.Load(j.Data); err != nil || kept.Identity != mine.Credentials.Identity {
					t.Errorf("a refusal changed the credentials: %v, %v", kept, err)
				}
				return
			}
			if err != nil || got.Credentials.Identity.Cluster != d.state.Cluster() || got.Aside == "" {
				t.Fatalf("%+v, %v", got, err)
			}
			_, err = Found(Founding{Data: j.Data, Name: "b", Cluster: "lab", Random: crand.Reader, Now: time.Now()})
			refused(t, err, core.CodeBadInput, "was founded on another machine")
		})
	}
}

func TestAClusterThatIsOfUseIsNotGivenUp(t *testing.T) {
	d, other := newDoor(t), newDoor(t)
	if _, err := Join(t.Context(), other.joining("c")); err != nil {
		t.Fatal(err)
	}
	if what := worth(other.state); what != "other members" {
		t.Errorf("a cluster of two has %q", what)
	}
	if what := worth(d.state); what != "" {
		t.Errorf("a new cluster has %q", what)
	}
	d.apply(&wire.Command{Id: 1, Proposer: 1, Body: &wire.Command_Submit{Submit: &wire.Submit{Task: bytes.Repeat([]byte{1}, 16), Spec: &wire.Spec{Argv: []string{"true"}}}}})
	if what := worth(d.state); what != "tasks" {
		t.Errorf("a cluster with a task has %q", what)
	}
}
