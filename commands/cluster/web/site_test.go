package web

import (
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"hb/core"
)

// visit is a browser that has opened a site.
type visit struct {
	t      *testing.T
	site   *Site
	link   *url.URL
	again  []string
	closed chan struct{}
	cookie *http.Cookie
}

func open(t *testing.T) *visit {
	t.Helper()
	v := &visit{t: t, closed: make(chan struct{})}
	v.site = &Site{
		Answers: map[string]Answer{
			"name": func(*http.Request) (any, error) { return "lab", nil },
			"odd": func(*http.Request) (any, error) {
				return nil, core.Faultf(core.CodeUnheard, "<b>never</b>").WithHint("ask")
			},
			"gone": func(*http.Request) (any, error) { return nil, errors.New("gone") },
		},
		Again: func(link string) { v.again = append(v.again, link) }, Closed: func() { close(v.closed) }, Patience: time.Hour,
	}
	v.link = parse(t, v.site.Open("127.0.0.1:4000"))
	return v
}

func parse(t *testing.T, link string) *url.URL {
	t.Helper()
	u, err := url.Parse(link)
	if err != nil || u.Scheme != "http" || !strings.HasPrefix(u.Fragment, "enter=") {
		t.Fatalf("the link is %s: %v", link, err)
	}
	return u
}

// ask makes a request as the page does, but for what change does to it.
func (v *visit) ask(method, path, body string, change func(*http.Request)) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Host = v.link.Host
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	if method == http.MethodPost {
		r.Header.Set("Origin", "http://"+v.link.Host)
	}
	if v.cookie != nil {
		r.AddCookie(v.cookie)
	}
	if change != nil {
		change(r)
	}
	w := httptest.NewRecorder()
	v.site.ServeHTTP(w, r)
	return w
}

// enter uses a link.
func (v *visit) enter(link *url.URL) int {
	v.t.Helper()
	w := v.ask("POST", v.link.Path+"enter", strings.TrimPrefix(link.Fragment, "enter="), nil)
	for _, c := range w.Result().Cookies() {
		v.cookie = c
	}
	return w.Code
}

func (v *visit) expect(what string, w *httptest.ResponseRecorder, code int, text string) {
	v.t.Helper()
	if w.Code != code || !strings.Contains(w.Body.String(), text) {
		v.t.Errorf("%s: HTTP %d, want %d with %q: %s", what, w.Code, code, text, w.Body)
	}
	if got := w.Header().Get("Content-Security-Policy"); !strings.Contains(got, "default-src 'none'") || strings.Contains(got, "unsafe") {
		v.t.Errorf("%s: the policy is %q", what, got)
	}
}

func TestThePageTellsNothingWithoutItsLink(t *testing.T) {
	v := open(t)
	data := v.link.Path + "data/name"
	v.expect("another path", v.ask("GET", "/", "", nil), 403, "opens with the link")
	v.expect("the page", v.ask("GET", v.link.Path, "", nil), 200, "<title>hb</title>")
	v.expect("its data", v.ask("GET", data, "", nil), 403, "opens with the link")
	v.expect("a made-up cookie", v.ask("GET", data, "", func(r *http.Request) { r.AddCookie(&http.Cookie{Name: cookieName, Value: ""}) }), 403, "opens with the link")
	if code := v.enter(&url.URL{Fragment: "enter=" + strings.Repeat("A", 26)}); code != 403 || v.cookie != nil {
		t.Errorf("a made-up link: HTTP %d, %v", code, v.cookie)
	}
	if code := v.enter(&url.URL{Fragment: "enter=" + strings.Repeat("A", 1<<20)}); code != 403 {
		t.Errorf("a long one: HTTP %d", code)
	}
	if code := v.enter(v.link); code != 204 {
		t.Fatalf("the link: HTTP %d", code)
	}
	if c := v.cookie; !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Path != v.link.Path {
		t.Errorf("the cookie is %v", c)
	}
	v.expect("its data", v.ask("GET", data, "", nil), 200, `"lab"`)
	v.expect("a fault", v.ask("GET", v.link.Path+"data/odd", "", nil), 404, `{"hint":"ask","message":"\u003cb\u003enever`)
	v.expect("another", v.ask("GET", v.link.Path+"data/gone", "", nil), 502, `"message":"gone"`)
	v.expect("what changes something", v.ask("POST", data, "", nil), 405, "")
}

