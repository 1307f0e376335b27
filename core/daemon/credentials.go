package daemon

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/trust/pki"
	"hb/netutil/stream"
)

// credentials are the node's, as they stand: they are renewed while it runs.
type credentials struct{ now atomic.Pointer[shown] }

// shown is what one set of credentials gives every handshake.
type shown struct {
	*pki.Credentials
	certificate tls.Certificate
	authority   *x509.CertPool
}

// loadCredentials finds those of a data directory; nil: it has none. A certificate that
// has ended is replaced while the node runs (readmit.go).
func loadCredentials(data string) (*credentials, *core.Fault) {
	found, err := pki.Load(data)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, faultOf(err)
	}
	c := &credentials{}
	c.set(found)
	return c, nil
}

// early is why a node cannot begin whose clock shows a time before its certificate: a
// machine without a battery begins years back, until NTP sets it right.
func (c *credentials) early(now time.Time) *core.Fault {
	if c == nil || !now.Before(c.now.Load().Begin()) {
		return nil
	}
	return core.Faultf(core.CodeBusy, "this machine's clock shows a time before %s, when the node's certificate becomes valid", core.Stamp(c.now.Load().Begin().UnixNano())).
		WithHint("set the clock: timedatectl set-ntp true, or date -s TIME")
}

// set takes new ones for all handshakes from now on.
func (c *credentials) set(to *pki.Credentials) {
	c.now.Store(&shown{Credentials: to, certificate: to.TLS(), authority: to.Pool()})
}

// guard keeps everybody else off the streams; nil without credentials.
func (c *credentials) guard() *stream.Guard {
	if c == nil {
		return nil
	}
	return stream.NewGuard(pki.ProtoStream, pki.ProtoJoin, func() (stream.Credentials, error) {
		s := c.now.Load()
		return stream.Credentials{
			Certificate: s.certificate, Authority: s.authority,
			ServerName: pki.ServerName(s.Identity.Cluster, 0), Recognise: s.recognise,
		}, nil
	})
}

// recognise says which member of the cluster a certificate of its authority is of.
func (s *shown) recognise(leaf *x509.Certificate) (stream.PeerID, error) {
	id, err := pki.IdentityOf(leaf)
	switch {
	case err != nil:
		return 0, err
	case id.Cluster != s.Identity.Cluster:
		return 0, errOtherCluster
	}
	return stream.PeerID(id.Node), nil
}

var errOtherCluster = errors.New("its certificate is for another cluster")

// fits says why the credentials are not those of the node whose data directory
// they lie in.
func (c *credentials) fits(data string, node core.NodeID, cluster core.ClusterID) *core.Fault {
	id := c.now.Load().Identity
	if node == id.Node && cluster == id.Cluster {
		return nil
	}
	return core.Faultf(core.CodeConfig, "the credentials in %s belong to node %v of cluster %v, but the rest of this directory belongs to node %v of cluster %v", data, id.Node, id.Cluster, node, cluster).
		WithHint("restore the whole directory from a backup, or move it away and join as a new node (hb join)")
}
