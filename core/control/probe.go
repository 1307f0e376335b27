package control

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"

	"hb/core"
	"hb/core/node"
	"hb/netutil"
)

// This file is the probes' part of the API: its shapes and both halves of it.

// Probed is the shape hb.probe/1.
type Probed struct {
	Schema  string  `json:"schema"`
	Results []Probe `json:"results"`
}

// Probe is how one target was reached.
type Probe struct {
	Target string `json:"target"`
	UDP    Reach  `json:"udp"`
	TCP    Reach  `json:"tcp"`
	Via    []Via  `json:"via"`
	// Pings counts the UDP round trips on the direct link.
	Pings *Pings `json:"pings"`
	// Out is the direction to the target, Back the other one; null: not measured.
	Out  *Direction `json:"out"`
	Back *Direction `json:"back"`
	// Heard says whether any UDP packet came directly from the target during the probe.
	Heard bool `json:"heard"`
	// Unmeasured says why Out and Back cannot be measured with this target; null: they can.
	Unmeasured *string `json:"unmeasured"`
	// AnsweredBy is another node that answered at the target's address; null: none did.
	AnsweredBy *string `json:"answered_by"`
}

// Reach is one way to a node. RTT is null if the node did not answer, Error if it did.
type Reach struct {
	OK    bool     `json:"ok"`
	RTT   *float64 `json:"rtt_seconds"`
	Error *string  `json:"error"`
}

// Via is a way through another member.
type Via struct {
	Node string   `json:"node"`
	OK   bool     `json:"ok"`
	RTT  *float64 `json:"rtt_seconds"`
}

// Mesh is the shape hb.mesh/1: which members heard each other when all pinged each other.
type Mesh struct {
	Schema  string       `json:"schema"`
	Members []MeshMember `json:"members"`
	Pairs   []MeshPair   `json:"pairs"`
}

// MeshMember is one member of a mesh. If it did not report to this node, Answered is false
// and much about it is unknown.
type MeshMember struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Self     bool   `json:"self"`
	Answered bool   `json:"answered"`
	// Unmeasured says why directions to and from it cannot be measured; null: they can.
	Unmeasured *string `json:"unmeasured"`
}

// MeshPair is one direction between two members, by name.
type MeshPair struct {
	From string `json:"from"`
	To   string `json:"to"`
	// Arrives says whether packets from From arrive at To; null: unknown.
	Arrives *bool `json:"arrives"`
	// RTT is the round-trip time of From's ping; null: To did not answer.
	RTT *float64 `json:"rtt_seconds"`
	// Status is To's status as From sees it; null: From did not report it.
	Status *string `json:"status"`
	// Pings counts the round trips that From began; null: it did not report them.
	Pings *Pings `json:"pings"`
	// Packets counts the packets of this direction; null: not measured.
	Packets *Direction `json:"packets"`
}

type probeBody struct {
	Targets []string `json:"targets"`
}

// maxTargets bounds one call of probe.
const maxTargets = 1000

// MaxMesh is how many members can ping each other at once.
const MaxMesh = node.MaxMesh

