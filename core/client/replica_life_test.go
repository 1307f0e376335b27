package client_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"hb/core/api"
	"hb/core/client"
	"hb/netutil/nettest"
)

func replicateWith(t *testing.T, m client.StateMachine, o client.ReplicaOptions) *client.Replica {
	t.Helper()
	r, err := direct().ReplicateWith(t.Context(), t.Name(), m, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), direct().DeleteStateMachine(context.Background(), t.Name()) })
	return r
}

// described returns the state machine that is named after the test.
func described(t *testing.T) api.StateMachine {
	t.Helper()
	list, err := direct().StateMachines(t.Context(), t.Name())
	if err != nil {
		t.Fatal(err)
	}
	return list.StateMachines[0]
}

func TestACommandThatArrivesAfterAReadIsNotApplied(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	read, arrived, m := make(chan struct{}), make(chan struct{}), &counter{}
	r := replicate(t, through(t, func(r *http.Request, forward func()) bool {
		if r.Method == "POST" && ctx.Err() == nil {
			body, _ := io.ReadAll(r.Body)
			*r = *r.WithContext(t.Context())
			r.Body = io.NopCloser(bytes.NewReader(body))
			cancel()
			<-read
			defer close(arrived)
		}
		forward()
		return true
	}), m)
	if _, err := r.Propose(ctx, nil); !errors.Is(err, client.ErrUnknownOutcome) {
		t.Error(err)
	}
	if err := r.Read(t.Context(), func() {}); err != nil {
		t.Error(err)
	}
	close(read)
	<-arrived
	before := described(t)
	if err := r.Read(t.Context(), func() {}); err != nil || described(t).Position != before.Position {
		t.Errorf("a second Read writes again, or fails: %v", err)
	}
	mustPropose(t, r, "1")
}

// A manualDeadline is a context whose deadline passes when it is cancelled.
type manualDeadline struct{ context.Context }

func (c manualDeadline) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

func TestACommandThatNeverLeftHasAKnownOutcomeAndACause(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var refusals atomic.Int64
	c := client.New()
	c.Dial = func() (net.Conn, error) {
		if refusals.Load() == 0 || ctx.Err() != nil {
			return direct().Connect()
		}
		if refusals.Add(1) == 9 {
			cancel()
		}
		return client.New("/nowhere").Connect()
	}
	r := replicate(t, c, &counter{})
	refusals.Store(1)
	_ = c.Close()
	_, err := r.Propose(manualDeadline{ctx}, nil)
	if !errors.Is(err, client.ErrTimeout) || !errors.Is(err, client.ErrNoNode) || errors.Is(err, client.ErrUnknownOutcome) {
		t.Error(err)
	}
	mustPropose(t, r, "1")
}

func TestAReplicaStopsAtAVersionThatItDoesNotRead(t *testing.T) {
	state, quiet := &counter{}, func(error) {}
	old, reader := replicate(t, direct(), state), replicateWith(t, &counter{}, client.ReplicaOptions{Reads: 1, Warn: quiet})
	mustPropose(t, reader, "1")
	mustPropose(t, old, "2")
	mustPropose(t, replicateWith(t, &counter{}, client.ReplicaOptions{Reads: 1, Writes: 1, Warn: quiet}), "3")
	<-old.Done()
	if err := reader.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	_, late := direct().Replicate(t.Context(), t.Name(), &counter{})
	for _, err := range []error{old.Err(), old.ReadStale(func() {}), late} {
		if v, ok := errors.AsType[*client.VersionError](err); !ok || v.Version != 1 || state.n != 2 {
			t.Errorf("after %d commands: %v", state.n, err)
		}
	}
	unaware := through(t, func(r *http.Request, forward func()) bool { // as the library of hb 0.4
		r.URL.RawQuery, _, _ = strings.Cut(r.URL.RawQuery, "&reads")
		forward()
		return true
	})
	if _, err := unaware.Replicate(t.Context(), t.Name(), &counter{}); !errors.Is(err, client.ErrBadInput) {
		t.Errorf("a program that knows no versions gets %v", err)
	}
	if err := direct().RewriteStateMachine(t.Context(), t.Name(), &counter{}, client.ReplicaOptions{Reads: 1}, func() error { return nil }); err != nil {
		t.Error(err) // it keeps the version, and is no replica that has come back
	}
	if m := described(t); m.Version != 1 || !m.ReplicaStopped {
		t.Errorf("%+v", m)
	}
	replicateWith(t, &counter{}, client.ReplicaOptions{Reads: 1, Warn: quiet})
	if described(t).Warning != "" {
		t.Errorf("after the upgrade: %+v", described(t))
	}
}

// A flaky counter has no snapshot while it is failing.
type flaky struct {
	counter
	failing atomic.Bool
}

var errNaN = errors.New("unsupported value:\nNaN")

func (f *flaky) Snapshot() ([]byte, error) {
	if f.failing.Load() {
		return nil, errNaN
	}
	return f.counter.Snapshot()
}

func proposeLarge(t *testing.T, r *client.Replica, n int) {
	t.Helper()
	for range n {
		if _, err := r.Propose(t.Context(), make([]byte, client.MaxCommandBytes)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAFailingSnapshotIsReportedAndTriedAgain(t *testing.T) {
	m, warnings := &flaky{}, make(chan error, 9)
	r := replicateWith(t, m, client.ReplicaOptions{Warn: func(err error) { warnings <- err }})
	m.failing.Store(true)
	proposeLarge(t, r, 2)
	if err := <-warnings; !errors.Is(err, errNaN) || !strings.Contains(described(t).Warning, "value: NaN") {
		t.Fatalf("the program gets %v, and the operator %+v", err, described(t))
	}
	m.failing.Store(false)
	nettest.Eventually(t, "the warning ends", func() bool { return described(t).Warning == "" })
}

func TestProgramsThatLiveBrieflyStoreCheckpoints(t *testing.T) {
	r := replicate(t, direct(), &counter{})
	proposeLarge(t, r, 2)
	_ = r.Close()
	if described(t).CommandBytes != 0 {
		t.Errorf("after Close: %+v", described(t))
	}
	proposeLarge(t, replicate(t, through(t, func(r *http.Request, forward func()) bool {
		if !strings.HasSuffix(r.URL.Path, "/checkpoint") { // as if the program had exited before
			forward()
		}
		return true
	}), &counter{}), 5)
	mustPropose(t, replicate(t, direct(), &counter{}), "8")
	if described(t).CommandBytes > 1000 {
		t.Errorf("after the next program's first command: %+v", described(t))
	}
}

func TestARewriteReachesAllReplicasUnlessACommandCameBetween(t *testing.T) {
	r := replicate(t, direct(), &counter{})
	rewrite := func(meanwhile func()) error {
		m := &counter{padding: 300 << 10}
		return direct().RewriteStateMachine(t.Context(), t.Name(), m, client.ReplicaOptions{}, func() error {
			m.n *= 10
			meanwhile()
			return nil
		})
	}
	if err := rewrite(func() {}); !errors.Is(err, client.ErrNotFound) {
		t.Error(err)
	}
	mustPropose(t, r, "1")
	if err := rewrite(func() { mustPropose(t, r, "2") }); !errors.Is(err, client.ErrConflict) {
		t.Error(err)
	}
	if err := rewrite(func() {}); err != nil {
		t.Error(err)
	}
	mustPropose(t, r, strconv.Itoa(2*10+1))
	if r.Rewinds() != 0 {
		t.Errorf("%d rewinds", r.Rewinds())
	}
}
