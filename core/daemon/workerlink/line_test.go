package workerlink

import (
	"testing"
	"time"

	"hb/core/daemon/service"
)

func TestWhenALineDialsAgain(t *testing.T) {
	for name, c := range map[string]struct {
		searching  bool
		waited     time.Duration // for an answer; if searching, since the first
		handshakes int32
		led, want  bool
	}{
		"a silent session":                  {waited: 3 * time.Second, want: true},
		"the same beside a handshake":       {waited: 3 * time.Second, handshakes: 1},
		"the same if that handshake hangs":  {waited: 6 * time.Second, handshakes: 1, want: true},
		"a search that has led nowhere":     {searching: true, waited: 6 * time.Second, want: true},
		"a search that has led to a leader": {searching: true, waited: 6 * time.Second, led: true},
	} {
		u := NewUplink(service.Env{}, nil, nil, UplinkOptions{})
		l := &line{uplink: u, route: route{to: port(1), kind: forSession}, patience: firstPatience, conn: &lineConn{opened: 1}}
		now := l.conn.opened.Add(c.waited)
		if c.searching {
			l.conn.answered.Store(1)
		} else {
			l.route.key[0] = 1
			l.unanswered.Store(1)
		}
		if c.led {
			u.led.Store(int64(now.Add(-time.Second)))
		}
		u.handshakes.Store(c.handshakes)
		if silent, fruitless := l.judge(now); (silent || fruitless) != c.want {
			t.Errorf("%s: silent %t, fruitless %t; want a new dial: %t", name, silent, fruitless, c.want)
		}
	}
}
