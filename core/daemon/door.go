package daemon

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/enroll"
	"hb/core/node"
	"hb/core/node/admission"
	"hb/core/wire"
)

// stranger answers a machine without a certificate the one question that it may
// ask.
func (d *daemon) stranger(ctx context.Context, from netip.AddrPort, conn *tls.Conn) error {
	desk := enroll.Desk{Program: d.options.Version}
	desk.Try = func(ctx context.Context, a *wire.Admit) error {
		f, is := d.door(ctx, admission.TryEnroll{Admit: a, SkipRead: d.knocks.tooMany(from.Addr(), time.Now())}).(*core.Fault)
		if !is {
			return nil
		}
		d.turnAway(from.Addr(), fmt.Sprintf("hb doctor on the machine at %v asked whether it could join, and could not: %v", from.Addr(), f))
		return f
	}
	desk.Admit = func(ctx context.Context, a *wire.Admit) (*wire.Enrolled, error) {
		switch v := d.door(ctx, admission.Enroll{Admit: a, SkipRead: d.knocks.tooMany(from.Addr(), time.Now())}).(type) {
		case *core.Fault:
			d.turnAway(from.Addr(), fmt.Sprintf("refused to let the machine at %v join as %.63q: %v", from.Addr(), a.Name, v))
			return nil, v
		case admission.Enrolled:
			d.logger.line(false, fmt.Sprintf("let %s (%v) join, from %v", a.Name, core.NodeID(a.Node), from.Addr()))
			return &wire.Enrolled{Certificate: v.Certificate, Cluster: v.Cluster.ID[:], ClusterName: v.Cluster.Name, Epoch: uint64(v.Cluster.Epoch), Detector: v.Detector, ForgetAfterNanos: int64(v.ForgetAfter), Replaced: v.Replaced}, nil
		default:
			panic(fmt.Sprintf("an Enroll was answered %T", v))
		}
	}
	desk.Readmit = func(ctx context.Context, a *wire.Admit) (*wire.Enrolled, error) {
		switch v := d.door(ctx, admission.Readmit{Admit: a, SkipRead: d.knocks.tooMany(from.Addr(), time.Now())}).(type) {
		case *core.Fault:
			d.turnAway(from.Addr(), fmt.Sprintf("refused to renew the certificate of the machine at %v, which calls itself %.63q: %v", from.Addr(), a.Name, v))
			return nil, v
		case admission.Enrolled:
			d.logger.line(false, fmt.Sprintf("gave %s (%v) another certificate: the one before had expired, or its node had long heard of no member", a.Name, core.NodeID(a.Node)))
			return &wire.Enrolled{Certificate: v.Certificate, Cluster: v.Cluster.ID[:], ClusterName: v.Cluster.Name, Epoch: uint64(v.Cluster.Epoch), Detector: v.Detector}, nil
		default:
			panic(fmt.Sprintf("a Readmit was answered %T", v))
		}
	}
	return desk.Serve(ctx, conn, time.Now())
}

// turnAway counts a machine that was not let in, and says so now and then.
func (d *daemon) turnAway(from netip.Addr, text string) {
	for _, line := range d.knocks.refused(from, time.Now(), text) {
		d.logger.line(false, line)
	}
}

// door has the node answer what a stranger asks.
func (d *daemon) door(ctx context.Context, q node.Request) any {
	reply, ok := <-d.Ask(ctx, q)
	if !ok {
		return core.Faultf(core.CodeBusy, "the member that was asked is stopping").WithHint("ask another member")
	}
	return reply.Body
}
