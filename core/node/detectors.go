package node

import (
	"hb/core"
	"hb/core/wire"
)

// checkDetector keeps a member from coming back with another failure detector
// than its cluster's, which its disk remembers.
func (n *Node) checkDetector(id *wire.Identity) {
	switch id.Detector {
	case n.self.Detector:
	case "":
		n.saveIdentity(n.self.Cluster, n.self.ClusterName)
	default:
		n.stop(core.Faultf(core.CodeConfig, "the cluster %s uses the failure detector %s, not %s",
			n.self.ClusterName, id.Detector, n.self.Detector).
			WithHint("in hb.toml, set kind = %q under [detector], as on all members", id.Detector))
	}
}
