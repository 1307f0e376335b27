package host

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/consensus/recovery"
	"hb/core/enroll"
	"hb/core/trust/pki"
)

// successionOf creates a new certificate authority for the only voter of a data directory, unless
// it has the key of the current one. began reports afterwards whether it did.
func successionOf(c *call.Call, dir string, began *bool) recovery.Authority {
	return func(s *ledger.State, node core.NodeID) (core.NodeID, error) {
		f := enroll.Succession{Node: node, Anew: c.Bool("new-authority"), Founding: enroll.Founding{
			Data: dir, Name: ownName(c, s, node), Cluster: s.Name(), Random: rand.Reader, Now: time.Now(),
		}}
		secrets := s.Values().Secrets()
		founded, err := f.Succeed(s)
		if err != nil || founded == nil {
			return node, err
		}
		*began = true
		if len(secrets) > 0 && !s.Values().HasSecrets() {
			fmt.Fprintf(c.Stderr, "hb: warning: these secrets are lost, because only the old members could decrypt them: %s\n", render.Safe(strings.Join(secrets, ", ")))
			fmt.Fprintln(c.Stderr, "hint: once the node runs, set each again: hb set --secret KEY -")
		}
		return founded.Credentials.Identity.Node, nil
	}
}

// warnOfLostKey names the secrets that a recovery would lose for lack of the node's key.
func warnOfLostKey(c *call.Call, dir string, s *ledger.State, node core.NodeID) {
	if len(s.Authority().Certificate()) == 0 || !s.Values().HasSecrets() || !keyIsLost(dir, s, node) {
		return
	}
	fmt.Fprintf(c.Stderr, "hb: warning: this node's key is missing or damaged, so these secrets will be lost: %s\n", render.Safe(strings.Join(s.Values().Secrets(), ", ")))
	fmt.Fprintln(c.Stderr, "hint: to keep them, restore pki/node.key first, or recover on another member")
}

// keyIsLost reports whether the key in dir is missing, unreadable, or not the one that the
// ledger has for node. A changed bit can leave a valid key, but another one.
func keyIsLost(dir string, s *ledger.State, node core.NodeID) bool {
	keys, err := pki.LoadKeys(dir)
	if err != nil {
		return pki.IsDamage(err) || errors.Is(err, fs.ErrNotExist)
	}
	recorded, known := s.Authority().Credential(node)
	return known && !bytes.Equal(recorded.WrapKey, keys.Public().Wrap)
}

// ownName returns this machine's member name or, before it has joined, the name in hb.toml or the
// host name.
func ownName(c *call.Call, s *ledger.State, node core.NodeID) string {
	if m, known := s.Directory().Member(node); known {
		return m.Row.Name
	}
	if conf, err := c.LoadConfig(); err == nil && conf.Node.Name != "" {
		return conf.Node.Name
	}
	host, err := os.Hostname()
	if err != nil || host == "" {
		return "restored"
	}
	return config.ShortHost(host)
}
