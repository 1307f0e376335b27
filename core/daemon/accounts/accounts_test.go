package accounts

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"hb/core"
	"hb/core/daemon/service/servicetest"
	"hb/core/daemon/taskfiles"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/wire"
)

// A fleet has one member for each letter of its states, and the first is the one that searches:
// y has the account, n lacks it, and - does not answer.
type fleet struct {
	states       string
	asked, waits atomic.Int32
}

func (f *fleet) service(t *testing.T) *Service {
	env, _ := servicetest.NewEnv(t, func(q node.Request) any {
		if q.(status.GetMembers).Agreed {
			f.waits.Add(1)
		}
		var view status.MembersView
		for i := range f.states {
			record := &wire.Agreed{Row: &wire.Row{Id: uint64(i)}}
			view.Members = append(view.Members, status.MemberView{ID: core.NodeID(i), Self: i == 0, Status: core.Alive, Record: record, Offer: &wire.Offer{Free: true}})
		}
		return view
	})
	has := func(id core.NodeID) func(context.Context, string) bool {
		return func(_ context.Context, user string) bool {
			f.asked.Add(1)
			return user == "sam & sue" && f.states[id] == 'y'
		}
	}
	call := func(ctx context.Context, to taskfiles.Peer, q taskfiles.Request) (*http.Response, error) {
		if f.states[to.ID] == '-' {
			return nil, errors.New("no route")
		}
		mux := http.NewServeMux()
		New(env, Options{Has: has(to.ID)}).Routes(mux)
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequestWithContext(ctx, q.Method, q.Path, nil))
		return w.Result(), nil
	}
	return New(env, Options{Has: has(0), Call: call})
}

func TestOnlyASearchThatAllMembersDenyIsRepeated(t *testing.T) {
	for _, c := range []struct {
		states       string
		asked, waits int32 // in two searches
	}{
		{"ynn", 1, 0},
		{"ny", 2, 0},
		{"n-n", 2, 0},
		{"nnn", 6, 2},
		{strings.Repeat("n", 40), 80, 2},
	} {
		f := &fleet{states: c.states}
		s := f.service(t)
		for range 2 {
			s.Search(t.Context(), &wire.Spec{Argv: []string{"id"}, By: "sam & sue"})
		}
		if f.asked.Load() != c.asked || f.waits.Load() != c.waits {
			t.Errorf("%s: %d members were asked, and the log was awaited %d times; want %d and %d", c.states, f.asked.Load(), f.waits.Load(), c.asked, c.waits)
		}
	}
}

func TestATaskForAllMachinesAsksEachMember(t *testing.T) {
	f := &fleet{states: "yyn"}
	f.service(t).Search(t.Context(), &wire.Spec{Argv: []string{"id"}, By: "sam & sue", All: true})
	if f.asked.Load() != 3 || f.waits.Load() != 1 {
		t.Errorf("%d members were asked, and the log was awaited %d times; want 3 and 1", f.asked.Load(), f.waits.Load())
	}
}

func TestTasksThatDoNotRunAsTheirSubmitterNeedNoSearch(t *testing.T) {
	f := &fleet{states: "nn"}
	s := f.service(t)
	id := []string{"id"}
	for _, spec := range []*wire.Spec{{Name: "backup", By: "sam"}, {Argv: id, By: "root"}, {Argv: id, By: "ada", User: "sam"}, {Argv: id, By: "sam", Pool: "spot"}} {
		s.Search(t.Context(), spec)
		if f.asked.Load() > 0 {
			t.Fatalf("the members were asked for %v", spec)
		}
	}
}
