package enroll

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"

	"hb/core"
	"hb/core/linux"
	"hb/core/text/shellwords"
	"hb/core/trust/pki"
	"hb/core/wire"
	"hb/netutil/proxy"
	"hb/netutil/stream"
)

const (
	// version is that of the exchange.
	version = 1
	// exporter labels the secret of a connection that is proven, proving the
	// signature over it.
	exporter = "EXPORTER-hb-join"
	proving  = "join"
	// askLimit is how long one member may take to answer.
	askLimit = 15 * time.Second
	// clockDoubt is by how much two clocks may differ before it is worth a word.
	clockDoubt = time.Minute
	// silentRounds is how often an address is tried that accepts the connection, but gives no answer.
	// A load balancer picks another member each time.
	silentRounds = 3
)

// Application is what a machine says that wants in.
type Application struct {
	Token pki.Token
	Keys  *pki.Keys
	// Node is the ID it shall have, Name its label.
	Node core.NodeID
	Name string
	// Cluster is the only one to ask, if it is not zero.
	Cluster core.ClusterID
	// Replace has a dead holder of the name forgotten.
	Replace bool
	// Previous is the ID under which the machine was forgotten, if it is to keep its settings.
	Previous core.NodeID
	// Ephemeral asks that this worker be forgotten once it is down, even if the token does not say so.
	Ephemeral bool
	// Program is the version of hb.
	Program string
	// Now is the machine's clock.
	Now func() time.Time
	// Dial opens the connection to a member; nil means a direct one.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// Admitted is what a machine was given.
type Admitted struct {
	Credentials *pki.Credentials
	// ClusterName is the cluster's label, Detector its kind of failure detector.
	ClusterName, Detector string
	// ForgetAfter is how long it may be down before the cluster forgets it; 0: for ever. Then
	// its token is kept with the credentials, for it to come back by.
	ForgetAfter time.Duration
	// By is the address of the member that was asked; empty: none was.
	By string
	// Before says that the machine was a member already, and Doubt why the cluster did
	// not confirm that; nil: it did.
	Before bool
	Doubt  *core.Fault
	// Ignored is why the cluster refused the token of a worker that stays what it was.
	Ignored *core.Fault
	// Aside is where the credentials are of what the machine was before, if it joined
	// as a new node; what else that had is beside them. Empty: it was nothing.
	Aside string
	// LogAside reports that the machine keeps its ID, but its log was set aside.
	LogAside bool
	// Replaced holds the settings of the member that Replace has removed, if any.
	Replaced *wire.MemberSettings
	// ReplacedUnstarted reports that Replace has removed a machine whose node had not started.
	ReplacedUnstarted bool
	// Server is the member that answered.
	Server core.NodeID

	epoch   core.Epoch // of that member's log
	byToken bool       // the member was shown the token
}

// Ask asks the member at HOST:PORT. The error is a *core.Fault; final says that
// it is the cluster's own word, and that asking another member would not help.
func Ask(ctx context.Context, addr string, a Application) (got *Admitted, final bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	var ca []byte
	var server pki.Identity
	var mistrust error
	if a.Dial == nil {
		a.Dial = stream.Dial
	}
	raw, err := a.Dial(ctx, addr)
	if err != nil {
		return nil, false, noAnswer(err)
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	conn := tls.Client(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{pki.ProtoJoin},
		// The joiner knows no authority yet, only a fingerprint: what the library
		// would verify is verified below, against that.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			ca, server, mistrust = pki.VerifyInvitation(a.Token, s.PeerCertificates, a.Now())
			if mistrust == nil && a.Cluster != (core.ClusterID{}) && server.Cluster != a.Cluster {
				mistrust = errForeign
			}
			return mistrust
		},
	})
	err = conn.HandshakeContext(ctx)
	switch {
	case mistrust != nil:
		return nil, errors.Is(mistrust, errForeign), mistrust
	case err != nil && ctx.Err() != nil: // the machine is not off: it has accepted the connection
		return nil, false, noAnswer(net.ErrClosed)
	case err != nil:
		return nil, false, noAnswer(err)
	}
	answer, err := exchange(conn, a)
	if err != nil {
		return nil, false, noAnswer(err)
	}
	if got, final, err = a.judge(answer, ca); err == nil {
		got.Server, got.epoch, got.byToken = server.Node, core.Epoch(answer.Epoch), len(a.Token.Secret.Reveal()) > 0
	}
	return got, final, err
}