// probe asks for all targets at once, and answers in their order.
func (s server) probe(r *http.Request) (any, error) {
	var want probeBody
	if err := decode(r, &want); err != nil {
		return nil, err
	}
	if n := len(want.Targets); n == 0 || n > maxTargets {
		return nil, core.Faultf(core.CodeUsage, "%d targets: expected 1 to %d", n, maxTargets)
	}
	members, err := one[node.MembersView](r.Context(), s, node.GetMembers{}) // once for all targets
	if err != nil {
		return nil, err
	}
	out := Probed{Schema: "hb.probe/1", Results: make([]Probe, len(want.Targets))}
	faults := make([]error, len(want.Targets))
	var all sync.WaitGroup
	for i, target := range want.Targets {
		all.Go(func() { out.Results[i], faults[i] = s.probeOne(r.Context(), &members, target, len(want.Targets)) })
	}
	all.Wait()
	for _, err := range faults {
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (s server) probeOne(ctx context.Context, members *node.MembersView, target string, among int) (Probe, error) {
	ask, fault := probeTarget(ctx, members, target)
	if fault != nil {
		return Probe{}, fault
	}
	ask.Among = among
	v, err := one[node.ProbeView](ctx, s, ask)
	return probeOf(v, target), err
}

// probeTarget tells a member from a bare HOST:PORT.
func probeTarget(ctx context.Context, members *node.MembersView, target string) (node.Probe, *core.Fault) {
	host, port, err := net.SplitHostPort(target)
	if err != nil {
		id, fault := members.Find(target)
		return node.Probe{Node: id}, fault
	}
	n, err := net.DefaultResolver.LookupPort(ctx, "udp", port)
	if err != nil || n == 0 {
		return node.Probe{}, core.Faultf(core.CodeUsage, "%.80q is not a port", port)
	}
	addrs, err := netutil.FindHost(ctx, host)
	if err != nil || len(addrs) == 0 {
		return node.Probe{}, core.Faultf(core.CodeUnheard, "the host name %.80q cannot be resolved: %v", host, err)
	}
	return node.Probe{Addr: netip.AddrPortFrom(addrs[0], uint16(n))}, nil
}

// probeMesh has members ping each other: those named, or all.
func (s server) probeMesh(r *http.Request) (any, error) {
	var want probeBody
	if err := decode(r, &want); err != nil {
		return nil, err
	}
	members, err := one[node.MembersView](r.Context(), s, node.GetMembers{})
	if err != nil {
		return nil, err
	}
	var ask node.ProbeMesh
	for _, word := range want.Targets {
		id, fault := members.Find(word)
		if fault != nil {
			return nil, fault
		}
		ask.Members = append(ask.Members, id)
	}
	v, err := one[node.MeshView](r.Context(), s, ask)
	return meshOf(v), err
}

func probeOf(v node.ProbeView, target string) Probe {
	out := Probe{Target: target, UDP: reachOf(v.UDP), TCP: reachOf(v.TCP), Via: []Via{}}
	out.Pings = pingsOf(v.Link.Sent, v.Link.Answered, v.Link.Best, v.Link.Worst, v.UDP.OK)
	out.Out, out.Back, out.Heard = directionOf(v.Link.Out), directionOf(v.Link.Back), v.Link.Heard
	out.Unmeasured, out.AnsweredBy = unmeasured(v.Mode), text(v.AnsweredBy)
	for _, via := range v.Via {
		out.Via = append(out.Via, Via{Node: via.Node, OK: via.OK, RTT: known(via.RTT.Seconds(), via.OK)})
	}
	return out
}

func reachOf(v node.Reach) Reach {
	return Reach{OK: v.OK, RTT: known(v.RTT.Seconds(), v.OK), Error: known(v.Error, !v.OK)}
}

func meshOf(v node.MeshView) Mesh {
	out := Mesh{Schema: "hb.mesh/1", Members: []MeshMember{}, Pairs: []MeshPair{}}
	who := names{}
	for _, m := range v.Members {
		who[m.ID] = m.Name
		out.Members = append(out.Members, MeshMember{ID: m.ID.String(), Name: m.Name, Self: m.Self, Answered: m.Answered, Unmeasured: known(tooOld, m.Old)})
	}
	for _, p := range v.Pairs {
		out.Pairs = append(out.Pairs, MeshPair{
			From: who.of(p.From), To: who.of(p.To), Arrives: known(p.Arrives, p.Known),
			RTT: known(p.RTT.Seconds(), p.RTT >= 0), Status: known(p.Status.String(), p.Status != 0),
			Pings: pingsOf(p.Sent, p.Answered, p.Best, p.Worst, p.RTT >= 0), Packets: directionOf(p.Packets),
		})
	}
	return out
}

// Probe says how targets (names, IDs, HOST:PORT) can be reached.
func (c *Client) Probe(ctx context.Context, targets []string) (*Probed, error) {
	all := &Probed{}
	for some := range slices.Chunk(targets, maxTargets) {
		got, err := post[Probed](ctx, c, "/v1/probe", probeBody{some})
		if err != nil {
			return nil, err
		}
		all.Schema, all.Results = got.Schema, append(all.Results, got.Results...)
	}
	return all, nil
}

// ProbeMesh has members, by name or ID, ping each other; with none, all.
func (c *Client) ProbeMesh(ctx context.Context, members []string) (*Mesh, error) {
	return post[Mesh](ctx, c, "/v1/probe/mesh", probeBody{members})
}
