package commands

import (
	"bytes"
	"context"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
)

// heed hands on those of the signals that the caller of hb has not ignored.
func heed(into chan<- os.Signal, signals ...syscall.Signal) {
	for _, sig := range heeded(signals...) {
		signal.Notify(into, sig)
	}
}

// heeded are those of the signals that the caller of hb has not ignored. What nohup,
// or a script for its background jobs, has ignored stays so, for hb and for what hb
// starts.
func heeded(signals ...syscall.Signal) (left []os.Signal) {
	ignored := ignoredSignals()
	for _, sig := range signals {
		if !ignored.has(sig) {
			left = append(left, sig)
		}
	}
	return left
}

// signalSet has SIGHUP as its lowest bit.
type signalSet uint64

func (s signalSet) has(sig syscall.Signal) bool { return s&(1<<(sig-1)) != 0 }

// ignoredSignals are those that this process ignores. Go's runtime has taken SIGQUIT for
// itself by now, which a shell ignores together with SIGINT.
func ignoredSignals() signalSet {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0
	}
	_, rest, _ := bytes.Cut(status, []byte("\nSigIgn:\t"))
	word, _, _ := bytes.Cut(rest, []byte("\n"))
	n, err := strconv.ParseUint(string(word), 16, 64)
	if err != nil {
		return 0
	}
	set := signalSet(n)
	if set.has(syscall.SIGINT) {
		signal.Ignore(syscall.SIGQUIT)
		set |= 1 << (syscall.SIGQUIT - 1)
	}
	return set
}

// surviveReaders makes writing to a pipe that nobody reads an error instead of the
// end: there may be something to do before that.
func surviveReaders() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// interrupted is an end of hb by ^C. Its error has what there is to say, and the exit
// code for where SIGINT is ignored.
type interrupted struct{ error }

// Unwrap shows the error.
func (i interrupted) Unwrap() error { return i.error }

// byInterrupt is such an end without words.
var byInterrupt = interrupted{exit(128 + int(syscall.SIGINT))}

// endedBy is the end of hb by a signal.
func endedBy(sig syscall.Signal) error {
	if sig == syscall.SIGINT {
		return byInterrupt
	}
	return exit(128 + int(sig))
}

// unlessEnded does something that has to be cleared up after: signals that end hb cancel
// its context first.
func (c *call) unlessEnded(do func(context.Context) error) error {
	limited, cancel := c.waitContext()
	defer cancel()
	ctx, end := context.WithCancelCause(limited)
	defer end(nil)
	signals := make(chan os.Signal, 1)
	heed(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	go func() {
		select {
		case sig := <-signals:
			end(endedBy(sig.(syscall.Signal)))
		case <-ctx.Done():
		}
	}()
	err := do(ctx)
	if err != nil && limited.Err() == nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// raiseInterrupt ends this process by SIGINT, which a shell can tell from an exit
// code: bash stops a script, or a loop, at ^C only if that has ended the command.
func raiseInterrupt() { raise(syscall.SIGINT) }

// raise ends this process by a signal, unless it is ignored.
func raise(sig syscall.Signal) {
	signal.Reset(sig)
	if !ignoredSignals().has(sig) && syscall.Kill(os.Getpid(), sig) == nil {
		<-time.After(time.Second) // it comes within that
	}
}