// errForeign is of a member of another cluster than Application.Cluster.
var errForeign = core.Faultf(core.CodeBadInput, "it is a member of another cluster")

// exchange says the one frame, and hears the other.
func exchange(conn *tls.Conn, a Application) (*wire.Enrolled, error) {
	state := conn.ConnectionState()
	bound, err := state.ExportKeyingMaterial(exporter, nil, 32)
	if err != nil {
		return nil, err
	}
	public := a.Keys.Public()
	said := wire.Marshal(&wire.Enroll{
		Version: version, Program: a.Program, Token: a.Token.RawID(), Secret: a.Token.Secret.Reveal(),
		Node: uint64(a.Node), Previous: uint64(a.Previous), Name: a.Name, SignKey: public.Sign, WrapKey: public.Wrap,
		Proof: a.Keys.Prove(proving, bound), Replace: a.Replace, WallNanos: a.Now().UnixNano(), Features: uint32(core.FeaturesNow),
		Ephemeral: a.Ephemeral,
	})
	if _, err := conn.Write(stream.AppendFrame(nil, said)); err != nil {
		return nil, err
	}
	frame, err := stream.NewFrameReader(io.LimitReader(conn, mostSaid)).Next()
	if err != nil {
		return nil, err
	}
	answer := &wire.Enrolled{}
	return answer, wire.Unmarshal(frame, answer)
}

// judge makes credentials of an answer.
func (a Application) judge(e *wire.Enrolled, ca []byte) (*Admitted, bool, error) {
	if f := e.Refused.Fault(); f != nil {
		if off := a.Now().Sub(time.Unix(0, e.WallNanos)); off.Abs() > clockDoubt {
			f.Message += "; this machine's clock says " + core.Stamp(a.Now().UnixNano()) + ", the member's " + core.Stamp(e.WallNanos)
		}
		return nil, !passing(f.Code), f
	}
	c, err := pki.NewCredentials(a.Keys, e.Certificate, ca)
	switch {
	case err != nil:
		return nil, true, err
	case c.Identity.Node != a.Node || string(e.Cluster) != string(c.Identity.Cluster[:]):
		return nil, true, core.Faultf(core.CodeInternal, "the member sent a certificate for node %v of cluster %v, not for node %v", c.Identity.Node, c.Identity.Cluster, a.Node)
	}
	if f := c.Valid(a.Now()); f != nil {
		return nil, true, f
	}
	return &Admitted{Credentials: c, ClusterName: e.ClusterName, Detector: e.Detector, ForgetAfter: time.Duration(e.ForgetAfterNanos), Replaced: e.Replaced, ReplacedUnstarted: e.ReplacedUnstarted}, true, nil
}

// noAnswer is the fault of an address where nobody lets anybody in.
func noAnswer(err error) *core.Fault {
	var alert tls.AlertError
	var record tls.RecordHeaderError
	var dns *net.DNSError
	var proxied *proxy.Error
	switch {
	case errors.As(err, &proxied):
		return core.Faultf(core.CodeNoNode, "there is no direct connection, and %v", proxied).
			WithHint("%s", cmp.Or(proxied.Hint, "the proxy must allow CONNECT to this host and port; many allow only port 443"))
	case errors.As(err, &dns):
		return core.Faultf(core.CodeNoNode, "the name %s cannot be resolved: %s", dns.Name, dns.Err).
			WithHint("getent ahosts %s shows what this machine finds; or use the member's IP address", shellwords.Quote(dns.Name))
	case errors.As(err, &record):
		return core.Faultf(core.CodeNoNode, "the program that answers does not speak TLS: it is a --dev node, or not hb").
			WithHint("name a member that was set up by hb init or hb join")
	case errors.As(err, &alert):
		return core.Faultf(core.CodeNoNode, "it refuses to let machines join: %v", err)
	case errors.Is(err, context.DeadlineExceeded), isTimeout(err):
		return core.Faultf(core.CodeNoNode, "no answer: the machine is off, or a firewall drops packets to this port")
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, net.ErrClosed):
		return core.Faultf(core.CodeNoNode, "the connection ended without an answer")
	}
	return core.Faultf(core.CodeNoNode, "%v", linux.Errno(err))
}

func isTimeout(err error) bool {
	var late net.Error
	return errors.As(err, &late) && late.Timeout()
}
