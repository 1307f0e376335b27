package handover

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// A progressReport tells the sender of an archive that its request gets on; see delivery. The
// methods of a nil report do nothing.
type progressReport struct {
	w       http.ResponseWriter
	control *http.ResponseController
	silence time.Duration
	every   time.Duration

	mu      sync.Mutex
	timer   *time.Timer
	moved   bool // since the last report
	waiting bool // for other members, whose transfers have time limits of their own
	stopped bool
}

// reportProgress begins to report. The handler must call stop before it writes its response.
func reportProgress(w http.ResponseWriter, l limits) *progressReport {
	p := &progressReport{w: w, control: http.NewResponseController(w), silence: l.silence, every: l.forward / 5}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = time.AfterFunc(p.every, p.report)
	return p
}

func (p *progressReport) report() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return
	}
	if p.moved || p.waiting {
		_ = p.control.SetWriteDeadline(time.Now().Add(p.silence)) // a connection that has ended needs none
		p.w.WriteHeader(http.StatusProcessing)
	}
	p.moved = false
	p.timer.Reset(p.every)
}

// stop ends the reports, and leaves time for the response.
func (p *progressReport) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	p.timer.Stop()
	_ = p.control.SetWriteDeadline(time.Now().Add(p.silence))
}

// note records progress.
func (p *progressReport) note() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.moved = true
}

// Write discards bytes, and takes them for progress.
func (p *progressReport) Write(b []byte) (int, error) {
	p.note()
	return len(b), nil
}

// setWaiting says whether the request waits for the copies on other members.
func (p *progressReport) setWaiting(waiting bool) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = waiting
}

// reader returns a reader of the request's body that notes progress, and fails if the sender falls silent.
func (p *progressReport) reader(body io.Reader) io.Reader { return &progressReader{p, body} }

type progressReader struct {
	report *progressReport
	body   io.Reader
}

// Read implements io.Reader.
func (r *progressReader) Read(b []byte) (int, error) {
	control := r.report.control
	_ = control.SetReadDeadline(time.Now().Add(r.report.silence))
	n, err := r.body.Read(b)
	if err == io.EOF {
		_ = control.SetReadDeadline(time.Time{}) // or else it would cancel the request
	}
	if n > 0 {
		r.report.note()
	}
	return n, err
}
