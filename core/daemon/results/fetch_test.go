package results

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
	"hb/core/daemon/service/servicetest"
	"hb/core/daemon/taskfiles"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// newKeeper returns the keeper of member 1, with an empty history. Member 2 is at addr, or down
// if addr is invalid.
func newKeeper(t *testing.T, addr netip.AddrPort, applied uint64) *Keeper {
	answer := func(q node.Request) any {
		if _, is := q.(tasks.GetRetention); is {
			return tasks.RetentionView{Self: 1, Applied: applied, Members: []*wire.Agreed{{Row: &wire.Row{Id: 1}}, {Row: &wire.Row{Id: 2}}}}
		}
		view := status.MembersView{Members: []status.MemberView{{ID: 1, Self: true}}}
		if addr.IsValid() {
			view.Members = append(view.Members, status.MemberView{ID: 2, Addr: addr, Status: core.Alive, Agreed: "up"})
		}
		return view
	}
	dial := func(_ context.Context, to netip.AddrPort) (net.Conn, error) { return net.Dial("tcp", to.String()) }
	env, _ := servicetest.NewEnv(t, answer)
	peers := taskfiles.New(taskfiles.Options{Store: blobs.Open(t.TempDir()), Ask: env.Ask, Dial: dial, Context: env.Context, Spawn: env.Go})
	return &Keeper{env: env, dir: t.TempDir(), records: history.NewTasks(history.Memory()), peers: peers}
}

func TestRecordsAreGivenUpOnlyWhenAllMembersHaveAnswered(t *testing.T) {
	peer := func(applied uint64) netip.AddrPort {
		mux := http.NewServeMux()
		mux.HandleFunc("GET /history/{after}/{upTo}", newKeeper(t, netip.AddrPort{}, applied).serveExport)
		server := httptest.NewServer(mux)
		t.Cleanup(server.Close)
		return netip.MustParseAddrPort(server.Listener.Addr().String())
	}
	for _, c := range []struct {
		name    string
		addr    netip.AddrPort
		givenUp bool
	}{
		{"is down", netip.AddrPort{}, false},
		{"is behind", peer(4), false},
		{"lacks them too", peer(9), true},
	} {
		k := newKeeper(t, c.addr, 9)
		k.records.Add(ledger.Moved{After: 5, Index: 9})
		if err := k.fetchMissing(); (err == nil) != c.givenUp || k.records.Fetching() == c.givenUp {
			t.Errorf("the other member %s: error %v, still fetching %v", c.name, err, k.records.Fetching())
		}
	}
}
