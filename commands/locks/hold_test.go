package locks

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/client"
)

func TestAWaitCoversANodeThatRestarts(t *testing.T) {
	for _, c := range []struct {
		code        core.Code
		lasts, want time.Duration
	}{
		{core.CodeNoNode, 0, 0},
		{core.CodeNoNode, 2 * time.Second, 2 * time.Second},
		{core.CodeNoNode, time.Hour, 4900 * time.Millisecond},
		{core.CodeDenied, time.Hour, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			cl := client.New()
			cl.Dial = func() (net.Conn, error) {
				if time.Since(began) < c.lasts {
					return nil, core.Faultf(c.code, "no connection")
				}
				conn, _ := net.Pipe()
				return conn, nil
			}
			if got := awaitNode(cl, 5*time.Second); got != c.want {
				t.Errorf("error %d for %v: waited %v, want %v", c.code, c.lasts, got, c.want)
			}
		})
	}
}
