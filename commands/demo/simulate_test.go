package demo_test

import (
	"os"
	"os/exec"
	"testing"
)

// The tests of the simulations themselves go without the race detector, which makes them
// ten times slower. Here it sees the processors share the work, if it watches this test.
func TestProcessorsShareASimulationWithoutARace(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, "simulate", "detectors", "--detector", "swim,gossip", "--nodes", "8", "--kills", "9")
	cmd.Args[0] = "hb"
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}
