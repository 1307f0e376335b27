package proxy

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// The pause after a refused password doubles from firstLoginPause up to maxLoginPause.
const (
	firstLoginPause = 20 * time.Second
	maxLoginPause   = 10 * time.Minute
)

const passwordHint = "check the user and password in HTTPS_PROXY; write characters such as @ and # as %40 and %23"

var errPassword = errors.New("refuses the user or password")

// offersBasic matches a list of challenges that has one for the scheme Basic.
var offersBasic = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)(^|,)\s*basic(\s|,|$)`)
})

// loginError explains a refused login by the proxy's challenges. Its error continues a sentence
// about the proxy.
func (p *Proxy) loginError(challenges []string) (hint string, err error) {
	switch {
	case len(challenges) > 0 && !slices.ContainsFunc(challenges, offersBasic().MatchString):
		scheme, _, _ := strings.Cut(challenges[0], " ")
		return "have the proxy accept Basic, or let this machine pass without a login",
			fmt.Errorf("asks for a login by %.20q, and hb supports only Basic", scheme)
	case p.HasUser():
		return passwordHint, errPassword
	}
	return passwordHint, fmt.Errorf("wants a password: set HTTPS_PROXY to %s://USER:PASSWORD@HOST:PORT", p.url.Scheme)
}

// A loginLimiter spaces out the logins with a password that the proxy has refused, because many
// failed logins lock an account.
type loginLimiter struct {
	mu    sync.Mutex
	pause time.Duration
	until time.Time
}

func (l *loginLimiter) isPaused(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Before(l.until)
}

// record takes the result of a request. Requests that fail side by side count as one.
func (l *loginLimiter) record(now time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err == nil:
		l.pause = 0
		l.until = time.Time{}
	case errors.Is(err, errPassword) && !now.Before(l.until):
		l.pause = min(max(2*l.pause, firstLoginPause), maxLoginPause)
		l.until = now.Add(l.pause)
	}
}
