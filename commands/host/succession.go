package host

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"time"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/recovery"
	"hb/core/enroll"
)

// successionOf creates a new certificate authority for the only voter of a data directory, unless
// it has the key of the current one. began reports afterwards whether it did.
func successionOf(c *call.Call, dir string, began *bool) recovery.Authority {
	return func(s *ledger.State, node core.NodeID) (core.NodeID, error) {
		f := enroll.Succession{Node: node, Anew: c.Bool("new-authority"), Founding: enroll.Founding{
			Data: dir, Name: ownName(c, s, node), Cluster: s.Name(), Random: rand.Reader, Now: time.Now(),
		}}
		secrets := s.Secrets()
		founded, err := f.Succeed(s)
		if err != nil || founded == nil {
			return node, err
		}
		*began = true
		if len(secrets) > 0 && !s.HasSecrets() {
			fmt.Fprintf(c.Stderr, "hb: warning: these secrets are lost, because only the old members could decrypt them: %s\n", render.Safe(strings.Join(secrets, ", ")))
			fmt.Fprintln(c.Stderr, "hint: once the node runs, set each again: hb set --secret KEY -")
		}
		return founded.Credentials.Identity.Node, nil
	}
}

// ownName returns this machine's member name or, before it has joined, the name in hb.toml or the
// host name.
func ownName(c *call.Call, s *ledger.State, node core.NodeID) string {
	if m, known := s.Member(node); known {
		return m.Row.Name
	}
	if conf, err := c.LoadConfig(); err == nil && conf.Node.Name != "" {
		return conf.Node.Name
	}
	host, err := os.Hostname()
	if err != nil || host == "" {
		return "restored"
	}
	name, _, _ := strings.Cut(host, ".")
	return name
}
