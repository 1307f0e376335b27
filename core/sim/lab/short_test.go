package lab

import "testing"

// skipIfShort leaves a slow experiment to scripts/test --all.
func skipIfShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("SKIPPED by -short: this slow experiment is NOT tested in this run")
	}
}
