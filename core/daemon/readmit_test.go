package daemon

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/trust/pki"
)

func TestAnExpiredCertificateIsRequestedAgain(t *testing.T) {
	for age, want := range map[time.Duration]int64{0: 0, pki.Lifetime + time.Hour: 3} {
		synctest.Test(t, func(t *testing.T) {
			var searches atomic.Int64 // each request begins with a search for members to ask
			answer := func(q node.Request) any {
				if _, is := q.(node.GetFound); is {
					searches.Add(1)
				}
				return nil
			}
			c := &credentials{}
			c.set(newCA(t, core.ClusterID{1}).member(7, core.ClusterID{1}, time.Now().Add(-age)))
			d := answering(t, answer)
			d.credentials, d.network = c, &network{guard: c.guard()}
			d.seeds.Store(new([]string))
			go d.keepAdmitted()
			<-time.After(5 * time.Second)
			if got := searches.Load(); got != want {
				t.Errorf("a certificate of age %v was requested %d times in 5s, want %d", age, got, want)
			}
		})
	}
}
