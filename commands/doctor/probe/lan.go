package probe

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/config"
	"hb/core/wire"
	"hb/netutil"
	"hb/netutil/datagram"
)

const (
	// CensusTime is how long answers are waited for by default; meanwhile there
	// are censusCalls, because datagrams may be lost.
	CensusTime  = 1500 * time.Millisecond
	censusCalls = 3
)

// lanNodes is the shape hb.lan/1.
type lanNodes struct {
	Schema string    `json:"schema"`
	Nodes  []LANNode `json:"nodes"`
}

// LANNode is a node that answered a census.
type LANNode struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"`
	// Cluster is how the cluster's ID begins; null: it is in none yet.
	Cluster *string `json:"cluster"`
	Version string  `json:"version"`
	RTT     float64 `json:"rtt_seconds"`

	source string // where its answer came from
}

// PrintLAN prints the result of a Census. It returns exit code 1 if that is empty.
func PrintLAN(c *console.Console, nodes []LANNode) error {
	found := lanNodes{Schema: "hb.lan/1", Nodes: nodes}
	t := &render.Table{Header: []string{"NAME", "ID", "ADDRESS", "CLUSTER", "VERSION", "RTT"}, Shrink: []string{"VERSION"}, Drop: []string{"ID", "RTT"}}
	var records []any
	for _, n := range found.Nodes {
		t.Rows = append(t.Rows, []string{n.Name, n.ID, n.Address, render.Text(n.Cluster), n.Version, render.RTT(&n.RTT)})
		records = append(records, render.Record("hb.lan-node/1", n))
	}
	if err := c.Print(found, records, t); err != nil {
		return err
	}
	if len(found.Nodes) == 0 {
		fmt.Fprintln(c.Stderr, "hb: no node answers on the local network; nodes on loopback, or without beacons, never do")
		return console.Exit(1)
	}
	return nil
}

// openCensus opens a socket as the configuration says.
func openCensus(conf *config.Config) (*datagram.Beacon, error) {
	on, err := netutil.Interfaces(conf.Node.Interface)
	if err != nil {
		return nil, core.Faultf(core.CodeUsage, "%v", err)
	}
	var group netip.Addr
	if conf.Discover.Multicast != "" {
		if group, err = netip.ParseAddr(conf.Discover.Multicast); err != nil {
			return nil, core.Faultf(core.CodeUsage, "discover.multicast = %q: %v", conf.Discover.Multicast, err)
		}
	}
	beacon, err := datagram.DialBeacon(conf.Discover.Port, group, on)
	if err != nil {
		return nil, core.Faultf(core.CodeIO, "cannot send to the local network: %v", err)
	}
	return beacon, nil
}

// Census broadcasts a few times on the local network, and returns the nodes that answer within
// wait.
func Census(conf *config.Config, wait time.Duration) ([]LANNode, error) {
	beacon, err := openCensus(conf)
	if err != nil {
		return nil, err
	}
	defer beacon.Close()
	var sent [censusCalls]time.Time
	first := rand.Uint64()
	call := wire.Packet{Kind: wire.KindCensus, From: core.NodeID(rand.Uint64() | 1)}
	type answer struct {
		wire.Packet
		from netip.AddrPort
	}
	answers := make(chan answer)
	over := make(chan struct{})
	go func() {
		for {
			got, err := beacon.Read()
			var p wire.Packet
			if err == nil && wire.DecodePacket(&p, got.Data) != nil {
				continue
			}
			if err != nil {
				return
			}
			select {
			case answers <- answer{p, got.From}:
			case <-over:
				return
			}
		}
	}()
	defer close(over)
	end, again := time.After(wait), time.NewTicker(wait/censusCalls)
	defer again.Stop()
	calls := 0
	send := func() {
		if calls < censusCalls {
			call.Nonce, sent[calls] = first+uint64(calls), time.Now()
			_ = beacon.Send(wire.AppendPacket(nil, &call)) // one interface of several may be down
			calls++
		}
	}
	send()
	nodes := map[core.NodeID]LANNode{}
	for {
		select {
		case <-again.C:
			send()
		case p := <-answers:
			if round := p.Nonce - first; p.Kind == wire.KindCensusAnswer && len(p.News) == 1 && p.News[0].Addr.IsValid() && round < uint64(calls) {
				if _, known := nodes[p.From]; !known {
					nodes[p.From] = nodeOf(&p.Packet, p.from, time.Since(sent[round]))
				}
			}
		case <-end:
			return sortedNodes(nodes), nil
		}
	}
}

// Contacts is Census for a caller that wants to connect. A node that has answered from
// another address than it advertises is listed a second time, at the end, with that address:
// a founder cannot know that nobody reaches its NAT card until a member has joined.
func Contacts(conf *config.Config, wait time.Duration) ([]LANNode, error) {
	nodes, err := Census(conf, wait)
	for _, n := range nodes {
		if n.source != n.Address {
			n.Address = n.source
			nodes = append(nodes, n)
		}
	}
	return nodes, err
}

// NameOwnCluster gives the nodes of this node's cluster the ID that hb status prints. After a
// recovery, datagrams carry another.
func NameOwnCluster(ctx context.Context, cl *client.Client, nodes []LANNode) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	members, err := cl.Members(ctx)
	if err != nil {
		return
	}
	tag, id := namesOf(members.Cluster)
	for i := range nodes {
		if tag != "" && render.Text(nodes[i].Cluster) == tag {
			nodes[i].Cluster = &id
		}
	}
}

// namesOf returns a cluster's tag in datagrams and the prefix of its ID, or "" if there is no
// cluster.
func namesOf(cluster api.Cluster) (tag, id string) {
	whole, err := core.ParseClusterID(render.Text(cluster.ID))
	if err != nil {
		return "", ""
	}
	var number, random uint64
	_, _ = fmt.Sscanf(render.Text(cluster.Epoch), "%d-%x", &number, &random) // the first epoch has no text, and is 0
	return wire.TagOf(whole, core.Epoch(number<<48|random)).String(), wire.TagOf(whole, 0).String()
}

func nodeOf(p *wire.Packet, from netip.AddrPort, took time.Duration) LANNode {
	row := &p.News[0]
	n := LANNode{ID: p.From.String(), Name: string(row.Name), Address: row.Addr.String(), Version: string(row.Version), RTT: took.Seconds(), source: from.String()}
	if !p.Cluster.IsZero() {
		tag := p.Cluster.String()
		n.Cluster = &tag
	}
	return n
}

func sortedNodes(nodes map[core.NodeID]LANNode) []LANNode {
	list := []LANNode{}
	for _, n := range nodes {
		list = append(list, n)
	}
	slices.SortFunc(list, func(a, b LANNode) int {
		return cmp.Or(cmp.Compare(render.Text(a.Cluster), render.Text(b.Cluster)), cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return list
}
