package commands

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"hb/commands/doctor"
	"hb/commands/render"
	"hb/core/config"
	"hb/core/consensus/store"
	"hb/core/trust/pki"
)

// starting says how to start the node of this machine. Only who has no credentials is
// shown how to get some, and --dev: on a member that would found another cluster.
func (c *call) starting() string {
	conf, own := config.New(), os.Getuid()
	path, _ := c.configPath()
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
	if i := slices.IndexFunc(findings, func(f config.Finding) bool { return !f.Private }); i >= 0 {
		start = fmt.Sprintf("correct %v; then %s", findings[i], start)
	} else if why := whyEnded(c); why != "" {
		start = why + "; then " + start
	}
	_, noSocket := os.Stat(cmp.Or(c.String("socket"), os.Getenv("HB_SOCKET")))
	switch system := config.DefaultData(0, os.Getenv); {
	case isMember(data) && path == "" && own == 0 && hasUnit():
		return start + "systemctl start hb" + doctorSaysWhy
	case isMember(data):
		return start + render.CommandLine(startWords(path)) + doctorSaysWhy
	case whyEnded(c) != "": // its credentials are incomplete
		return whyEnded(c)
	case isMember(system):
		return "have root start it: systemctl start hb, or hb node"
	case noSocket == nil: // left by a node with another data directory
		return "the node has stopped; start it again with the same hb node command"
	case own == 0 && hasUnit():
		return "hb join TOKEN joins a cluster, hb init founds one"
	}
	return "hb join TOKEN joins a cluster, hb init founds one, and hb node --dev only tries hb out on this machine"
}

// whyEnded returns why this machine's node has ended by itself and what to do, or "".
func whyEnded(c *call) string {
	data, err := c.dataDir()
	if host, _ := c.via(); err != nil || host != "" || !store.HasIdentity(data) {
		return ""
	}
	why, hint := doctor.KeptEnd(data)
	if why == "" {
		return ""
	}
	return "the node has ended: " + why + "; " + cmp.Or(hint, "hb doctor says more")
}

const doctorSaysWhy = " (hb doctor says why it does not run)"

// startWords are the command that starts a node; path is its hb.toml where that is not
// the default.
func startWords(path string) []string {
	command := []string{"hb", "node"}
	if path != "" {
		command = append(command, "--config", path)
	}
	return command
}

// isMember says whether a data directory has credentials, or hides from this user
// whether it has.
func isMember(data string) bool {
	if data == "" {
		return false
	}
	_, err := pki.Load(data)
	return !errors.Is(err, fs.ErrNotExist)
}
