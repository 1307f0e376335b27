package cluster

import "testing"

// skipIfShort leaves a slow scenario to scripts/test --all.
func skipIfShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("SKIPPED by -short: this slow scenario is NOT tested in this run")
	}
}
