package identity

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/daemon/service/servicetest"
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
			c := &Credentials{}
			c.set(servicetest.NewCA(t, core.ClusterID{1}).Member(7, core.ClusterID{1}, time.Now().Add(-age)))
			env, _ := servicetest.NewEnv(t, answer)
			env.Go(NewRenewer(env, c, RenewerOptions{DataDir: t.TempDir(), Seeds: func() []string { return nil }, Rejections: c.Guard().Rejections}).Run)
			<-time.After(5 * time.Second)
			if got := searches.Load(); got != want {
				t.Errorf("a certificate of age %v was requested %d times in 5s, want %d", age, got, want)
			}
		})
	}
}
