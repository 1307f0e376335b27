package commands

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/recovery"
	"hb/core/enroll"
)

// succession gives the only voter of a data directory a new authority, unless it holds the
// key of the one there is; began says afterwards whether it did.
func (c *call) succession(dir string, began *bool) recovery.Authority {
	return func(s *ledger.State, node core.NodeID) (core.NodeID, error) {
		f := enroll.Succession{Node: node, Anew: c.Bool("new-authority"), Founding: enroll.Founding{
			Data: dir, Name: c.ownName(s, node), Cluster: s.Name(), Random: rand.Reader, Now: time.Now(),
		}}
		secrets := s.Secrets()
		founded, err := f.Succeed(s)
		if err != nil || founded == nil {
			return node, err
		}
		*began = true
		if len(secrets) > 0 && !s.HasSecrets() {
			fmt.Fprintf(c.stderr, "hb: warning: these secrets are lost, because only the old members could decrypt them: %s\n", render.Safe(strings.Join(secrets, ", ")))
			fmt.Fprintln(c.stderr, "hint: once the node runs, set each again: hb set --secret KEY -")
		}
		return founded.Credentials.Identity.Node, nil
	}
}

// ownName is the name of a member; of a machine that is none yet that of its hb.toml, or
// else the host's.
func (c *call) ownName(s *ledger.State, node core.NodeID) string {
	if m, known := s.Member(node); known {
		return m.Row.Name
	}
	if conf, err := c.loadConfig(); err == nil && conf.Node.Name != "" {
		return conf.Node.Name
	}
	host, err := os.Hostname()
	if err != nil || host == "" {
		return "restored"
	}
	name, _, _ := strings.Cut(host, ".")
	return name
}
