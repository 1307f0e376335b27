package identity

import (
	"crypto/x509"
	"testing"
	"time"

	"hb/core"
	"hb/core/daemon/service/servicetest"
	"hb/core/trust/pki"
	"hb/core/wire"
)

func TestCredentialsOfAnotherNodeAreNotUsed(t *testing.T) {
	cluster := core.ClusterID{1}
	a := servicetest.NewCA(t, cluster)
	c := &Credentials{}
	c.set(a.Member(7, cluster, time.Now()))
	if f := c.CheckOwner("DIR", 7, cluster); f != nil {
		t.Error(f)
	}
	for _, f := range []*core.Fault{c.CheckOwner("DIR", 8, cluster), c.CheckOwner("DIR", 7, core.ClusterID{2})} {
		if f == nil || f.Code != core.CodeConfig {
			t.Errorf("got %v", f)
		}
	}
}

func TestAWorkerGetsOnlyAWorkersCertificate(t *testing.T) {
	cluster := core.ClusterID{1}
	a := servicetest.NewCA(t, cluster)
	own := a.Issue(pki.RoleWorker, 7, cluster, time.Now())
	n := &notary{keys: own.Keys, cluster: cluster, authority: a.Authority}
	public := own.Keys.Public()
	c := &wire.Credential{Node: 7, Name: "n", SignKey: public.Sign, WrapKey: public.Wrap, Worker: &wire.WorkerRights{Pool: "spot"}}
	der, _, err := n.Certify(c, time.Now().UnixNano())
	if err != nil {
		t.Fatal(err)
	}
	made, err := pki.NewCredentials(own.Keys, der, own.CA)
	if err != nil {
		t.Fatal(err)
	}
	if got := made.Identity.Role; got != pki.RoleWorker {
		t.Errorf("got the role %s, want %s", got, pki.RoleWorker)
	}
}

// A certificate that was made while the clock was years ahead holds when that is right.
func TestCertificateSurvivesAClockCorrection(t *testing.T) {
	cluster := core.ClusterID{1}
	a := servicetest.NewCA(t, cluster)
	own := a.Member(7, cluster, time.Now())
	n := &notary{keys: own.Keys, cluster: cluster, authority: a.Authority}
	public := own.Keys.Public()
	serials := map[string]bool{}
	for _, ahead := range []int{0, 0, 20, -20} {
		der, until, err := n.Certify(&wire.Credential{Node: 7, Name: "n", SignKey: public.Sign, WrapKey: public.Wrap}, time.Now().AddDate(ahead, 0, 0).UnixNano())
		if err != nil {
			t.Fatal(err)
		}
		made, err := pki.NewCredentials(own.Keys, der, own.CA)
		if err != nil {
			t.Fatal(err)
		}
		if fault := made.Valid(time.Now()); ahead >= 0 && fault != nil || made.Identity.Expiry.UnixNano() != until {
			t.Errorf("made %d years ahead: %v", ahead, fault)
		}
		leaf, err := x509.ParseCertificate(der)
		if err != nil || serials[leaf.SerialNumber.String()] {
			t.Errorf("its serial number is another's, too: %v", err)
		}
		serials[leaf.SerialNumber.String()] = true
	}
}
