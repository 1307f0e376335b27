package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/netutil/nettest"
)

func TestThePageFollowsAMemberAndItsLockThroughACrash(t *testing.T) {
	b := startBrowser(t)
	b.expectsOutage = true
	c := startDevCluster(t, 3)
	c.must("", "leader", "transfer", "web2")
	for _, name := range []string{"web3", "web2"} {
		c.background(name, slices.Concat([]string{"lock", "deploy"}, c.gated("never"))...)
		nettest.Eventually(t, "a session on "+name, func() bool { return strings.Contains(c.must("", "lock", "--list"), name) })
	}
	b.open(openPage(t, c.socket))
	b.sees("body > header", `/leader web2/`)
	b.sees("#locks", `/deploy\s+by \S+ on web3.*waiting: \S+ on web2/s`)
	b.visit("member="+c.member("web3").ID, `/alive.*hb drain web3/s`)

	c.kill("web3")
	b.sees("#detail", `/dead.*hb forget web3/s`)
	b.sees("#locks", `/deploy\s+by \S+ on web2/`)
	const lost = `[...document.querySelectorAll("#lanes .is-bad")].find((span) => /lease has expired/.test(span.title))`
	b.until(lost + ` && !/to now$/.test(` + lost + `.title)`)

	// The lease has taken seconds to expire, so the time of this restart is not that of the crash.
	died := c.member("web3").Down.Since.Local().Format(time.TimeOnly)
	c.kill("web1")
	b.sees("#state", `/no answer/`)
	c.start("web1")
	b.until(`!document.querySelector(".old")`)
	b.sees("#detail", fmt.Sprintf(`/dead since\s+[\d -]*%s/`, died))
	b.sees("#wrong", fmt.Sprintf(`/dead: web3.*since [\d -]*%s/s`, died))

	c.start("web3")
	b.sees("#detail", `/^(?!.*hb forget).*alive.*hb drain web3/s`)
	b.complaints()
}
