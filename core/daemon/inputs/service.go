package inputs

import (
	"context"
	"io"
	"net/http"
	"sync"

	"hb/core/bundle"
	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/wire"
)

// The connections to a member are few, and other transfers need them, too.
const (
	// ownReads is how many results of members a member reads at a time for its own attempts.
	ownReads = 8
	// poolReads is how many it reads on each route that begins or ends in a pool.
	poolReads = 4
)

// Options configures a Service.
type Options struct {
	Worker bool
	Files  *taskfiles.Manager
	// Left opens what the last attempt of a task has left, as in control.Files.
	Left func(context.Context, *wire.Task, control.FileQuery) (io.ReadCloser, error)
}

// A Service implements taskfiles.Inputs. It is safe for concurrent use.
type Service struct {
	env     service.Env
	o       Options
	sources sourceCache

	mu    sync.Mutex
	slots map[route]chan struct{} // with an element for each open read
}

// New returns a Service. On a member, the caller serves its Routes.
func New(env service.Env, o Options) *Service {
	return &Service{env: env, o: o, slots: map[route]chan struct{}{{}: make(chan struct{}, ownReads)}}
}

// Routes adds the handler for workers to mux. Package workerlink passes their requests on, after it has
// checked them.
func (s *Service) Routes(mux *http.ServeMux) {
	if !s.o.Worker {
		mux.HandleFunc("GET /inputs", s.serve)
	}
}

// An unpacker takes one bundle of an attempt's inputs.
type unpacker = func(bundle.Graft, io.Reader) error

// Each implements taskfiles.Inputs.
func (s *Service) Each(ctx context.Context, a taskfiles.Attempt, unpack unpacker) error {
	if s.o.Worker {
		return s.request(ctx, a, unpack)
	}
	p, err := s.plan(ctx, a.Task)
	if err != nil {
		return err
	}
	return p.run(ctx, "", unpack)
}

// A route names the pool that has made some inputs, and the pool that takes them. "" stands for the members. Each
// route has its own slots, so that a worker which sends or reads slowly delays no task that does not involve its pool.
type route struct{ from, to string }

// slotsOf returns the slots for the reads on a route.
func (s *Service) slotsOf(r route) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.slots[r] == nil {
		s.slots[r] = make(chan struct{}, poolReads)
	}
	return s.slots[r]
}

// passing returns the error for a cause that may pass, so that the attempt is given back.
func passing(cause error) *taskfiles.InputError { return &taskfiles.InputError{Why: cause.Error()} }
