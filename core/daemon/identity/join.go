package identity

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/enroll"
	"hb/core/node"
	"hb/core/node/admission"
	"hb/core/wire"
)

// A JoinServer passes the requests of machines without a valid certificate to the node.
type JoinServer struct {
	env     service.Env
	version string
	limiter joinLimiter
}

// NewJoinServer returns a JoinServer that reports the given version of hb.
func NewJoinServer(env service.Env, version string) *JoinServer {
	return &JoinServer{env: env, version: version}
}

// Serve answers one request on a connection without a client certificate.
func (s *JoinServer) Serve(ctx context.Context, from netip.AddrPort, conn *tls.Conn) error {
	desk := enroll.Desk{Program: s.version}
	desk.Try = func(ctx context.Context, a *wire.Admit) error {
		f, is := s.ask(ctx, admission.TryEnroll{Admit: a, SkipRead: s.limiter.exceeded(from.Addr(), time.Now())}).(*core.Fault)
		if !is {
			return nil
		}
		s.refuse(from.Addr(), fmt.Sprintf("hb doctor on the machine at %v asked whether it could join, and could not: %v", from.Addr(), f))
		return f
	}
	desk.Admit = func(ctx context.Context, a *wire.Admit) (*wire.Enrolled, error) {
		switch v := s.ask(ctx, admission.Enroll{Admit: a, SkipRead: s.limiter.exceeded(from.Addr(), time.Now())}).(type) {
		case *core.Fault:
			s.refuse(from.Addr(), fmt.Sprintf("refused to let the machine at %v join as %.63q: %v", from.Addr(), a.Name, v))
			return nil, v
		case admission.Enrolled:
			if !v.Routine {
				s.env.Log(false, fmt.Sprintf("let %s (%v) join, from %v", a.Name, core.NodeID(a.Node), from.Addr()))
			}
			return &wire.Enrolled{Certificate: v.Certificate, Cluster: v.Cluster.ID[:], ClusterName: v.Cluster.Name, Epoch: uint64(v.Cluster.Epoch), Detector: v.Detector, ForgetAfterNanos: int64(v.ForgetAfter), Replaced: v.Replaced, ReplacedUnstarted: v.ReplacedUnstarted}, nil
		default:
			panic(fmt.Sprintf("an Enroll was answered %T", v))
		}
	}
	desk.Readmit = func(ctx context.Context, a *wire.Admit) (*wire.Enrolled, error) {
		switch v := s.ask(ctx, admission.Readmit{Admit: a, SkipRead: s.limiter.exceeded(from.Addr(), time.Now())}).(type) {
		case *core.Fault:
			s.refuse(from.Addr(), fmt.Sprintf("refused to renew the certificate of the machine at %v, which calls itself %.63q: %v", from.Addr(), a.Name, v))
			return nil, v
		case admission.Enrolled:
			if !v.Routine {
				s.env.Log(false, fmt.Sprintf("issued a new certificate to %s (%v). A node asks for one if its certificate has expired, or if it has been cut off for long", a.Name, core.NodeID(a.Node)))
			}
			return &wire.Enrolled{Certificate: v.Certificate, Cluster: v.Cluster.ID[:], ClusterName: v.Cluster.Name, Epoch: uint64(v.Cluster.Epoch), Detector: v.Detector}, nil
		default:
			panic(fmt.Sprintf("a Readmit was answered %T", v))
		}
	}
	return desk.Serve(ctx, conn, time.Now())
}

// refuse counts a refusal, and logs it unless its address was logged recently.
func (s *JoinServer) refuse(from netip.Addr, text string) {
	for _, line := range s.limiter.refused(from, time.Now(), text) {
		s.env.Log(false, line)
	}
}

// ask returns the node's reply, or a fault if it is stopping.
func (s *JoinServer) ask(ctx context.Context, q node.Request) any {
	reply, ok := <-s.env.Ask(ctx, q)
	if !ok {
		return core.Faultf(core.CodeBusy, "the member that was asked is stopping").WithHint("ask another member")
	}
	return reply.Body
}
