// Package proxy opens TCP connections through an HTTP proxy, with CONNECT. The caller runs TLS on
// them, so the proxy can read and change nothing.
package proxy

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"

	"hb/netutil/stream"
)

const (
	// connectTimeout limits the time until the proxy has answered.
	connectTimeout = 10 * time.Second
	// maxAnswer limits that answer, in bytes.
	maxAnswer = 64 << 10
	// directHeadStart is how long Dial tries only a direct connection.
	directHeadStart = 500 * time.Millisecond
	// directPatience is how long Dial still waits for that connection after the proxy has failed.
	directPatience = 2 * time.Second
)

// A Proxy is an HTTP proxy, and the hosts for which it is not used. The nil Proxy serves no host.
type Proxy struct {
	url     *url.URL // has a port
	noProxy string
	logins  loginLimiter
}

// Parse returns the proxy at a URL of the form [http[s]://][USER[:PASSWORD]@]HOST[:PORT]. The
// exceptions in noProxy have the syntax of NO_PROXY. The error does not repeat the password.
func Parse(text, noProxy string) (*Proxy, error) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || strings.Trim(u.Path, "/")+u.RawQuery+u.Fragment != "" {
		return nil, errors.New("it is no URL like http://HOST:PORT; in a password, write characters such as / and # as %2F and %23")
	}
	port, known := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	if !known {
		return nil, fmt.Errorf("hb supports http and https proxies, not %s", u.Scheme)
	}
	port = cmp.Or(u.Port(), port)
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return nil, errors.New("its port is not from 1 to 65535")
	}
	u = &url.URL{Scheme: u.Scheme, User: u.User, Host: net.JoinHostPort(u.Hostname(), port)}
	if again, err := url.Parse(u.String()); err != nil || again.Host != u.Host {
		return nil, errors.New("its host is invalid")
	}
	return &Proxy{url: u, noProxy: noProxy}, nil
}

// FromEnvironment returns the proxy that HTTPS_PROXY and NO_PROXY describe, or nil.
func FromEnvironment() (*Proxy, error) {
	env := httpproxy.FromEnvironment()
	if env.HTTPSProxy == "" {
		return nil, nil
	}
	return Parse(env.HTTPSProxy, env.NoProxy)
}

// String returns the URL without user and password.
func (p *Proxy) String() string { return p.url.Scheme + "://" + p.url.Host }

// HasUser reports whether the URL has a user or password.
func (p *Proxy) HasUser() bool { return p.url.User != nil }

// WithUserOf returns p with the user and password of other, which may be nil, if p has none and
// both are the same proxy.
func (p *Proxy) WithUserOf(other *Proxy) *Proxy {
	if other == nil || p.HasUser() || other.String() != p.String() {
		return p
	}
	return &Proxy{url: other.url, noProxy: p.noProxy}
}

// Marshal returns the URL with its password on one line, and the exceptions on a second.
func (p *Proxy) Marshal() []byte { return []byte(p.url.String() + "\n" + p.noProxy + "\n") }

// Unmarshal reads the result of Marshal.
func Unmarshal(data []byte) (*Proxy, error) {
	text, noProxy, _ := strings.Cut(string(data), "\n")
	return Parse(strings.TrimSpace(text), strings.TrimSpace(noProxy))
}

// Serves reports whether connections to HOST:PORT may use the proxy. Those to loopback never do.
func (p *Proxy) Serves(addr string) bool {
	if p == nil {
		return false
	}
	config := httpproxy.Config{HTTPSProxy: p.String(), NoProxy: p.noProxy}
	u, _ := config.ProxyFunc()(&url.URL{Scheme: "https", Host: addr}) // Parse has checked the URL
	return u != nil
}

// An Error is the failure of a connection through a proxy. It does not wrap its cause, since that
// may concern the proxy and not the host behind it.
type Error struct {
	Proxy  string
	Reason string
	Hint   string // may be empty
}

// Error implements error.
func (e *Error) Error() string { return "the proxy " + e.Proxy + " " + e.Reason }

