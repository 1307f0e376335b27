package host

import (
	"cmp"

	"hb/commands/call"
	"hb/core/config"
	"hb/core/files/planted"
)

// warnOfPlanted warns if other users of this machine can tamper with a node's files or its tasks.
// The node starts all the same, because it may have run like this before.
func warnOfPlanted(c *call.Call, node *config.Node) {
	configPath, _ := c.ConfigPath()
	for _, path := range []string{configPath, node.Data, node.Socket} {
		way := planted.Examine(path)
		if found := cmp.Or(way.Dir, way.Link, way.File); found != nil {
			c.Warn("another user can take over this node: "+found.Error(), "keep the node's files in a directory of your own")
			return
		}
	}
	if shared := planted.SharedParent(node.Data); shared != "" && c.Bool("ephemeral") {
		c.Warn("tasks with --send or --fetch run below "+shared+", where other users can leave modules that programs such as Node.js load",
			"on a machine with other users, name a directory of your own with --data")
	}
}
