package control

import (
	"testing"

	"hb/core/wire"
)

func TestOnlyACommandIsARemedy(t *testing.T) {
	for why, want := range map[string]string{
		"has no user hb: useradd --system hb":                                          "useradd --system hb",
		"defines more tasks than the cluster accepts: hb config check":                 "hb config check",
		"cannot find the groups of the user hb: the directory service gives no answer": "",
		"cannot run tasks as backup: root does not run its node":                       "",
	} {
		if got := unableOf("a", []*wire.Unable{{Why: why}})[0]; got.Remedy != want || got.Why != why {
			t.Errorf("%s: got %+v, want the remedy %q", why, got, want)
		}
	}
}
