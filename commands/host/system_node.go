package host

import (
	"errors"
	"io/fs"
	"os"

	"hb/commands/call"
	"hb/core"
	"hb/core/config"
	"hb/core/consensus/store"
)

// systemNodeRuns reports whether the socket of root's node exists, or is hidden from this user.
func systemNodeRuns() bool {
	_, err := os.Stat(config.DefaultSocket(0, os.Getenv))
	return err == nil || errors.Is(err, fs.ErrPermission)
}

// explainSystemNode corrects the error that this machine is not a member, if only the directory
// data lacks credentials and root's may have them. It returns other errors unchanged.
func explainSystemNode(err error, data string, dev bool) error {
	system := config.DefaultData(0, os.Getenv)
	if !errors.Is(err, core.CodeError(core.CodeConfig)) || dev || data == system || call.IsMember(data) || store.HasIdentity(data) || store.IsAside(data) {
		return err
	}
	switch {
	case systemNodeRuns():
		return core.Faultf(core.CodeConfig, "root already runs a node on this machine, and %s contains no credentials for a second one", data).
			WithHint("hb status asks that node; hb node --dev starts a separate one to try hb out")
	case call.IsMember(system):
		return core.Faultf(core.CodeConfig, "%s contains no credentials, but root's %s may", data, system).
			WithHint("if this machine is a member, have root run systemctl start hb, or hb node; otherwise see hb help init and hb help join")
	}
	return err
}

// warnOfSecondNode warns a user who sets up a node beside root's.
func (s *setup) warnOfSecondNode() {
	if os.Getuid() != 0 && !call.IsMember(s.data) && systemNodeRuns() {
		s.Warn("root already runs a node on this machine; "+s.Call.Name()+" sets up a second one, in "+s.data,
			"hb status and all other commands use root's node without this")
	}
}