// Connect opens a connection to HOST:PORT through the proxy, which resolves the name. The host
// must not speak first. The error is an *Error.
func (p *Proxy) Connect(ctx context.Context, addr string) (net.Conn, error) {
	if p.logins.isPaused(time.Now()) {
		return nil, &Error{Proxy: p.String(), Reason: errPassword.Error(), Hint: passwordHint}
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	tcp, err := stream.Dial(ctx, p.url.Host)
	if err != nil {
		return nil, &Error{Proxy: p.String(), Reason: "cannot be reached: " + err.Error()}
	}
	stop := context.AfterFunc(ctx, func() { _ = tcp.Close() })
	conn, hint, err := p.secure(tcp)
	if err == nil {
		hint, err = p.request(conn, addr)
		p.logins.record(time.Now(), err)
	}
	if !stop() {
		err = errors.New("does not answer")
	}
	if err != nil {
		_ = tcp.Close()
		return nil, &Error{Proxy: p.String(), Reason: err.Error(), Hint: hint}
	}
	stream.WatchPeer(tcp)
	return conn, nil
}

// secure performs the TLS handshake if the proxy is an https one. The caller puts the name of the
// proxy in front of the error's text.
func (p *Proxy) secure(tcp net.Conn) (_ net.Conn, hint string, err error) {
	if p.url.Scheme != "https" {
		return tcp, "", nil
	}
	conn := tls.Client(tcp, &tls.Config{ServerName: p.url.Hostname()})
	err = conn.Handshake()
	if err == nil {
		return conn, "", nil
	}
	if invalid, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		hint = "the certificate must be for " + p.url.Hostname() + ", and from an authority that this machine trusts"
		return nil, hint, fmt.Errorf("has a certificate that is not accepted: %.200q", invalid.Err.Error())
	}
	hint = "most proxies speak no TLS themselves, even in HTTPS_PROXY: try http://" + p.url.Host
	return nil, hint, fmt.Errorf("completes no TLS handshake: %w", err)
}

// request asks for a tunnel. Its error continues a sentence about the proxy.
func (p *Proxy) request(conn net.Conn, addr string) (hint string, err error) {
	req := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: addr}, Host: addr, Header: http.Header{"User-Agent": {"hb"}}}
	if user := p.url.User; user != nil {
		password, _ := user.Password()
		req.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := req.Write(conn); err != nil {
		return "", fmt.Errorf("takes no request: %w", err)
	}
	answers := bufio.NewReader(io.LimitReader(conn, maxAnswer))
	resp, err := http.ReadResponse(answers, req)
	for err == nil && resp.StatusCode/100 == 1 { // an interim response: RFC 9110, 15.2
		resp, err = http.ReadResponse(answers, req)
	}
	switch {
	case err != nil:
		return "", fmt.Errorf("gives no valid answer: %.100q", err.Error())
	case resp.StatusCode == http.StatusProxyAuthRequired:
		return p.loginError(resp.Header.Values("Proxy-Authenticate"))
	case resp.StatusCode == http.StatusUnauthorized: // tinyproxy's answer to a wrong password
		return p.loginError(resp.Header.Values("WWW-Authenticate"))
	case resp.StatusCode/100 != 2:
		return "", fmt.Errorf("does not connect to %s: %d %s", addr, resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	return "", nil
}

// Dial opens a connection to HOST:PORT. If a direct one fails or is slow to come, it also tries
// the proxy. If both fail, the error is the proxy's.
func (p *Proxy) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if !p.Serves(addr) {
		return stream.Dial(ctx, addr)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn net.Conn
		err  error
	}
	start := func(dial func(context.Context, string) (net.Conn, error)) <-chan result {
		done := make(chan result, 1)
		go func() {
			conn, err := dial(ctx, addr)
			done <- result{conn, err}
		}()
		return done
	}
	discard := func(done <-chan result) {
		if r := <-done; r.err == nil {
			_ = r.conn.Close()
		}
	}
	direct := start(stream.Dial)
	select {
	case r := <-direct:
		if r.err == nil {
			return r.conn, nil
		}
		return p.Connect(ctx, addr)
	case <-time.After(directHeadStart):
	}
	proxied := start(p.Connect)
	select {
	case r := <-direct:
		if r.err == nil {
			go discard(proxied)
		} else {
			r = <-proxied
		}
		return r.conn, r.err
	case r := <-proxied:
		if r.err == nil {
			go discard(direct)
			return r.conn, nil
		}
		defer time.AfterFunc(directPatience, cancel).Stop()
		if late := <-direct; late.err == nil {
			return late.conn, nil
		}
		return nil, r.err
	}
}
