package identity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/trust/pki"
	"hb/netutil/stream"
)

// Credentials holds a node's keys and its current certificate. It is nil for a --dev node.
type Credentials struct{ current atomic.Pointer[parsed] }

// parsed holds credentials in the form that handshakes need.
type parsed struct {
	*pki.Credentials
	certificate tls.Certificate
	authority   *x509.CertPool
}

// Load returns the credentials of a data directory, or nil if it has none. They may have expired;
// see Renewer.
func Load(data string) (*Credentials, *core.Fault) {
	found, err := pki.Load(data)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, service.FaultOf(err)
	}
	return New(found), nil
}

// New returns Credentials that begin as own.
func New(own *pki.Credentials) *Credentials {
	c := &Credentials{}
	c.set(own)
	return c
}

// Current returns the credentials in use. c must not be nil.
func (c *Credentials) Current() *pki.Credentials { return c.current.Load().Credentials }

// IsWorker reports whether c, which may be nil, belongs to a worker.
func (c *Credentials) IsWorker() bool { return c != nil && c.Current().IsWorker() }

// CheckClock returns a fault if the certificate is not valid yet. A machine without a battery
// boots years in the past, until NTP corrects it.
func (c *Credentials) CheckClock(now time.Time) *core.Fault {
	if c == nil || !now.Before(c.current.Load().Begin()) {
		return nil
	}
	return core.Faultf(core.CodeBusy, "this machine's clock shows a time before %s, when the node's certificate becomes valid", core.Stamp(c.current.Load().Begin().UnixNano())).
		WithHint("set the clock: timedatectl set-ntp true, or date -s TIME")
}

// set replaces the credentials for all later handshakes.
func (c *Credentials) set(to *pki.Credentials) {
	c.current.Store(&parsed{Credentials: to, certificate: to.TLS(), authority: to.Pool()})
}

// Guard returns a new guard that admits this cluster's members, and its workers as guests,
// or nil if c is nil.
func (c *Credentials) Guard() *stream.Guard {
	if c == nil {
		return nil
	}
	g := stream.NewGuard(pki.ProtoStream, pki.ProtoJoin, func() (stream.Credentials, error) {
		s := c.current.Load()
		return stream.Credentials{
			Certificate: s.certificate, Authority: s.authority,
			ServerName: pki.ServerName(s.Identity.Cluster, 0), Recognise: s.recognise, RecogniseGuest: s.recogniseWorker,
		}, nil
	})
	g.Guests = pki.ProtoWorker
	return g
}

// recognise returns the member that a verified certificate names.
func (s *parsed) recognise(leaf *x509.Certificate) (stream.PeerID, error) {
	return s.recogniseAs(pki.RoleMember, leaf)
}

func (s *parsed) recogniseWorker(leaf *x509.Certificate) (stream.PeerID, error) {
	return s.recogniseAs(pki.RoleWorker, leaf)
}

func (s *parsed) recogniseAs(role pki.Role, leaf *x509.Certificate) (stream.PeerID, error) {
	id, err := pki.IdentityOf(leaf)
	switch {
	case err != nil:
		return 0, err
	case id.Cluster != s.Identity.Cluster:
		return 0, errOtherCluster
	case id.Role != role:
		return 0, fmt.Errorf("its certificate is for a %s", id.Role)
	}
	return stream.PeerID(id.Node), nil
}

var errOtherCluster = errors.New("its certificate is for another cluster")

// CheckOwner returns a fault unless the credentials belong to the given node and cluster.
func (c *Credentials) CheckOwner(data string, node core.NodeID, cluster core.ClusterID) *core.Fault {
	id := c.current.Load().Identity
	if node == id.Node && cluster == id.Cluster {
		return nil
	}
	return core.Faultf(core.CodeConfig, "the credentials in %s belong to node %v of cluster %v, but the rest of this directory belongs to node %v of cluster %v", data, id.Node, id.Cluster, node, cluster).
		WithHint("restore the whole directory from a backup, or move it away and join as a new node (hb join)")
}

// LoadFault turns an error of pki.Load into the fault of a member.
func LoadFault(err error) *core.Fault {
	if err == nil {
		return nil
	} else if missing, is := errors.AsType[*os.PathError](err); is {
		return pki.AsDamage(core.Faultf(core.CodeConfig, "%s is missing", missing.Path))
	}
	return service.FaultOf(err)
}

// Expiry returns when the certificate expires, in Unix nanoseconds, or 0 if c is nil.
func (c *Credentials) Expiry() int64 {
	if c == nil {
		return 0
	}
	return c.current.Load().Identity.Expiry.UnixNano()
}

// SaveCertificate stores a renewed certificate, and uses it from now on.
func (c *Credentials) SaveCertificate(data string, certificate []byte) error {
	own := c.current.Load()
	next, err := pki.NewCredentials(own.Keys, certificate, own.CA)
	if err != nil {
		return err
	}
	if next.Identity.Role != own.Identity.Role {
		return fmt.Errorf("the new certificate is for a %s", next.Identity.Role)
	}
	if err := next.Save(data); err != nil {
		return err
	}
	c.set(next)
	return nil
}

// Remove deletes the credentials, if any, of a node that has left its cluster.
func (c *Credentials) Remove(data string, log func(bool, string)) {
	if c == nil {
		return
	}
	if err := pki.Remove(data); err != nil {
		log(true, "this node has left its cluster, but cannot delete its credentials, which are void now: "+err.Error())
	}
}

// CheckFiles returns why the next start could not load the credentials. It returns nil if c is nil.
func (c *Credentials) CheckFiles(data string) *core.Fault {
	if c == nil {
		return nil
	}
	_, err := pki.Load(data)
	return LoadFault(err)
}
