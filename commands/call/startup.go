package call

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"hb/commands/doctor"
	"hb/core/config"
	"hb/core/consensus/store"
	"hb/core/text/shellwords"
	"hb/core/trust/pki"
)

// startHint returns how to start this machine's node. It suggests hb init and --dev only without
// credentials: on a member they would found another cluster.
func (c *Call) startHint() string {
	conf, own := config.New(), os.Getuid()
	path, _ := c.ConfigPath()
	var findings []config.Finding
	if path != "" {
		conf, findings = config.Load(path)
	}
	if path == config.DefaultPath(own, os.Getenv) {
		path = ""
	}
	data := conf.Node.Data
	if data == "" {
		data = config.DefaultData(own, os.Getenv)
	}
	start := "start it with "
	const thenStart = "; then start the node with "
	diagnose := "" // needed only if the cause is unknown
	if i := slices.IndexFunc(findings, func(f config.Finding) bool { return !f.Private }); i >= 0 {
		start = fmt.Sprintf("the configuration has an error, which you must correct first; %v", findings[i]) + thenStart
	} else if why := WhyEnded(c); why != "" {
		start = why + thenStart
	} else {
		diagnose = "; " + shellwords.Join(withConfig("doctor", path)...) + " says why it does not run"
	}
	_, noSocket := os.Stat(cmp.Or(c.String("socket"), os.Getenv("HB_SOCKET")))
	switch system := config.DefaultData(0, os.Getenv); {
	case IsMember(data) && path == "" && own == 0 && HasUnit():
		return start + "systemctl start hb" + diagnose
	case IsMember(data):
		return start + shellwords.Join(StartCommand(path)...) + diagnose
	case WhyEnded(c) != "": // its credentials are incomplete
		return WhyEnded(c)
	case IsMember(system):
		return "have root start it: systemctl start hb, or hb node"
	case noSocket == nil: // left by a node with another data directory
		return "start the node again with the same hb node command"
	case own == 0 && HasUnit():
		return "hb join TOKEN joins a cluster; hb init founds one"
	}
	return "hb join TOKEN joins a cluster; hb init founds one; hb node --dev only tries hb out on this machine"
}

// WhyEnded returns why this machine's node has ended by itself and what to do, or "".
func WhyEnded(c *Call) string {
	data, err := c.DataDir()
	if host, _ := c.Via(); err != nil || host != "" || !store.HasIdentity(data) {
		return ""
	}
	why, hint := doctor.KeptEnd(data)
	if why == "" {
		return ""
	}
	return "the node has ended: " + why + "; " + cmp.Or(hint, "hb doctor says more")
}

// StartCommand returns the command that starts a node. The path is that of its hb.toml, unless that
// is the default.
func StartCommand(path string) []string { return withConfig("node", path) }

// withConfig returns the command line of the named subcommand, with --config unless path is empty.
func withConfig(name, path string) []string {
	command := []string{"hb", name}
	if path != "" {
		command = append(command, "--config", path)
	}
	return command
}

// IsMember reports whether a data directory has credentials, or is unreadable for this user.
func IsMember(data string) bool {
	if data == "" {
		return false
	}
	_, err := pki.Load(data)
	return !errors.Is(err, fs.ErrNotExist)
}
