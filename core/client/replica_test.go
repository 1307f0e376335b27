package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"hb/core/client"
)

// A counter counts commands. Its snapshot is padded with spaces.
type counter struct {
	n, padding int
	broken     error // of Restore
}

func (c *counter) Apply([]byte) []byte {
	c.n++
	return []byte(strconv.Itoa(c.n))
}

func (c *counter) Snapshot() ([]byte, error) {
	return append(bytes.Repeat([]byte(" "), c.padding), strconv.Itoa(c.n)...), nil
}

func (c *counter) Restore(snapshot []byte) (err error) {
	if c.n, err = strconv.Atoi(string(bytes.TrimSpace(snapshot))); err != nil {
		return err
	}
	return c.broken
}

func ExampleClient_Replicate() {
	ctx := context.Background()
	c, err := client.Open()
	if err != nil {
		panic(err)
	}
	state := &counter{}
	replica, err := c.Replicate(ctx, "visits", state)
	if err != nil {
		panic(err)
	}
	defer replica.Close()
	result, err := replica.Propose(ctx, []byte("count"))
	fmt.Println(string(result), err)
	err = replica.Read(ctx, func() { fmt.Println(state.n) })
	fmt.Println(err)
	// Output:
	// 1 <nil>
	// 1
	// <nil>
}

func direct() *client.Client { return client.New(os.Getenv("HB_SOCKET")) }

// replicate returns a replica of the state machine that is named after the test.
func replicate(t *testing.T, c *client.Client, m *counter) *client.Replica {
	t.Helper()
	r, err := c.Replicate(t.Context(), t.Name(), m)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), c.DeleteStateMachine(context.Background(), t.Name()) }) // another replica may have deleted it
	return r
}

func mustPropose(t *testing.T, r *client.Replica, want string) {
	t.Helper()
	if got, err := r.Propose(t.Context(), nil); err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %s", got, err, want)
	}
}

// through returns a client whose requests go to a handler, which passes them to the node by
// calling forward, and returns whether the client gets the answer.
func through(t *testing.T, handle func(r *http.Request, forward func()) bool) *client.Client {
	node := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return direct().Connect() }}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var resp *http.Response
		r.URL.Scheme, r.URL.Host = "http", "hb"
		if !handle(r, func() { resp, _ = node.RoundTrip(r) }) || resp == nil {
			panic(http.ErrAbortHandler)
		}
		defer resp.Body.Close()
		w.WriteHeader(resp.StatusCode)
		_, _ = io.Copy(w, resp.Body) // the client may have gone
	}))
	t.Cleanup(proxy.Close)
	c := client.New()
	c.Dial = func() (net.Conn, error) { return net.Dial("tcp", proxy.Listener.Addr().String()) }
	return c
}

func TestEachCommandIsAppliedOnceAndItsProposerGetsTheResult(t *testing.T) {
	const replicas, callers, each = 3, 8, 40
	var all sync.WaitGroup
	var results sync.Map
	for range replicas {
		r := replicate(t, direct(), &counter{padding: 200 << 10})
		for range callers {
			all.Go(func() {
				for range each {
					got, err := r.Propose(t.Context(), make([]byte, 4<<10))
					if _, twice := results.LoadOrStore(string(got), true); twice || err != nil {
						t.Errorf("got %q, %v", got, err)
					}
				}
			})
		}
	}
	all.Wait()
	mustPropose(t, replicate(t, direct(), &counter{}), strconv.Itoa(replicas*callers*each+1))
	if list, err := direct().StateMachines(t.Context(), t.Name()); err != nil || list.StateMachines[0].Checkpoint == 0 {
		t.Errorf("no checkpoint was stored: %+v, %v", list, err)
	}
}

func TestAProposerThatMissesItsAnswerAndItsBatchGetsTheResult(t *testing.T) {
	other := replicate(t, direct(), &counter{})
	var posts atomic.Int64
	checkpointed := make(chan struct{})
	r := replicate(t, through(t, func(r *http.Request, forward func()) bool {
		if r.Method == "GET" && strings.HasSuffix(r.URL.Path, "/batches") {
			<-checkpointed
		}
		forward()
		if r.Method == "GET" || posts.Add(1) > 1 {
			return true
		}
		defer close(checkpointed)
		mustPropose(t, other, "2")
		if err := other.Checkpoint(t.Context()); err != nil {
			t.Error(err)
		}
		return false
	}), &counter{})
	mustPropose(t, r, "1")
	mustPropose(t, r, "3")
}

func TestAnUnknownOutcomeIsReportedAsSuch(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	r := replicate(t, through(t, func(r *http.Request, forward func()) bool {
		forward()
		if r.Method == "POST" && ctx.Err() == nil {
			cancel()
			return false
		}
		return true
	}), &counter{})
	for _, sent := range []bool{true, false} {
		if _, err := r.Propose(ctx, nil); !errors.Is(err, context.Canceled) || errors.Is(err, client.ErrUnknownOutcome) != sent {
			t.Errorf("sent %v: %v", sent, err)
		}
	}
	mustPropose(t, r, "2")
}

func TestAFullStateMachineRefusesCommandsUntilACheckpointFits(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the limit of a state machine is NOT tested with a real node in this run")
	}
	r, accepted := replicate(t, direct(), &counter{padding: 16 << 20}), 0
	var err error
	for ; err == nil && accepted < 300; accepted++ {
		_, err = r.Propose(t.Context(), make([]byte, client.MaxCommandBytes))
	}
	if !errors.Is(err, client.ErrBusy) || errors.Is(err, client.ErrUnknownOutcome) || !strings.Contains(err.Error(), "the checkpoint has") {
		t.Fatalf("command %d: %v", accepted, err)
	}
	if _, err := replicate(t, direct(), &counter{padding: 16<<20 - 4}).Propose(t.Context(), make([]byte, client.MaxCommandBytes)); err != nil {
		t.Fatal(err)
	}
	mustPropose(t, replicate(t, direct(), &counter{}), strconv.Itoa(accepted+1))
}

func TestAReplicaStartsOverWhenItsStateMachineIsDeleted(t *testing.T) {
	r := replicate(t, direct(), &counter{n: 10})
	mustPropose(t, r, "11")
	if err := direct().DeleteStateMachine(t.Context(), t.Name()); err != nil {
		t.Fatal(err)
	}
	mustPropose(t, r, "11")
	if r.Rewinds() != 1 {
		t.Errorf("%d rewinds", r.Rewinds())
	}
}

func TestAReplicaReportsWhyItCannotWork(t *testing.T) {
	r, broken := replicate(t, direct(), &counter{}), fmt.Errorf("in Restore: %w", client.ErrBusy)
	mustPropose(t, r, "1")
	_, long := r.Propose(t.Context(), make([]byte, client.MaxCommandBytes+1))
	if err := errors.Join(r.Checkpoint(t.Context()), r.Close()); err != nil {
		t.Fatal(err)
	}
	_, closed := r.Propose(t.Context(), nil)
	_, restore := direct().Replicate(t.Context(), t.Name(), &counter{broken: broken})
	_, name := direct().Replicate(t.Context(), "", &counter{})
	_, node := client.New("/nowhere").Replicate(t.Context(), "a", &counter{})
	for _, c := range [][2]error{{long, client.ErrBadInput}, {closed, client.ErrClosed}, {restore, broken}, {name, client.ErrInvalid}, {node, client.ErrNoNode}} {
		if !errors.Is(c[0], c[1]) {
			t.Errorf("got %v, want %v", c[0], c[1])
		}
	}
}
