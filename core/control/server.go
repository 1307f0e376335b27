package control

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/node"
	"hb/core/node/requests"
	"hb/core/node/status"
	"hb/core/wire"
)

// maxNote bounds one entry of a user's own.
const maxNote = 64 << 10

// Backend is whoever owns a node and can put a question to it.
type Backend interface {
	// Ask hands a request to the node. Its replies come on the channel, which
	// is closed after the Last of them, or earlier when there will be no more
	// because the node stops or the reader was too slow. When ctx ends the
	// caller reads no further, and the node is to be told (node.Gone). Ask
	// itself does not block for long, and never the node.
	Ask(ctx context.Context, r node.Request) <-chan node.Reply
}

// NewServer makes the handler of the local API in front of a node. The server
// that it is given to needs Limit.
func NewServer(b Backend) http.Handler {
	mux, unread := http.NewServeMux(), new(atomic.Int64)
	computing := newSemaphore()
	for pattern, r := range (server{b}).routes() {
		onHangUp := hangUpRuleOf(pattern, r)
		if h, whole := r.handle.(handler); whole {
			r.handle = h.bounded(unread)
		}
		if takesStale(pattern) {
			r.handle = withStale(r.handle)
		}
		r.handle = server{b}.following(pattern, r.handle)
		mux.Handle(pattern, revocable(pattern, r.right, r.right.needs(whole(onHangUp.apply(takingTurns(computing, r.handle))))))
	}
	mux.Handle("/", Read.needs(whole(nothing(mux))))
	return withDeadlines(mux)
}

// nothing answers what no route of a mux is for.
func nothing(mux *http.ServeMux) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		f := core.Faultf(core.CodeUnheard, "the local API has no %s %s", r.Method, r.URL.Path).WithHint("hb-api(7) lists what it has")
		if slices.Contains(strings.Split(strings.ToUpper(r.URL.EscapedPath()), "/"), "%2F") { // ServeMux matches no wildcard to it
			f = core.Faultf(core.CodeUnheard, `"/" is not a valid name`)
		}
		var allowed []string
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost} {
			if _, pattern := mux.Handler(&http.Request{Method: method, URL: r.URL}); pattern != "/" {
				allowed = append(allowed, method)
			}
		}
		if allowed == nil {
			refuse(w, f)
			return
		}
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		answer(w, http.StatusMethodNotAllowed, encodeFault(f))
	}
}

type server struct{ backend Backend }

// errStopping is the answer when the node ends under a request.
var errStopping = core.Faultf(core.CodeNoNode, "the node is stopping")

// handler answers a request with one JSON value, or with an error.
type handler func(r *http.Request) (any, error)

// ServeHTTP writes what the handler gives.
func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, b := h.answer(r)
	answer(w, status, b)
}

func (h handler) answer(r *http.Request) (status int, b []byte) {
	t := turnOf(r.Context())
	defer t.yield()
	v, err := h(r)
	if err == nil {
		err = t.takeFor(v)
	}
	if err == nil {
		b, err = json.Marshal(v)
	}
	if err != nil {
		return refusal(audited(r, err))
	}
	return http.StatusOK, append(b, '\n')
}

func refuse(w http.ResponseWriter, err error) {
	status, b := refusal(err)
	answer(w, status, b)
}

func refusal(err error) (status int, b []byte) {
	f := faultOf(err)
	status = httpStatus(f.Code)
	if errors.As(err, new(*http.MaxBytesError)) {
		status = http.StatusRequestEntityTooLarge
	}
	return status, encodeFault(f)
}

func answer(w http.ResponseWriter, status int, b []byte) {
	header := w.Header()
	header["Content-Type"] = []string{"application/json"}
	header["Content-Length"] = []string{strconv.Itoa(len(b))}
	// net/http sends the last of it after this: the next request lifts the limit (whole).
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(answerLimit))
	w.WriteHeader(status)
	w.Write(b) // whoever went away does not want it
}

// faultOf finds the fault in an error; any other error is a fault of our own.
func faultOf(err error) *core.Fault {
	var f *core.Fault
	var long *http.MaxBytesError
	switch {
	case errors.As(err, &f):
		return f
	case errors.As(err, &long):
		return core.Faultf(core.CodeBadInput, "the request is too big: at most %d bytes fit", long.Limit)
	case errors.Is(err, context.Canceled):
		return core.Faultf(core.CodeTimeout, "the node has stopped waiting, because the connection was closed or half-closed").
			WithHint("keep the connection open until the answer has come; a task that was submitted goes on")
	}
	return core.Faultf(core.CodeInternal, "%v", err)
}

