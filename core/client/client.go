package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/config/paths"
)

// retryPause is how long a client waits before it asks a node again that was
// there and is not.
const retryPause = 200 * time.Millisecond

// goneAfter is how long a node is away before whoever waits for it is told: a restart
// takes less.
const goneAfter = 3 * time.Second

// maxErrorBody is how many bytes of an error response the client reads.
const maxErrorBody = 256 << 10

// Client asks a node over the first of its sockets that answers. Its methods
// give a *core.Fault: CodeNoNode when nobody is there, CodeTimeout when the
// context's deadline passes first, or what the node said. A cancelled context
// gives context.Canceled.
type Client struct {
	sockets   []string
	transport *http.Transport // connects to them, whatever host a URL names
	met       atomic.Bool     // a node has answered
	told      atomic.Bool     // Gone was called since a node last served a request
	// Dial, if it is set, connects to the node in the place of its sockets; its faults are
	// given as they are.
	Dial func() (net.Conn, error)
	// Dialed, if it is set, is shown each connection when it is made.
	Dialed func(net.Conn)
	// NoReconnect makes streams and waits end when the node does; else they go
	// on when it is back.
	NoReconnect bool
	// AwaitLeader repeats a change that fails with ErrNoQuorum, while the context's deadline
	// leaves time for another attempt. Without a deadline it has no effect.
	AwaitLeader bool
	// Gone, if it is set, is called with the reason when a wait goes on although its
	// node is away: once each time, after some seconds.
	Gone func(error)
	// Starting, if it is set, says how a node is started here, for the hint when
	// none answers.
	Starting func() string
}

// New makes a client for the sockets, tried in this order. It connects
// when it is first asked something.
func New(sockets ...string) *Client {
	c := &Client{sockets: sockets}
	dial := func(context.Context, string, string) (net.Conn, error) { return c.dial() }
	c.transport = &http.Transport{DialContext: dial, DisableCompression: true}
	return c
}

// Close closes the client's idle connections. Calls that are under way go on, and a later
// call connects again.
func (c *Client) Close() error {
	c.transport.CloseIdleConnections()
	return nil
}

// lost is the fault of a node that went away before it had answered.
type lost struct{ *core.Fault }

// Unwrap shows the fault.
func (l lost) Unwrap() error { return l.Fault }

func get[T any](ctx context.Context, c *Client, path string) (*T, error) {
	return call[T](ctx, c, http.MethodGet, path, nil)
}

func post[T any](ctx context.Context, c *Client, path string, body any) (*T, error) {
	b, err := encode(body)
	if err != nil {
		return nil, err
	}
	if body == nil {
		b = []byte{}
	}
	return call[T](ctx, c, http.MethodPost, path, b)
}

// encode writes a request. Text that is not UTF-8 is refused: the encoder would change
// it, and two keys might become one.
func encode(body any) ([]byte, error) {
	b, err := jsonv2.Marshal(said(reflect.ValueOf(body)),
		json.DefaultOptionsV1(),
		json.ReportErrorsWithLegacySemantics(false),
		jsontext.AllowInvalidUTF8(false),
		jsontext.EscapeForHTML(false), // six bytes for each < or & could make a valid task too big to send
	)
	if bad, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		field := strings.TrimPrefix(string(bad.JSONPointer), "/")
		return nil, core.Faultf(core.CodeBadInput, "the text for %q is not UTF-8, as names, keys and tags must be", field)
	}
	if err != nil {
		return nil, core.Faultf(core.CodeInternal, "%v", err)
	}
	return b, nil
}

// said is a request without the fields that say nothing. A node refuses a field that it
// does not know, and may be of an older version than this program: it runs on while the
// package is upgraded.
func said(body reflect.Value) any {
	switch {
	case !body.IsValid():
		return nil
	case body.Kind() != reflect.Struct:
		return body.Interface()
	}
	fields := map[string]any{}
	for of, value := range body.Fields() {
		if name, _, _ := strings.Cut(of.Tag.Get("json"), ","); name != "-" && !value.IsZero() {
			fields[name] = said(value)
		}
	}
	return fields
}

// call makes one request and reads its one answer.
func call[T any](ctx context.Context, c *Client, method, path string, body []byte) (*T, error) {
	began := time.Now()
	b, err := c.read(ctx, method, path, body)
	for c.AwaitLeader && method == http.MethodPost && isCode(err, core.CodeNoQuorum) && hasTime(ctx, time.Since(began)) && sleep(ctx, retryPause) {
		began = time.Now()
		b, err = c.read(ctx, method, path, body)
	}
	if err != nil {
		return nil, err
	}
	out := new(T)
	if err := json.Unmarshal(b, out); err != nil {
		return nil, core.Faultf(core.CodeInternal, "this hb does not understand the node's answer: %v", err)
	}
	return out, nil
}

// leaderWait is how long a node usually waits for a leader before it refuses a change.
const leaderWait = 5 * time.Second

// hasTime reports whether another attempt like the last would end before the deadline of ctx.
// One that the deadline cuts off would turn a certain failure into an unknown outcome.
func hasTime(ctx context.Context, last time.Duration) bool {
	deadline, ok := ctx.Deadline()
	return ok && time.Until(deadline) > max(last, leaderWait)+time.Second
}

// read makes one request and gives its answer as it is.
func (c *Client) read(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	resp, err := c.do(ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, c.broken(ctx, err)
	}
	return b, nil
}

