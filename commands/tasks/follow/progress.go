package follow

import (
	"fmt"
	"io"
	"sync"
	"time"

	"hb/commands/console"
	"hb/commands/render"
)

// progress is the progress bar of a task with elements.
type progress struct {
	stderr io.Writer
	begun  time.Time // when hb began to wait

	mutex               sync.Mutex // guards the rest against the ticker
	bar                 *console.Bar
	done, failed, total int
	running             time.Time // since when the rate is measured
	doneBefore          int       // at that time
	estimate            *estimate // nil unless the lines have sizes that differ, and are known here
	unequal             bool      // they differ, but are not known here
}

func newProgress(c *console.Console, total int) *progress {
	return &progress{stderr: c.Stderr, begun: time.Now(), bar: c.NewBar(), total: total}
}

// Write writes to the standard error in the place of the bar.
func (p *progress) Write(b []byte) (int, error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.bar.Clear()
	return p.stderr.Write(b)
}

// startTicker draws the bar every second, after calling refresh unless that is nil. stop erases it.
func (p *progress) startTicker(refresh func()) (stop func()) {
	if !p.bar.Visible() && refresh == nil {
		return func() {}
	}
	quit := make(chan struct{})
	go func() {
		for {
			select {
			case <-time.After(time.Second):
				if refresh != nil {
					refresh()
				}
				p.mutex.Lock()
				p.show()
				p.mutex.Unlock()
			case <-quit:
				return
			}
		}
	}()
	return func() {
		quit <- struct{}{}
		p.bar.Clear()
	}
}

// show draws the bar, with an estimate of the remaining time.
func (p *progress) show() {
	if !p.bar.Visible() || p.total == 0 || time.Since(p.begun) < console.BarDelay {
		return
	}
	text := fmt.Sprintf("%d of %d", p.done, p.total)
	if p.failed > 0 {
		text += fmt.Sprintf(", %d failed", p.failed)
	}
	if left, ok := p.timeLeft(); ok {
		text += ", " + render.Duration(left) + " left"
	}
	p.bar.Show(float64(p.done)/float64(p.total), text)
}

// timeLeft estimates the remaining time. It reports false if hb cannot tell.
func (p *progress) timeLeft() (time.Duration, bool) {
	ended := p.done - p.doneBefore
	switch {
	case ended <= 0 || p.running.IsZero() || p.unequal:
		return 0, false
	case p.estimate != nil:
		return p.estimate.left()
	}
	return time.Duration(float64(time.Since(p.running)) / float64(ended) * float64(p.total-p.done)), true
}
