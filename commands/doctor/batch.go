package doctor

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"

	"hb/core/config"
)

// lookAtBatch gathers the settings of this machine that jobs in a shared directory depend on.
func (g *gathering) lookAtBatch(ctx context.Context) {
	b := &g.facts.Batch
	mounts, _ := os.ReadFile("/proc/self/mounts") // without it, there is nothing to report
	b.CachingMounts = cachingMounts(string(mounts))
	isUser := func(name string) bool { return name != "root" && name != config.TaskUser }
	if !g.runsAsSubmitter() || !slices.ContainsFunc(g.facts.Sharing.Submitters, isUser) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, nodeLimit)
	defer cancel()
	// Without logind, nothing removes shared memory.
	out, _ := exec.CommandContext(ctx, "busctl", "get-property", "org.freedesktop.login1", "/org/freedesktop/login1",
		"org.freedesktop.login1.Manager", "RemoveIPC").Output()
	b.RemoveIPC = strings.TrimSpace(string(out)) == "b true"
}

// cachingMounts returns the writable NFS mounts in a table of mounts that remember missing files.
func cachingMounts(table string) (dirs []string) {
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 4 || fields[2] != "nfs" && fields[2] != "nfs4" {
			continue
		}
		harmless := slices.ContainsFunc(strings.Split(fields[3], ","), func(option string) bool {
			return slices.Contains([]string{"ro", "noac", "acdirmax=0", "lookupcache=none", "lookupcache=pos", "lookupcache=positive"}, option)
		})
		if !harmless {
			dirs = append(dirs, strings.ReplaceAll(fields[1], `\040`, " "))
		}
	}
	return dirs
}
