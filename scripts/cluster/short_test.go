package cluster

import (
	"flag"
	"os"
	"testing"
)

// The variable is for scripts that test several packages in one go test, where the others would reject the flag.
var slowScenarios = flag.Bool("slow", os.Getenv("HB_TEST_SLOW") != "", "run the slow scenarios, too; HB_TEST_SLOW=1 does the same")

// skipIfShort leaves a slow scenario to scripts/test --all.
func skipIfShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("SKIPPED by -short: this slow scenario is NOT tested in this run")
	}
	if !*slowScenarios {
		t.Skip("SKIPPED: without -slow, this slow scenario is NOT tested in this run")
	}
}
