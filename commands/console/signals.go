package console

import (
	"bytes"
	"context"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
)

// Notify is signal.Notify for those signals that hb's parent has not ignored.
func Notify(into chan<- os.Signal, signals ...syscall.Signal) {
	for _, sig := range NotIgnored(signals...) {
		signal.Notify(into, sig)
	}
}

// NotIgnored returns those signals that hb's parent has not ignored. What nohup or a shell has
// ignored stays ignored, also for hb's children.
func NotIgnored(signals ...syscall.Signal) (left []os.Signal) {
	ignored := ignoredSignals()
	for _, sig := range signals {
		if !ignored.has(sig) {
			left = append(left, sig)
		}
	}
	return left
}

// signalSet is a bit mask, with SIGHUP as the lowest bit.
type signalSet uint64

func (s signalSet) has(sig syscall.Signal) bool { return s&(1<<(sig-1)) != 0 }

// ignoredSignals returns the signals that this process ignores. Shells ignore SIGQUIT together
// with SIGINT, but the Go runtime has undone that, so it is ignored again here.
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

// SurviveSIGPIPE makes a write to a closed pipe return an error instead of ending the process.
func SurviveSIGPIPE() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// Interrupted is the error of a command that ^C has ended. Err gives the message, and the exit
// code if SIGINT is ignored.
type Interrupted struct{ Err error }

// Error returns the message of Err.
func (i Interrupted) Error() string { return i.Err.Error() }

// Unwrap returns Err.
func (i Interrupted) Unwrap() error { return i.Err }

// ErrInterrupted is an Interrupted without a message.
var ErrInterrupted = Interrupted{Exit(128 + int(syscall.SIGINT))}

// SignalError returns the error with which a command ends after sig.
func SignalError(sig syscall.Signal) error {
	if sig == syscall.SIGINT {
		return ErrInterrupted
	}
	return Exit(128 + int(sig))
}

// RaiseInterrupt ends this process by SIGINT. Bash stops a script at ^C only if the command
// has died of that signal.
func RaiseInterrupt() { Raise(syscall.SIGINT) }

// Raise ends this process by a signal, unless it is ignored.
func Raise(sig syscall.Signal) {
	signal.Reset(sig)
	if !ignoredSignals().has(sig) && syscall.Kill(os.Getpid(), sig) == nil {
		<-time.After(time.Second) // it comes within that
	}
}

// UntilInterrupt returns a context that SIGINT cancels, with the error that ends hb as its cause.
func UntilInterrupt(parent context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(parent)
	signals := make(chan os.Signal, 1)
	Notify(signals, syscall.SIGINT)
	go func() {
		select {
		case <-signals:
			cancel(SignalError(syscall.SIGINT))
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		cancel(nil)
	}
}
