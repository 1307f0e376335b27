package top

import (
	"strings"
	"testing"

	"hb/core/api"
)

func TestWhoIsDeadOrHasLeftHasNeitherStressNorLag(t *testing.T) {
	stress, applied := 500, "3"
	v := &View{status: &api.Status{}}
	for status, has := range map[string]bool{"alive": true, "suspect": true, "dead": false, "left": false} {
		m := api.Member{Status: status, Stress: &stress, Applied: &applied}
		if got := strings.TrimSpace(v.stress(m)) != "-"; got != has {
			t.Errorf("%s: stress %q", status, v.stress(m))
		}
		if got := v.lag(m) != ""; got != has {
			t.Errorf("%s: lag %q", status, v.lag(m))
		}
	}
}