// A site may have its own name resolve to 127.0.0.1 (DNS rebinding): the browser then
// takes this page for a part of that site. It still says whom it means.
func TestThePageIsForNoOtherSite(t *testing.T) {
	v := open(t)
	if code := v.enter(v.link); code != 204 {
		t.Fatalf("the link: HTTP %d", code)
	}
	for what, c := range map[string]struct {
		change func(*http.Request)
		page   int // the page itself may be linked to
	}{
		"a name that resolves to this machine": {func(r *http.Request) { r.Host = "evil.example:4000" }, 403},
		"a name that begins like it":           {func(r *http.Request) { r.Host = "127.0.0.1.evil.example" }, 403},
		"this machine's address for others":    {func(r *http.Request) { r.Host = "10.0.0.1:4000" }, 403},
		"no host":                              {func(r *http.Request) { r.Host = "" }, 403},
		"another site's origin":                {func(r *http.Request) { r.Header.Set("Origin", "https://evil.example") }, 200},
		"an origin that hides itself":          {func(r *http.Request) { r.Header.Set("Origin", "null") }, 200},
		"another port of this machine":         {func(r *http.Request) { r.Header.Set("Origin", "http://127.0.0.1:9") }, 200},
		"an image in another site's page":      {func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") }, 200},
		"one in a page of another port":        {func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "same-site") }, 200},
	} {
		v.expect(what, v.ask("GET", v.link.Path+"data/name", "", c.change), 403, "message")
		v.expect(what, v.ask("GET", v.link.Path, "", c.change), c.page, "")
		if w := v.ask("POST", v.link.Path+"enter", "", c.change); w.Code != 403 {
			t.Errorf("%s enters: HTTP %d", what, w.Code)
		}
	}
	for _, host := range []string{"localhost:8080", "127.0.0.1:8080", "[::1]:8080"} { // who forwards a port may choose another
		v.expect(host, v.ask("GET", v.link.Path+"data/name", "", func(r *http.Request) { r.Host = host }), 200, "lab")
	}
}

// Whoever has read the link among the arguments of the browser may have been faster.
func TestALinkThatIsUsedTwiceLetsNobodyIn(t *testing.T) {
	thief := open(t)
	owner := &visit{t: t, site: thief.site, link: thief.link}
	if thief.enter(thief.link) != 204 {
		t.Fatal("the first was not let in")
	}
	if code := owner.enter(owner.link); code != 403 || len(thief.again) != 1 {
		t.Fatalf("the second: HTTP %d, new links %v", code, thief.again)
	}
	thief.expect("the first, then", thief.ask("GET", thief.link.Path+"data/name", "", nil), 403, "")
	if code := owner.enter(parse(t, thief.again[0])); code != 204 {
		t.Errorf("the new link: HTTP %d", code)
	}
	owner.expect("the second, by the new one", owner.ask("GET", owner.link.Path+"data/name", "", nil), 200, "lab")
	if code := owner.enter(owner.link); code != 204 || len(thief.again) != 1 { // as by a reload
		t.Errorf("who is in and opens the old link: HTTP %d, new links %v", code, thief.again)
	}
}

func TestTheSiteEndsWhenNobodyHasThePageOpen(t *testing.T) {
	v := open(t)
	v.site.timer.Reset(0)
	select {
	case <-v.closed:
	case <-time.After(30 * time.Second):
		t.Error("it goes on")
	}
}

// The page must work, and load fast, on a machine that reaches nothing but this one.
func TestThePageIsSmallAndWhole(t *testing.T) {
	size, outside := 0, regexp.MustCompile(`https?://[^"' ]+|innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\b`)
	err := fs.WalkDir(pageFiles, "page", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(pageFiles, path)
		size += len(text)
		for _, found := range outside.FindAllString(string(text), -1) {
			if found != "http://www.w3.org/2000/svg" { // a name, which is not fetched
				t.Errorf("%s has %s", path, found)
			}
		}
		return err
	})
	if err != nil || size == 0 || size > 200_000 {
		t.Errorf("the page has %d bytes: %v", size, err)
	}
}
