package taskfiles

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"hb/core"
	"hb/core/files/transfer"
	"hb/core/node/status"
)

const (
	// callsToWorker is how many requests a worker gets at a time.
	callsToWorker = 8
	// DiskPatience is the patience for a peer that may have to read much of its disk between two bytes.
	DiskPatience = 15 * time.Minute
	// workerPatience replaces it for a worker, which is trusted less.
	workerPatience = 5 * time.Minute
	// downAge is for how long a list of the members that are down is used again.
	downAge = time.Second
)

// A Request is one to another machine. Its Options say when it is given up.
type Request struct {
	Method string // GET if it is empty
	Path   string // with the query
	Header http.Header
	Body   io.Reader
	transfer.Options
}

// Call sends a request to a member or a worker. The caller must close the body of the response.
func (m *Manager) Call(ctx context.Context, to Peer, q Request) (*http.Response, error) {
	client := m.Fetcher.Client()
	host := to.Addr.String()
	if to.worker {
		client = m.workers
		host = to.ID.String()
	}
	q.IsDown = m.downCheck(to)
	r, err := http.NewRequestWithContext(transfer.WithOptions(ctx, q.Options), q.Method, "http://"+host+q.Path, q.Body)
	if err != nil {
		return nil, err
	}
	if q.Header != nil {
		r.Header = q.Header
	}
	return client.Do(r)
}

// workerClient returns a client whose hosts are the IDs of workers.
func workerClient(dial func(context.Context, core.NodeID) (net.Conn, error)) *http.Client {
	return transfer.NewClient(transfer.Network{Dial: func(ctx context.Context, host string) (net.Conn, error) {
		id, err := core.ParseNodeID(strings.TrimSuffix(host, ":80"))
		if err != nil {
			return nil, err
		}
		return dial(ctx, id)
	}}, callsToWorker)
}

func isUp(v status.MemberView) bool { return v.Status == core.Alive || v.Status == core.Suspect }

// downCheck returns a function that reports whether a peer is no longer up at its address.
func (m *Manager) downCheck(p Peer) func() bool {
	return func() bool {
		view, _ := ask[status.MembersView](m.o.Context, m, status.GetMembers{Of: []core.NodeID{p.ID}}) // empty if the node is stopping
		i := slices.IndexFunc(view.Members, func(v status.MemberView) bool { return v.ID == p.ID && v.Addr == p.Addr })
		return i < 0 || !isUp(view.Members[i])
	}
}

// contextFor returns the context for a request that the Fetcher sends to a peer.
func (m *Manager) contextFor(ctx context.Context, p Peer) context.Context {
	return transfer.WithOptions(ctx, transfer.Options{IsDown: m.downCheck(p)})
}

// addressBook caches the members by their addresses, because many pieces may wait at once.
type addressBook struct {
	mu      sync.Mutex
	read    time.Time
	members map[netip.AddrPort]status.MemberView
}

// memberAt returns the member at an address. Of several, it prefers one that is up.
func (m *Manager) memberAt(addr netip.AddrPort) (v status.MemberView, ok bool) {
	book := &m.addresses
	book.mu.Lock()
	defer book.mu.Unlock()
	if time.Since(book.read) >= downAge {
		view, _ := ask[status.MembersView](m.o.Context, m, status.GetMembers{}) // empty if the node is stopping
		book.read = time.Now()
		book.members = map[netip.AddrPort]status.MemberView{}
		for _, v := range view.Members {
			if _, taken := book.members[v.Addr]; !taken || isUp(v) {
				book.members[v.Addr] = v
			}
		}
	}
	v, ok = book.members[addr]
	return v, ok
}

// isDownAt reports whether the member at an address is known to be down.
func (m *Manager) isDownAt(addr netip.AddrPort) bool {
	v, ok := m.memberAt(addr)
	return ok && !isUp(v)
}
