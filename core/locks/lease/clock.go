package lease

import (
	"errors"
	"io/fs"
	"os"
	"strings"
)

// Clock identifies the clock that Now reads, or returns "" if it cannot. A Unix socket does not
// prove that both ends have the same clock: ssh forwards sockets, and containers shift clocks.
func Clock() string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	offsets, err := os.ReadFile("/proc/self/timens_offsets")
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a kernel may lack time namespaces
		return ""
	}
	return strings.Join(strings.Fields(string(boot)+string(offsets)), " ")
}
