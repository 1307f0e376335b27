package doctor

import (
	"context"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"time"

	"hb/commands/doctor/judge"
	"hb/core"
	"hb/core/api"
	"hb/core/config"
	"hb/core/enroll"
	"hb/core/linux"
	"hb/core/trust/pki"
	"hb/netutil/proxy"
)

// Plan says what to look at.
type Plan struct {
	// Version is this hb's, Name what the node is or would be called.
	Version, Name string
	// Config is what holds, from the file at Path (empty: there is none) whose
	// Faults are these.
	Config *config.Config
	Path   string
	Faults []string
	// Closed says that the file at Path may not be read by this user.
	Closed bool
	// Owner is the user whose node is looked at, if the files of that are not known:
	// then there is neither Path nor Data. System says that root runs it.
	Owner  string
	System bool
	// Data is the data directory, Sockets are where a node may be.
	Data    string
	Sockets []string
	// Advertise is what the configuration says others shall use; zero: nothing.
	Advertise      netip.AddrPort
	AdvertiseFault string
	// Self is hb's own program, to be run as Canary; empty: the disk is trusted not to
	// hang.
	Self string
	// Host is HOST:PORT of a member that the call names; empty: none.
	Host string
	// Token is the one to try, or TokenFault says why it is none.
	Token      *pki.Token
	TokenFault *core.Fault
	// Census calls on the local network, and says who answered.
	Census func() ([]judge.Neighbour, error)
}

// gathering is one run.
type gathering struct {
	Plan
	facts *judge.Facts
	own   *pki.Credentials // nil: there are none, or they could not be read
	proxy *proxy.Proxy     // of a worker; may be nil
}

// Gather looks at everything; it takes some seconds.
func Gather(ctx context.Context, p Plan) *judge.Facts {
	g := &gathering{Plan: p, facts: &judge.Facts{
		Version: p.Version, Root: os.Geteuid() == 0, User: UserName(os.Geteuid()), Now: time.Now(), Owner: p.Owner,
		NoUnit: !p.System || !HasUnit(),
		Config: &judge.Config{Path: p.Path, Faults: p.Faults, Closed: p.Closed},
	}}
	before := readCounters()
	began := time.Now()
	g.lookAtToken()
	if g.diskHangs(canaryLimit) {
		g.facts.Data = hanging(g.Data)
	} else {
		g.lookAtPlatform()
		g.lookAtData()
		g.lookAtCredentials()
	}
	g.askNode(ctx)
	g.lookAtEnd()
	g.lookAtTasks()
	g.lookAtSharing(ctx)
	g.lookAtBatch(ctx)
	g.lookAtLinks()
	g.facts.Conntrack = readConntrack()
	if g.facts.Worker = g.isWorker(); g.facts.Worker { // it has no port, and uses no UDP
		g.Config.Discover.Beacons, g.facts.Firewall = false, findFirewall(ctx)
		proxies, _ := enroll.FindProxies(g.Config.Cluster.Proxy, g.Data) // the node logs what it ignores
		g.proxy = proxies.Use
		g.facts.Doors = g.tryConnections(ctx, g.doors())
		return g.facts
	}
	if g.own == nil && !g.nodeHere() {
		DefaultToIPv6(g.Config) // the machine has yet to join
	}
	g.lookAtPorts()
	if g.lookAtAddress(); g.facts.OnLoopback() {
		g.Config.Discover.Beacons = false // as for the node itself
	}
	g.facts.Firewall = findFirewall(ctx)
	// What waits for answers waits at the same time.
	doors := g.doors()
	together(
		g.tryInbound,
		g.callLAN,
		g.askARP,
		func() { g.probeMembers(ctx) },
		func() { g.facts.Doors = g.tryConnections(ctx, doors) },
	)
	if len(doors) == 0 { // whoever answered on the local network will do
		g.facts.Doors = g.tryConnections(ctx, g.neighbours())
	}
	g.facts.Counters = readCounters().since(before, time.Since(began), g.port())
	return g.facts
}

// isWorker reports whether this machine is a worker, or is about to become one.
func (g *gathering) isWorker() bool {
	if n := g.facts.Node; n != nil && n.Status != nil {
		return n.Status.Role == api.RoleWorker
	} else if g.own != nil {
		return g.own.IsWorker()
	}
	return g.Token != nil && g.Token.Worker && g.Host != ""
}

func together(all ...func()) {
	var done sync.WaitGroup
	for _, do := range all {
		done.Go(do)
	}
	done.Wait()
}

func (g *gathering) lookAtToken() {
	switch {
	case g.TokenFault != nil:
		g.facts.Token = &judge.Token{Fault: g.TokenFault.Message, Hint: g.TokenFault.Hint}
	case g.Token != nil:
		g.facts.Token = &judge.Token{ID: g.Token.ID(), Expiry: g.Token.Expiry}
	}
}

// UserName is a user's name, or number.
func UserName(uid int) string {
	if u, err := linux.FindUser(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return "user " + strconv.Itoa(uid)
}