// do sends a request and gives the response when it is a good one. A request that follows a task
// waits for a place at a full node, because the task goes on whether or not its client does.
func (c *Client) do(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	follows := method == http.MethodGet && strings.HasPrefix(path, "/v1/tasks/")
	for pause := retryPause; ; pause = min(2*pause, maxFullPause) {
		resp, err := c.doOnce(ctx, method, path, body)
		if !follows || !errors.Is(err, core.CauseError(api.CauseNodeFull)) {
			return resp, err
		}
		if c.NoReconnect {
			return nil, err
		}
		if !sleep(ctx, pause/2+rand.N(pause/2)) {
			return nil, ended(ctx)
		}
	}
}

// maxFullPause is the longest pause between two requests to a full node.
const maxFullPause = 2 * time.Second

// doOnce is do without the wait.
func (c *Client) doOnce(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	resp, err := c.exchange(ctx, method, path, body)
	if err != nil {
		return nil, c.broken(ctx, err)
	}
	c.met.Store(true)
	if resp.StatusCode == http.StatusOK {
		c.told.Store(false)
		return resp, nil
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorBody))
	if err != nil {
		return nil, c.broken(ctx, err)
	}
	switch f := api.DecodeError(b); {
	case f == nil:
	case f.Code == core.CodeNoNode: // it is about to go away
		return nil, lost{f}
	default:
		c.told.Store(false)
		return nil, asOlder(f)
	}
	return nil, core.Faultf(core.CodeInternal, "the node answered HTTP %s", resp.Status)
}

// closedIdle is the text of an error that net/http does not export. The node has closed a connection before
// the request was written to it. net/http then repeats a GET, but no POST.
const closedIdle = "http: server closed idle connection"

// exchange sends a request for a path, in which everything that needs it is escaped.
func (c *Client) exchange(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	resp, err := c.roundTrip(ctx, method, path, body)
	if err != nil && err.Error() == closedIdle {
		c.transport.CloseIdleConnections()
		return c.roundTrip(ctx, method, path, body)
	}
	return resp, err
}

func (c *Client) roundTrip(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://hb"+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	markStale(req)
	markCopying(req)
	return c.transport.RoundTrip(req)
}

// broken says why a request came to nothing.
func (c *Client) broken(ctx context.Context, err error) error {
	var u *unreached
	var f *core.Fault
	switch {
	case errors.As(err, &u):
		return c.noNode(u)
	case errors.As(err, &f):
		return f
	case ctx.Err() != nil:
		return ended(ctx)
	}
	return lost{core.Faultf(core.CodeNoNode, "the node stopped before it answered: %v", err)}
}

// ended is the error of a context that is over.
func ended(ctx context.Context) error {
	if why, is := context.Cause(ctx).(noLeader); is {
		return why.error
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) || context.Cause(ctx) == context.DeadlineExceeded {
		return core.Faultf(core.CodeTimeout, "no answer in time").
			WithHint("the node waits for a leader, is overloaded or hangs; hb status shows which, and --timeout waits longer")
	}
	return ctx.Err()
}

// isLost says whether a node took the request and went away.
func isLost(err error) bool {
	var l lost
	return errors.As(err, &l)
}

// isCode says whether an error is a fault of one of the codes.
func isCode(err error, codes ...core.Code) bool {
	var f *core.Fault
	return errors.As(err, &f) && slices.Contains(codes, f.Code)
}

// persist repeats a harmless request for as long as the node that had taken it
// is away.
func persist[T any](ctx context.Context, c *Client, request func() (*T, error)) (*T, error) {
	return repeat(ctx, c, false, request)
}

// outlast also repeats it while there is no leader: a task that was taken goes on
// meanwhile, and so does whoever waits for it.
func outlast[T any](ctx context.Context, c *Client, request func() (*T, error)) (*T, error) {
	return repeat(ctx, c, true, request)
}

func repeat[T any](ctx context.Context, c *Client, leaderless bool, request func() (*T, error)) (*T, error) {
	v, err := request()
	absence := absence{client: c}
	for away := false; err != nil && !c.NoReconnect; {
		away = away || c.away(err) || leaderless && isCode(err, core.CodeNoQuorum)
		if !away || !IsTemporary(err) {
			break
		}
		if !absence.pause(ctx, err) {
			return nil, ended(ctx)
		}
		v, err = request()
	}
	return v, err
}

// away says whether an error means that a node was there and is not.
func (c *Client) away(err error) bool {
	return isLost(err) || c.met.Load() && isCode(err, core.CodeNoNode)
}

// absence is the time for which one request finds no node.
type absence struct {
	client *Client
	since  time.Time
}

// pause lets a moment pass after an attempt that came to nothing, and tells of the
// absence when it lasts; false when the context ended first.
func (a *absence) pause(ctx context.Context, err error) bool {
	switch {
	case !isCode(err, core.CodeNoNode):
		a.since = time.Time{}
	case a.since.IsZero():
		a.since = time.Now()
	case time.Since(a.since) >= goneAfter && a.client.Gone != nil && !a.client.told.Swap(true):
		a.client.Gone(err)
	}
	return sleep(ctx, retryPause)
}

// Open returns a client for this machine's node. It finds the socket as the command line
// does: in HB_SOCKET, in the file that HB_CONFIG names or the default hb.toml, or at its
// default path. It connects at the first request.
func Open() (*Client, error) {
	if socket := os.Getenv("HB_SOCKET"); socket != "" {
		return New(socket), nil
	}
	named := os.Getenv("HB_CONFIG")
	sockets, err := paths.Sockets(cmp.Or(named, paths.DefaultPath(os.Getuid(), os.Getenv)))
	if err != nil && named != "" {
		return nil, core.Faultf(core.CodeConfig, "%s: %v", named, errnoOf(err))
	}
	return New(sockets...), nil
}

// WithoutReconnect returns a client for the same node that has NoReconnect set.
func (c *Client) WithoutReconnect() *Client {
	brief := New()
	brief.Dial, brief.NoReconnect = c.Connect, true
	return brief
}
