package sim

import "testing"

// skipIfShort leaves a slow simulation to scripts/test --all.
func skipIfShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("SKIPPED by -short: this slow simulation is NOT tested in this run")
	}
}
