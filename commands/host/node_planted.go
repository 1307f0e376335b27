package host

import (
	"cmp"

	"hb/commands/call"
	"hb/core"
	"hb/core/config"
	"hb/core/files/planted"
)

// warnOfPlanted warns if other users of this machine can tamper with a node's files or its tasks.
// The node starts all the same, because it may have run like this before.
func warnOfPlanted(c *call.Call, node *config.Node) {
	if found := findPlanted(c, node); found != nil {
		c.Warn("another user can take over this node: "+found.Error(), plantedHint)
		return
	}
	if shared := planted.SharedParent(node.Data); shared != "" && c.Bool("ephemeral") {
		c.Warn("tasks with --send or --fetch run below "+shared+", where other users can leave modules that programs such as Node.js load",
			"on a machine with other users, name a directory of your own with --data")
	}
}

// refusePlanted returns an error if other users of this machine can tamper with the files of a --dev node.
func refusePlanted(c *call.Call, node *config.Node) error {
	if found := findPlanted(c, node); found != nil {
		return core.Faultf(core.CodeDenied, "another user could take over this node: %v", found).WithHint(plantedHint)
	}
	return nil
}

const plantedHint = "keep the node's files in a directory of your own"

// findPlanted returns the first of another user's files on the way to a node's own, or nil.
func findPlanted(c *call.Call, node *config.Node) *planted.Error {
	configPath, _ := c.ConfigPath()
	for _, path := range []string{configPath, node.Data, node.Socket} {
		way := planted.Examine(path)
		if found := cmp.Or(way.Dir, way.Link, way.File); found != nil {
			return found
		}
	}
	return nil
}
