package workerlink

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/daemon/service/servicetest"
	"hb/core/node"
	"hb/core/node/workers"
	"hb/netutil/stream"
)

// A socket records that it was closed.
type socket struct {
	net.Conn
	closed bool
}

func (s *socket) Read([]byte) (int, error) { return 0, net.ErrClosed }

func (s *socket) Close() error {
	s.closed = true
	return nil
}

// connect returns a new connection of a worker in a pool, and the result of its admission.
func connect(t *testing.T, h *Hub, id core.NodeID, pool string) (*conn, error) {
	c := &conn{Guest: stream.Guest{Conn: tls.Server(&socket{}, nil)}, who: identity{id: id}}
	if err := h.add(c); err != nil {
		t.Fatal(err)
	}
	return c, h.admit(t.Context(), c, pool)
}

func isClosed(c *conn) bool { return c.NetConn().(*socket).closed }

func TestOnePoolHasAllConnectionsUntilAnotherNeedsSome(t *testing.T) {
	crowded := map[string]int{}
	env, _ := servicetest.NewEnv(t, func(q node.Request) any {
		crowded[q.(workers.Crowded).Pool]++
		return nil
	})
	h := NewHub(env, nil)
	h.free = 10
	conns := map[string][]*conn{}
	for _, pool := range []string{"spot", "gpu", "spot"} {
		for id := range core.NodeID(12) {
			c, err := connect(t, h, id, pool)
			if errors.Is(err, errTooMany) {
				h.remove(c)
			} else {
				conns[pool] = append(conns[pool], c)
			}
		}
	}
	open := map[string]int{}
	for pool, all := range conns {
		for _, c := range all {
			if !isClosed(c) {
				open[pool]++
			}
			h.remove(c)
		}
	}
	if len(conns["spot"]) != 10 || open["spot"] != 5 || open["gpu"] != 5 || crowded["spot"] == 0 {
		t.Errorf("spot had %d connections, %v are open, and %v was reported; want 10, 5 each, and spot", len(conns["spot"]), open, crowded)
	}
	if h.free != 10 || len(h.pools)+len(h.workers) > 0 {
		t.Errorf("got %d free connections, %v and %v at the end; want 10 and nothing else", h.free, h.pools, h.workers)
	}
}

func TestATunnelTakesTwoPlacesOfItsPool(t *testing.T) {
	env, _ := servicetest.NewEnv(t, func(node.Request) any { return nil })
	h := NewHub(env, nil)
	h.free = 1
	c, err := connect(t, h, 1, "spot")
	if err != nil {
		t.Fatal(err)
	}
	asked := false
	h.env.Ask = func(ctx context.Context, q node.Request) <-chan node.Reply {
		_, crowded := q.(workers.Crowded)
		asked = asked || !crowded
		return env.Ask(ctx, q)
	}
	h.relay(t.Context(), c, 2)
	h.remove(c)
	if asked || h.free != 1 {
		t.Errorf("the hub has looked for the target: %t; it has %d free places, want 1", asked, h.free)
	}
}

func TestFewRefusedConnectionsStayOpen(t *testing.T) {
	env, _ := servicetest.NewEnv(t, nil)
	h := NewHub(env, nil)
	for range 10 * maxRefused {
		h.addRefused(&conn{Guest: stream.Guest{Conn: tls.Server(&socket{}, nil)}})
	}
	if got := len(h.refused); got != maxRefused {
		t.Errorf("got %d, want %d", got, maxRefused)
	}
}

func TestAPoolThatFloodsWaitsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, _ := servicetest.NewEnv(t, nil)
		h := NewHub(env, nil)
		flooding, _ := connect(t, h, 1, "spot")
		paused, _ := connect(t, h, 2, "gpu")
		honest, _ := connect(t, h, 3, "gpu")
		wait := func(c *conn) time.Duration {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			start := time.Now()
			h.awaitTurn(ctx, c)
			return time.Since(start)
		}
		for range poolWindow {
			wait(flooding)
		}
		h.Pause(node.PauseWorker{Node: 2, For: time.Second})
		if got, want := [3]time.Duration{wait(honest), wait(paused), wait(flooding)}, [3]time.Duration{0, time.Second, time.Hour}; got != want {
			t.Errorf("the honest, paused and flooding workers have waited %v, want %v", got, want)
		}
	})
}
