// Package accounts finds out, before a user's command is submitted, whether a member has that user's account.
//
// A member's offer lists the submitters whose accounts it lacks, and a command that no offer allows is
// refused. But a member looks a user up only when it gets that user's command. So without this package,
// the first command of such a user would be accepted, and would wait for ever.
package accounts

import (
	"context"
	"fmt"
	"iter"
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
	// atOnce is how many members a search asks at the same time.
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

// An answer says whether a member has an account. The values are ordered from no to yes.
type answer int

const (
	missing answer = iota
	undecided
	found
)

// Search asks the members that could run a command for its submitter's account, until one has it. For a
// task with --all, it asks them all. When it returns, this node's log has the offers of those that lack the account.
func (s *Service) Search(ctx context.Context, spec *wire.Spec) {
	asSubmitter := len(spec.Argv) > 0 && spec.By != "root" && !ledger.Closed(spec) && spec.Pool == ""
	if !asSubmitter {
		return
	}
	key := fmt.Sprintf("%q %q %q %t", spec.By, spec.On, spec.Where, spec.All)
	if !s.isDue(key) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, searchLimit)
	defer cancel()
	var result answer
	if spec.All {
		result = s.askEach(ctx, s.candidates(ctx, spec), spec.By)
	} else {
		result = s.findOne(ctx, s.candidates(ctx, spec), spec.By)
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

// findOne asks the first member, and then the others until one has the account. It returns the greatest answer.
func (s *Service) findOne(ctx context.Context, members []status.MemberView, user string) answer {
	result := missing
	for _, batch := range [][]status.MemberView{members[:min(1, len(members))], members[min(1, len(members)):]} {
		for a := range s.answers(ctx, batch, user) {
			if a == found {
				return found
			}
			result = max(result, a)
		}
	}
	return result
}

// askEach asks all members, and returns the least answer.
func (s *Service) askEach(ctx context.Context, members []status.MemberView, user string) answer {
	result := found
	for a := range s.answers(ctx, members, user) {
		result = min(result, a)
	}
	return result
}

// answers asks the members in batches of atOnce, and yields their answers as they arrive. If ctx is
// done before all have answered, it yields undecided and stops.
func (s *Service) answers(ctx context.Context, members []status.MemberView, user string) iter.Seq[answer] {
	return func(yield func(answer) bool) {
		arrived := make(chan answer, atOnce)
		for batch := range slices.Chunk(members, atOnce) {
			for _, m := range batch {
				go func() { arrived <- s.ask(ctx, m, user) }()
			}
			for range batch {
				select {
				case a := <-arrived:
					if !yield(a) {
						return
					}
				case <-ctx.Done():
					yield(undecided)
					return
				}
			}
		}
	}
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
