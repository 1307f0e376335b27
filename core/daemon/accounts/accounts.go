// Package accounts finds out, before a user's command is submitted, whether a member has that user's account.
//
// A member's offer lists the submitters whose accounts it lacks, and a command that no offer allows is
// refused. But a member looks a user up only when it gets that user's command. So without this package,
// the first command of such a user would be accepted, and would wait for ever.
package accounts

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/node/status"
	"hb/core/wire"
)

const (
	// searchLimit bounds a search. If it runs out, the command is accepted and waits for a member.
	searchLimit = 3 * time.Second
	// atOnce is how many members a search asks at the same time, if the first one lacks the account.
	atOnce = 32
	// foundFor is how long a search that has found the account is not repeated.
	foundFor = 10 * time.Minute
	// undecidedFor is the same for a search in which a member has not answered.
	undecidedFor = 10 * time.Second
)

// Options configures a Service.
type Options struct {
	// Has reports whether this member can run the commands of a user. When it returns, the member's
	// offer in the log should agree with the result.
	Has func(ctx context.Context, user string) bool
	// Call sends a request to another member.
	Call func(context.Context, taskfiles.Peer, taskfiles.Request) (*http.Response, error)
}

// A Service searches the members for accounts, and answers their searches. It is safe for concurrent use.
type Service struct {
	env     service.Env
	options Options

	mu     sync.Mutex
	repeat map[string]time.Time // when a search is due again, by its user and selection of machines
}

// New returns a Service.
func New(env service.Env, o Options) *Service {
	return &Service{env: env, options: o, repeat: map[string]time.Time{}}
}

// Routes adds the handler that answers other members.
func (s *Service) Routes(mux *http.ServeMux) {
	mux.HandleFunc("POST /accounts", func(w http.ResponseWriter, r *http.Request) {
		if !s.options.Has(r.Context(), r.URL.Query().Get("user")) {
			w.WriteHeader(http.StatusGone) // a member without this handler answers 404
		}
	})
}

// An answer says whether a member has an account. A greater answer outweighs a lesser one.
type answer int

const (
	missing answer = iota
	undecided
	found
)

// Search asks the members that could run a command for its submitter's account, until one has it. When it
// returns, this node's log has the offers of those that it has asked.
func (s *Service) Search(ctx context.Context, spec *wire.Spec) {
	asSubmitter := len(spec.Argv) > 0 && spec.By != "root" && !ledger.Closed(spec) && spec.Pool == ""
	if !asSubmitter {
		return
	}
	key := fmt.Sprintf("%q %q %q", spec.By, spec.On, spec.Where)
	if !s.isDue(key) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, searchLimit)
	defer cancel()
	members := s.candidates(ctx, spec)
	result := missing
	for n := 1; len(members) > 0 && result != found; n = min(atOnce, len(members)) {
		result = max(result, s.askAll(ctx, members[:n], spec.By))
		members = members[n:]
	}
	switch result {
	case found:
		s.postpone(key, foundFor)
	case undecided:
		s.postpone(key, undecidedFor)
	case missing:
		<-s.env.Ask(ctx, status.GetMembers{Agreed: true}) // waits for all that is committed
	}
}

// candidates returns the members that are alive and could run a command if they had the account. This
// member is the first, if it is among them.
func (s *Service) candidates(ctx context.Context, spec *wire.Spec) []status.MemberView {
	reply := <-s.env.Ask(ctx, status.GetMembers{})
	view, _ := reply.Body.(status.MembersView)
	members := slices.DeleteFunc(view.Members, func(m status.MemberView) bool {
		return m.Status != core.Alive || !m.Offer.GetFree() || !ledger.MeantFor(spec, m.Record.GetRow())
	})
	if i := slices.IndexFunc(members, func(m status.MemberView) bool { return m.Self }); i > 0 {
		members[0], members[i] = members[i], members[0]
	}
	return members
}

// askAll asks several members at once, and returns the greatest answer as soon as that is certain.
func (s *Service) askAll(ctx context.Context, members []status.MemberView, user string) answer {
	answers := make(chan answer, len(members))
	for _, m := range members {
		go func() { answers <- s.ask(ctx, m, user) }()
	}
	result := missing
	for i := 0; i < len(members) && result != found; i++ {
		select {
		case a := <-answers:
			result = max(result, a)
		case <-ctx.Done():
			return undecided
		}
	}
	return result
}

func (s *Service) ask(ctx context.Context, m status.MemberView, user string) answer {
	if m.Self {
		if s.options.Has(ctx, user) {
			return found
		}
		return missing
	}
	request := taskfiles.Request{Method: http.MethodPost, Path: "/accounts?user=" + url.QueryEscape(user)}
	response, err := s.options.Call(ctx, taskfiles.PeerOf(m), request)
	if err != nil {
		return undecided
	}
	_ = response.Body.Close() // the status is the whole answer
	switch response.StatusCode {
	case http.StatusOK:
		return found
	case http.StatusGone:
		return missing
	}
	return undecided
}

func (s *Service) isDue(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().After(s.repeat[key])
}

// maxPostponed bounds the memory for searches that are not due, since users choose the selections.
const maxPostponed = 1024

func (s *Service) postpone(key string, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.repeat) >= maxPostponed {
		clear(s.repeat)
	}
	s.repeat[key] = time.Now().Add(d)
}
