package handover

import (
	"context"
	"net/http"
	"sync"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/node/status"
)

const (
	// stallLimit is after how long without progress a hand-over is given up.
	stallLimit = time.Minute
	// rosterAge is for how long a roster is used again. A list of short tasks needs one for each result.
	rosterAge = 500 * time.Millisecond
)

// Options configures a Service.
type Options struct {
	DataDir string
	ID      core.NodeID
	Worker  bool
	Store   *Store
	Files   *taskfiles.Manager
}

// A Service hands over the results of this machine's attempts. On a member it also keeps and reads
// those of other machines. It is safe for concurrent use.
type Service struct {
	env     service.Env
	dataDir string
	id      core.NodeID
	worker  bool
	store   *Store
	files   *taskfiles.Manager
	limits  limits

	sender     sender
	forwarding forwardSlots
	relaying   relaySlots
	repairDue  chan struct{}

	mu       sync.Mutex
	roster   taskfiles.Roster
	rosterAt time.Time
	logged   time.Time // when a lack of copies was last logged
}

// limits are the times after which transfers are given up. Tests shorten them.
type limits struct {
	stall   time.Duration // of a hand-over without any progress
	silence time.Duration // of one upload to a member
	forward time.Duration // of a request from member to member
	retry   time.Duration // the pause between two rounds over the members
}

// New returns a Service. On a member, the caller serves its Routes and calls Run.
func New(env service.Env, o Options) *Service {
	return &Service{
		env: env, dataDir: o.DataDir, id: o.ID, worker: o.Worker, store: o.Store, files: o.Files,
		limits:    limits{stall: stallLimit, silence: 25 * time.Second, forward: 10 * time.Second, retry: time.Second},
		sender:    newSender(),
		repairDue: make(chan struct{}, 1),
	}
}

// Routes adds the handlers for other members to mux. Package workerlink passes the uploads of
// workers to the first, after it has checked them.
func (s *Service) Routes(mux *http.ServeMux) {
	mux.HandleFunc("PUT /results/{fence}", s.serveUpload)
	mux.HandleFunc("PUT /copies/{fence}", s.serveCopy)
	mux.HandleFunc("GET /copies/{fence}", s.serveRange)
	mux.HandleFunc("POST /copies", s.serveHas)
}

// currentRoster returns a recent roster.
func (s *Service) currentRoster(ctx context.Context) (taskfiles.Roster, error) {
	s.mu.Lock()
	roster, fresh := s.roster, time.Since(s.rosterAt) < rosterAge
	s.mu.Unlock()
	if fresh {
		return roster, nil
	}
	roster, err := s.files.Roster(ctx)
	if err != nil {
		return roster, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.roster, s.rosterAt = roster, time.Now()
	return roster, nil
}

// status returns the state of this node, or the zero value if it is stopping.
func (s *Service) status(ctx context.Context) status.View {
	view, _ := (<-s.env.Ask(ctx, status.Get{})).Body.(status.View)
	return view
}

// warnRarely logs a warning, unless it has logged one within the last minute.
func (s *Service) warnRarely(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.logged) >= time.Minute {
		s.logged = time.Now()
		s.env.Log(true, text)
	}
}

// fenceOf returns the fence in the path of a request. If there is none, it refuses the request.
func fenceOf(w http.ResponseWriter, r *http.Request) (core.Fence, bool) {
	fence, err := parseFence(r.PathValue("fence"))
	if err != nil {
		http.Error(w, "expected a fence", http.StatusBadRequest)
	}
	return fence, err == nil
}
