//go:build !linux

package entry

import (
	"fmt"
	"os"
)

// exitUnavailable is EX_UNAVAILABLE of sysexits(3).
const exitUnavailable = 69

// Main says that hb needs Linux, and returns an exit code.
func Main(string, []string) int {
	fmt.Fprintln(os.Stderr, "hb: hb needs Linux. Run it in a Linux container or virtual machine.")
	return exitUnavailable
}
