package handover

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/files/copies"
)

// rosterAge is for how long readers use a roster again.
const rosterAge = 500 * time.Millisecond

// silenceLimit is how long an upload of results to a member may make no progress.
const silenceLimit = 25 * time.Second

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
	worker  bool
	store   *Store
	files   *taskfiles.Manager
	limits  limits

	copier    *taskfiles.Copier
	originals *originals
	allMarked atomic.Bool // no original lacks its mark
	relaying  relaySlots
	site      site
	reminding chan struct{} // has an element for each request of a worker that serveRemind works on
	leaving   chan struct{} // has an element while a leave holds the marks that it has added
	evicting  atomic.Bool   // this member is deleting copies because others have them
	dropped   atomic.Bool   // this member has deleted copies early, and has yet to tell the others
	announced time.Time     // when it last did; only Run uses it
	suspect   atomic.Bool   // some member has, and the auditor has yet to hear of it

	mu       sync.Mutex
	sending  map[core.Fence]*handOver
	roster   taskfiles.Roster
	rosterAt time.Time
	logged   time.Time // when a lack of copies was last logged
}

// limits are the times after which transfers are given up. Tests shorten them.
type limits struct {
	silence time.Duration // of one upload to a member
	forward time.Duration // of a request from member to member
}

// New returns a Service. The caller serves its Routes, and on a member calls Run.
func New(env service.Env, o Options) *Service {
	s := &Service{
		env: env, dataDir: o.DataDir, worker: o.Worker, store: o.Store, files: o.Files,
		limits:    limits{silence: silenceLimit, forward: 10 * time.Second},
		originals: newOriginals(o.DataDir, o.ID), sending: map[core.Fence]*handOver{},
		reminding: make(chan struct{}, maxReminders), leaving: make(chan struct{}, 1),
	}
	affinity := copies.ResultKey(core.Fence(o.ID)) // IDs are random, so workers spread over the members
	s.copier = o.Files.NewCopier(copies.Options{Kind: copies.Results, Worker: o.Worker, Affinity: affinity}, mover{s})
	return s
}

// Routes adds the handlers for members to mux. Package workerlink passes the requests of workers to
// PUT /results and POST /remind, after it has checked them.
func (s *Service) Routes(mux *http.ServeMux) {
	mux.HandleFunc("POST /copies", s.serveHas)
	mux.HandleFunc("POST /originals", s.serveAdopt)
	mux.HandleFunc("POST /release", s.serveRelease)
	if s.worker {
		return
	}
	mux.HandleFunc("PUT /results/{fence}", s.serveUpload)
	mux.HandleFunc("PUT /copies/{fence}", s.serveCopy)
	mux.HandleFunc("GET /copies/{fence}", s.serveRange)
	mux.HandleFunc("POST /recount", s.serveRecount)
	mux.HandleFunc("POST /remind", s.serveRemind)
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
