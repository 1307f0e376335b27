package web

import (
	"crypto/rand"
	"crypto/subtle"
	"net"
	"net/http"
	"net/netip"
	"sync"

	"hb/core"
)

// cookieName is that of the session.
const cookieName = "hb"

// pass is who may see the page.
type pass struct {
	mutex   sync.Mutex
	link    string // the secret of the last link
	used    bool   // by somebody
	session string // the cookie of whoever has used it; empty: nobody is let in
}

// renew makes a link's secret. Who is in stays in until it is used.
func (p *pass) renew() string {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.link, p.used = rand.Text(), false
	return p.link
}

// knows reports whether a request has the cookie.
func (p *pass) knows(r *http.Request) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	cookie, err := r.Cookie(cookieName)
	return err == nil && p.session != "" && same(cookie.Value, p.session)
}

// enter gives a session for the secret of a link. One that comes a second time ends the
// first session: one of both was not meant to have it.
func (p *pass) enter(secret string) (session string, again bool) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	switch {
	case !same(secret, p.link):
		return "", false
	case p.used:
		p.session = ""
		return "", true
	}
	p.used, p.session = true, rand.Text()
	return p.session, false
}

func same(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

// foreign says why a request is none of this machine's own page; nil: it is.
func foreign(r *http.Request) *core.Fault {
	if !isHere(r.Host) {
		return core.Faultf(core.CodeDenied, "this page is for this machine alone, and not for %q", r.Host)
	}
	origin := r.Header.Get("Origin")
	if origin != "" && origin != "http://"+r.Host {
		return errCrossSite
	}
	return crossSite(r)
}

var errCrossSite = core.Faultf(core.CodeDenied, "another page may not ask this one")

// crossSite returns an error if the browser says that another site makes the request.
func crossSite(r *http.Request) *core.Fault {
	site := r.Header.Get("Sec-Fetch-Site")
	if site != "" && site != "same-origin" && site != "none" {
		return errCrossSite
	}
	return nil
}

// isHere reports whether a Host is this machine by an address, or by the one name that
// browsers resolve themselves. The port may be another's, who forwards it.
func isHere(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && addr.IsLoopback()
}
