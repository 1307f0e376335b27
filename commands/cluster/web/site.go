package web

import (
	"embed"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"time"

	"crypto/rand"

	"hb/core"
)

//go:embed page
var pageFiles embed.FS

// policy has the browser load, run and show nothing but the page's own files, in no frame,
// and never take text for HTML.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// Answer gives what the page has asked for, to be told as JSON.
type Answer func(*http.Request) (any, error)

// Site is the page, for one browser (Open) or for a reverse proxy (Share).
type Site struct {
	// Answers are what the page can ask for by GET, by name; Streams likewise, for answers that go on.
	Answers map[string]Answer
	Streams map[string]http.HandlerFunc
	// Again is called with a new link when the last one was used twice.
	Again func(link string)
	// Closed is called once nobody has had the page open for Patience.
	Closed   func()
	Patience time.Duration

	root  string // the URL of the page, up to the secret
	path  string // of that
	pass  pass
	timer *time.Timer // until Closed
	mux   http.ServeMux

	timeout time.Duration // of each request to the node
	shared  bool          // any Host is accepted, and no link is needed
}

// Open makes the site ready to be served at HOST:PORT, and gives the link to it.
func (s *Site) Open(at string) (link string) {
	s.path = "/" + strings.ToLower(rand.Text()[:12]) + "/"
	s.root = "http://" + at + s.path
	s.timer = time.AfterFunc(s.Patience, s.Closed)
	s.mux.HandleFunc("POST "+s.path+"enter", s.enter)
	s.route(s.known)
	return s.link()
}

// route serves the page's files, and its data behind guard.
func (s *Site) route(guard func(http.HandlerFunc) http.HandlerFunc) {
	files, err := fs.Sub(pageFiles, "page")
	if err != nil {
		panic(err) // it is embedded
	}
	s.mux.Handle("GET "+s.path, http.StripPrefix(s.path, http.FileServerFS(files)))
	for name, answer := range s.Answers {
		s.mux.Handle("GET "+s.path+"data/"+name, guard(answer.ServeHTTP))
	}
	for name, stream := range s.Streams {
		s.mux.Handle("GET "+s.path+"data/"+name, guard(stream))
	}
}

// link makes a new one.
func (s *Site) link() string { return s.root + "#enter=" + s.pass.renew() }

// ServeHTTP answers the browser.
func (s *Site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	header := w.Header()
	header.Set("Content-Security-Policy", policy)
	header.Set("Cross-Origin-Resource-Policy", "same-origin")
	header.Set("Cross-Origin-Opener-Policy", "same-origin")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Referrer-Policy", "no-referrer")
	header.Set("Cache-Control", "no-store")
	fault := foreign(r)
	if s.shared { // the proxy knows its own name and scheme
		fault = crossSite(r)
	}
	switch {
	case r.URL.Path == s.path && r.Method == http.MethodGet && (s.shared || isHere(r.Host)): // a link may stand anywhere
	case fault != nil:
		refuse(w, http.StatusForbidden, fault)
		return
	case !strings.HasPrefix(r.URL.Path, s.path):
		refuse(w, http.StatusForbidden, errNoLink)
		return
	}
	s.mux.ServeHTTP(w, r)
}

// errNoLink is for whoever has no link, or an old one.
var errNoLink = core.Faultf(core.CodeDenied, "this page opens with the link that hb web prints, once").WithHint("hb web")

// known lets only those through who have come by the link.
func (s *Site) known(inner http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.pass.knows(r) {
			refuse(w, http.StatusForbidden, errNoLink)
			return
		}
		s.timer.Reset(s.Patience)
		inner(w, r)
	}
}

// enter exchanges the secret of a link for the cookie.
func (s *Site) enter(w http.ResponseWriter, r *http.Request) {
	if s.pass.knows(r) {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	secret, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 100))
	if err != nil {
		refuse(w, http.StatusForbidden, errNoLink)
		return
	}
	session, again := s.pass.enter(string(secret))
	if again {
		s.Again(s.link())
		refuse(w, http.StatusForbidden, core.Faultf(core.CodeDenied, "this link was used already").
			WithHint("hb web has printed a new one where it runs"))
		return
	}
	if session == "" {
		refuse(w, http.StatusForbidden, errNoLink)
		return
	}
	http.SetCookie(w, &http.Cookie{Name: cookieName, Value: session, Path: s.path, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	w.WriteHeader(http.StatusNoContent)
}

// ServeHTTP writes the answer, or why there is none.
func (a Answer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v, err := a(r)
	if err != nil {
		Refuse(w, err)
		return
	}
	tell(w, http.StatusOK, v)
}

// Refuse answers with an error, as all answers of the page do.
func Refuse(w http.ResponseWriter, err error) {
	fault := new(core.Fault)
	if !errors.As(err, &fault) {
		fault = core.Faultf(core.CodeInternal, "%v", err)
	}
	fault = forThePage(fault)
	status := http.StatusBadGateway // it is the node that does not answer as it should
	if fault.Code == core.CodeUnheard {
		status = http.StatusNotFound
	}
	refuse(w, status, fault)
}

// forThePage replaces advice that is meant for a command line. The node has answered when hb web
// started, so this machine is a member, and a visitor has no flags.
func forThePage(fault *core.Fault) *core.Fault {
	switch fault.Code {
	case core.CodeNoNode:
		return core.Faultf(fault.Code, "%s", fault.Message).
			WithHint("start the node again on its machine; hb status on another member shows whether the cluster works on")
	case core.CodeTimeout:
		return core.Faultf(fault.Code, "the node does not answer in time").
			WithHint("it hangs, is overloaded or waits for a leader; hb status on another member shows whether the cluster works on")
	}
	return fault
}

func refuse(w http.ResponseWriter, status int, f *core.Fault) {
	tell(w, status, map[string]string{"message": f.Message, "hint": f.Hint})
}

func tell(w http.ResponseWriter, status int, v any) {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // what is told has a shape
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	w.Write(b) // whoever went away does not want it
}
