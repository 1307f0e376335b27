package tasks

import (
	"fmt"
	"os"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
)

// hb 0.12 and earlier give a copied file the permissions with which it was sent, even if the file
// that it replaces was private. This file keeps such a copy away from them.

// checkOlderMachines returns an error if a machine with an older hb could make a private file readable.
func checkOlderMachines(c *call.Call, cl *client.Client, job *client.Job) error {
	if job.Spec.Place.Mode != 0 {
		return nil
	}
	older, err := olderMachines(c, cl, job.Spec.Pool)
	if err != nil || len(older) == 0 {
		return err
	}
	for _, file := range job.Send {
		if info, err := os.Stat(file.Path); err == nil && info.Mode()&0o044 != 0 {
			return core.Faultf(core.CodeConfig, "nothing was copied, because the older hb on %s would make a private file as readable as %s", hostlist.Some(older), file.Path).
				WithHint("say which permissions you want, like --mode %03o or --mode 600; or finish the upgrade first", uint32(info.Mode().Perm()))
		}
	}
	return nil
}

// olderMachines returns the names of the workers of a pool that run such an hb. Without a pool, it
// returns those of the members.
func olderMachines(c *call.Call, cl *client.Client, pool string) ([]string, error) {
	if pool != "" {
		list, err := call.Ask(c, cl.Members)
		if err != nil {
			return nil, err
		}
		return olderWorkers(list.Workers, pool), nil
	}
	status, err := call.Ask(c, cl.Status)
	if err != nil || status.Features.Cluster >= int(core.FeaturesCopyModes) {
		return nil, err
	}
	return status.Features.HeldBackBy, nil
}

// olderWorkers returns the names of the workers of a pool that run hb 0.12 or earlier. It reads their
// versions, because workers do not hold back the feature level of the cluster.
func olderWorkers(machines []api.Member, pool string) (names []string) {
	const lastOlderMinor = 12
	for _, m := range machines {
		var minor int
		_, err := fmt.Sscanf(render.Text(m.Version), "0.%d.", &minor)
		if err == nil && minor <= lastOlderMinor && m.Pool == pool && m.Status != "left" {
			names = append(names, m.Name)
		}
	}
	return names
}
