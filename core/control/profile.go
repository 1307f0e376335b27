package control

import (
	"io"
	"net/http"
	"runtime/pprof"
	"runtime/trace"
	"time"

	"hb/core"
)

// maxProfileSeconds bounds a CPU profile or a trace, both of which slow the node down.
const maxProfileSeconds = 300

// serveProfile serves the Go runtime's profiles under the names of net/http/pprof. That package is
// not used because it registers unprotected handlers on http.DefaultServeMux and ignores bad
// parameters. Profiles do not need the node's loop, so they also work when it is stuck.
func serveProfile(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/octet-stream")
	var err error
	switch name := r.PathValue("name"); name {
	case "profile":
		err = recordProfile(w, r, 30, pprof.StartCPUProfile, pprof.StopCPUProfile)
	case "trace":
		err = recordProfile(w, r, 1, trace.Start, trace.Stop)
	case "allocs", "goroutine", "heap", "threadcreate":
		err = writeProfile(w, r, pprof.Lookup(name))
	default:
		err = core.Faultf(core.CodeUnheard, "no profile is named %q", name).WithHint("use profile (CPU), trace, allocs, heap, goroutine or threadcreate")
	}
	if err != nil {
		refuse(w, err)
	}
}

// recordProfile records for the requested number of seconds, or until the client disconnects.
func recordProfile(w http.ResponseWriter, r *http.Request, defaultSeconds uint64, start func(io.Writer) error, stop func()) error {
	seconds, given, err := count(r, "seconds")
	switch {
	case err != nil:
		return err
	case r.URL.Query().Has("debug"):
		return core.Faultf(core.CodeUsage, "a CPU profile or a trace has no text form: leave out debug")
	case !given:
		seconds = defaultSeconds
	case seconds < 1 || seconds > maxProfileSeconds:
		return core.Faultf(core.CodeUsage, "seconds=%d: expected 1 to %d", seconds, maxProfileSeconds)
	}
	duration := time.Duration(seconds) * time.Second
	// Without a deadline, stop would wait forever for a client that does not read.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(duration + answerLimit))
	if err := start(w); err != nil {
		return core.Faultf(core.CodeBusy, "%v", err)
	}
	defer stop()
	select {
	case <-time.After(duration):
	case <-r.Context().Done():
	}
	return nil
}

// writeProfile writes the current state of p.
func writeProfile(w http.ResponseWriter, r *http.Request, p *pprof.Profile) error {
	debug, _, err := count(r, "debug")
	switch {
	case err != nil:
		return err
	case r.URL.Query().Has("seconds"):
		return core.Faultf(core.CodeUsage, "the %s profile takes no seconds", p.Name()).WithHint("fetch it twice, and compare with go tool pprof -base")
	case debug > 2:
		return core.Faultf(core.CodeUsage, "debug=%d: expected 0, 1 or 2", debug)
	case debug > 0:
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	}
	_ = p.WriteTo(w, int(debug)) // fails only if the client has gone
	return nil
}