// one asks for a single answer of a certain type. A request whose answer is costly then has the turn.
func one[T any](ctx context.Context, s server, q node.Request) (T, error) {
	var v T
	var err error
	outOfTurn(ctx, func() { v, err = await[T](ctx, s, q) })
	if t := turnOf(ctx); t != nil && err == nil {
		err = t.takeFor(v)
	}
	return v, err
}

func await[T any](ctx context.Context, s server, q node.Request) (T, error) {
	var none T
	select {
	case reply, ok := <-s.backend.Ask(ctx, staleIfAsked(ctx, q)):
		if !ok {
			return none, errStopping
		}
		if later, is := reply.Body.(requests.Later); is {
			reply.Body = later()
		}
		switch body := reply.Body.(type) {
		case *core.Fault:
			return none, body
		case T:
			return body, nil
		}
		if reply.Body == nil && any(none) == any(api.Empty{}) {
			return none, nil
		}
		return none, core.Faultf(core.CodeInternal, "the node answered %T with %T", q, reply.Body)
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// known asks who there is. A node that cannot say leaves nobody.
func (s server) known(ctx context.Context) status.MembersView {
	view, err := one[status.MembersView](ctx, s, status.GetMembers{Workers: true})
	if err != nil {
		return status.MembersView{}
	}
	return view
}

// names asks who is called what. A node that cannot say leaves IDs.
func (s server) names(ctx context.Context) names { return namesOf(s.known(ctx)) }

// namesIn asks what the members are called that have something to do with tasks: for
// each request the whole list of a large cluster would cost more than the task.
func (s server) namesIn(ctx context.Context, tasks ...*wire.Task) names {
	var of []core.NodeID
	for _, t := range tasks {
		if t.Target != 0 {
			of = append(of, core.NodeID(t.Target))
		}
		for _, a := range t.Attempts {
			of = append(of, core.NodeID(a.Node))
		}
	}
	if len(of) == 0 {
		return nil
	}
	slices.Sort(of)
	view, err := one[status.MembersView](ctx, s, status.GetMembers{Of: slices.Compact(of)})
	if err != nil {
		return nil
	}
	return namesOf(view)
}

// resolve finds the one member that goes by a name or an ID.
func (s server) resolve(ctx context.Context, word string) (core.NodeID, error) {
	view, err := one[status.MembersView](ctx, s, status.GetMembers{Called: word})
	if err != nil {
		return 0, err
	}
	id, fault := view.Find(word)
	if fault != nil {
		return 0, fault
	}
	return id, nil
}

// everCalled finds all members that go by a name or an ID, or did when they left or were
// forgotten: a machine that was replaced has the name of the one before it.
func (s server) everCalled(ctx context.Context, word string) ([]core.NodeID, error) {
	view, err := one[status.MembersView](ctx, s, status.GetMembers{Called: word})
	if err != nil {
		return nil, err
	}
	ids := slices.Collect(maps.Keys(view.Gone))
	for i := range view.Members {
		ids = append(ids, view.Members[i].ID)
	}
	if len(ids) == 0 {
		_, fault := view.Find(word)
		return nil, fault
	}
	return ids, nil
}

// yesNo reads a yes-or-no parameter.
func yesNo(r *http.Request, name string) (bool, error) {
	v := r.URL.Query().Get(name)
	if v == "" {
		return false, nil
	}
	b, err := strconv.ParseBool(v)
	if err != nil {
		return false, core.Faultf(core.CodeUsage, "%s=%s: expected true or false", name, v)
	}
	return b, nil
}

// count reads a number parameter; absent is zero.
func count(r *http.Request, name string) (n uint64, given bool, err error) {
	v := r.URL.Query().Get(name)
	if v == "" {
		return 0, false, nil
	}
	n, err = strconv.ParseUint(v, 10, 64)
	if err != nil {
		return 0, true, core.Faultf(core.CodeUsage, "%s=%s: expected a decimal number", name, v)
	}
	return n, true, nil
}
