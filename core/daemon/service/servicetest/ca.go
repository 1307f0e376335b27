package servicetest

import (
	"crypto/rand"
	"testing"
	"time"

	"hb/core"
	"hb/core/trust/pki"
)

// CA is a cluster's certificate authority.
type CA struct {
	t       *testing.T
	cluster core.ClusterID
	*pki.Authority
}

// NewCA creates the authority of a cluster.
func NewCA(t *testing.T, cluster core.ClusterID) *CA {
	t.Helper()
	a, err := pki.Found(rand.Reader, cluster, "test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return &CA{t, cluster, a}
}

// Member issues credentials to a node of a cluster, at the given time.
func (a *CA) Member(id core.NodeID, cluster core.ClusterID, made time.Time) *pki.Credentials {
	a.t.Helper()
	return a.Issue(pki.RoleMember, id, cluster, made)
}

// Issue is like Member for any role.
func (a *CA) Issue(role pki.Role, id core.NodeID, cluster core.ClusterID, made time.Time) *pki.Credentials {
	a.t.Helper()
	keys, err := pki.NewKeys(rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	der, err := a.Sign(pki.Identity{Cluster: cluster, Node: id, Role: role, Name: "n"}, keys.Public(), made)
	if err != nil {
		a.t.Fatal(err)
	}
	own, err := pki.NewCredentials(keys, der, a.Certificate())
	if err != nil {
		a.t.Fatal(err)
	}
	return own
}
