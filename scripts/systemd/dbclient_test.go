package systemd

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// A dbClient is psql or redis-cli, kept running to answer one line with one line.
type dbClient struct {
	argv    func() []string
	cmd     *exec.Cmd
	in      io.Writer
	answers chan string
}

// ask returns the answer to a line, or "" if none comes in time. After that the program
// is started anew.
func (c *dbClient) ask(line string, limit time.Duration) string {
	if c.cmd == nil && c.start() != nil {
		return ""
	}
	if _, err := fmt.Fprintln(c.in, line); err == nil {
		select {
		case answer, ok := <-c.answers:
			if ok {
				return answer
			}
		case <-time.After(limit):
		}
	}
	c.close()
	return ""
}

func (c *dbClient) start() error {
	argv := c.argv()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	answers := make(chan string)
	go func() {
		defer close(answers)
		lines := bufio.NewScanner(out)
		for lines.Buffer(nil, 64<<20); lines.Scan(); {
			answers <- lines.Text()
		}
	}()
	c.cmd, c.in, c.answers = cmd, in, answers
	return nil
}

func (c *dbClient) close() {
	if c.cmd == nil {
		return
	}
	_ = c.cmd.Process.Kill() // it may have ended
	for range c.answers {
	}
	_ = c.cmd.Wait() // killed
	c.cmd = nil
}

// A dbLoad writes numbered rows to a pair's address all the time, and watches its two
// machines for a moment at which both are the primary.
type dbLoad struct {
	mu      sync.Mutex
	acked   map[int]time.Time // rows that were committed, and when
	latest  time.Time
	doubled []time.Time
}

// write adds rows until ctx ends.
func (l *dbLoad) write(ctx context.Context, c *dbClient, insert string) {
	defer c.close()
	for row := 1; ctx.Err() == nil; row++ {
		pause := 20 * time.Millisecond
		if c.ask(fmt.Sprintf(insert, row), 2*time.Second) == "1" {
			l.mu.Lock()
			l.latest = time.Now()
			l.acked[row] = l.latest
			l.mu.Unlock()
		} else {
			c.close()
			pause *= 10
		}
		<-time.After(pause)
	}
}

// watch asks both machines for their role until ctx ends. If a is the primary before and after b
// is found to be, there were two.
func (l *dbLoad) watch(ctx context.Context, a, b *dbClient, isPrimary string) {
	defer a.close()
	defer b.close()
	primary := func(c *dbClient) bool {
		answer := c.ask(isPrimary, 500*time.Millisecond)
		if !strings.HasPrefix(answer, "role ") {
			c.close()
		}
		return answer == "role master"
	}
	for ctx.Err() == nil {
		if primary(a) && primary(b) && primary(a) {
			l.mu.Lock()
			l.doubled = append(l.doubled, time.Now())
			l.mu.Unlock()
		}
		<-time.After(250 * time.Millisecond)
	}
}

func (l *dbLoad) lastCommit() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.latest
}

// lost returns when the rows were committed that the database lacks, of those committed before
// it was read, and forgets them.
func (l *dbLoad) lost(have map[int]bool, read time.Time) []time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	var times []time.Time
	for row, at := range l.acked {
		if !have[row] && at.Before(read) {
			times = append(times, at)
			delete(l.acked, row)
		}
	}
	return times
}
