package systemd

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

// filterSettings are the settings of a unit that systemd enforces on its cgroup with BPF programs.
// The cgroup's files do not show them.
func filterSettings() []string {
	return []string{
		"IPAddressDeny", "IPIngressFilterPath", "IPEgressFilterPath", "RestrictNetworkInterfaces",
		"SocketBindDeny", "DevicePolicy", "DeviceAllow", "BPFProgram",
	}
}

// filtersKeep is for how long an answer of systemd is used.
const filtersKeep = time.Minute

// ServiceFilters knows the filters on this process's service that do not reach its tasks. The zero
// value is ready for use.
type ServiceFilters struct {
	mu    sync.Mutex
	asked time.Time
	names []string
}

// Names returns the names of their settings.
func (f *ServiceFilters) Names() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.asked) >= filtersKeep {
		f.asked, f.names = time.Now(), askFilters()
	}
	return f.names
}

func askFilters() []string {
	s := OwnScope(nil)
	if s == nil {
		return nil
	}
	args := []string{"show", "--property=" + strings.Join(filterSettings(), ",")}
	if s.user {
		args = append(args, "--user")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "systemctl", append(args, "--", s.service)...).Output() // the next call tries again
	return setFilters(string(out))
}

// setFilters returns the settings in the output of systemctl show that are not at their defaults.
func setFilters(properties string) (names []string) {
	for line := range strings.Lines(properties) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		isDefault := value == "" || value == "~" || name == "DevicePolicy" && value == "auto"
		if !isDefault && slices.Contains(filterSettings(), name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
