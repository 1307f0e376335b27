package daemon

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestNothingInALineOfTheLogMovesATerminal(t *testing.T) {
	var out strings.Builder
	l := newLogger()
	l.line(true, "joined \x1b[31mred\x1b[0m, \u202eturned\u202c, bell\a, wide 名前, bad \xff, line\nwarning: forged")
	l.box.Close()
	l.run(&out)
	if want := "warning: joined \uFFFD[31mred\uFFFD[0m, \uFFFDturned\uFFFD, bell\uFFFD, wide 名前, bad \uFFFD, line\uFFFDwarning: forged\n"; out.String() != want {
		t.Errorf("%q, want %q", out.String(), want)
	}
}

// stuckLog is a log that nobody reads until it is released.
type stuckLog struct {
	release chan struct{}
	got     strings.Builder
}

func (s *stuckLog) Write(b []byte) (int, error) {
	<-s.release
	return s.got.Write(b)
}

func TestALogThatNobodyReadsHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, w := newLogger(), &stuckLog{release: make(chan struct{})}
		ended := make(chan struct{})
		go func() { defer close(ended); l.run(w) }()
		for range 5 * maxLines {
			l.line(true, "x")
		}
		if n := l.box.Len(); n > maxLines {
			t.Fatalf("%d lines wait", n)
		}
		close(w.release)
		l.box.Close()
		select {
		case <-ended:
		case <-time.After(patience):
			t.Fatal("the logger did not end")
		}
		if text := w.got.String(); !strings.HasPrefix(text, "warning: x\n") || !strings.Contains(text, "lines of this log are missing") {
			t.Fatalf("the log has %.60q…", text)
		}
	})
}
