package host

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"hb/commands/call"
	"hb/commands/doctor"
	"hb/core"
	"hb/core/client"
	"hb/core/config"
	"hb/core/enroll"
	"hb/core/files/planted"
	"hb/core/files/replace"
	"hb/core/linux"
	"hb/core/text/shellwords"
)

// setup is the shared state of hb init and hb join, which write this machine's credentials and
// hb.toml.
type setup struct {
	*call.Call
	conf *config.Config
	// path is the location of hb.toml, and there reports whether the file exists.
	path  string
	there bool
	// newDir reports whether the directory of hb.toml was missing when the command began.
	newDir bool
	// name and data are the node's, with their defaults.
	name, data string
	local      *localNode
	// proxies are empty unless the machine is to be a worker.
	proxies enroll.Proxies
}

// setupFlags returns the flags of hb node that are saved in hb.toml.
func setupFlags(more ...cli.Flag) []cli.Flag {
	flags := slices.Concat(more, addressFlags(), []cli.Flag{
		&cli.BoolFlag{Name: "allow-exec", Usage: "run any command that is submitted, not only the tasks that hb.toml defines"},
		newMachineFlag(),
		&cli.BoolFlag{Name: "no-start", Usage: "do not start the node"},
		&cli.StringFlag{Name: "name", Usage: "the node's `NAME` (default: the host's name)"},
		&cli.StringFlag{Name: "data", Usage: "keep credentials, log and output of tasks in `DIR` (default: /var/lib/hb for root)"},
	})
	return call.GroupFlags(nodeFlagGroups(), flags)
}

// nodeFlagGroups returns the help groups of the commands that set up or run a node.
func nodeFlagGroups() [][2]string {
	return [][2]string{
		{"The cluster", "dev cluster seed replace new-machine"},
		{"This node", "name tag slots allow-exec"},
		{"Workers", "ephemeral idle-exit"},
		{"Network", "bind advertise interface"},
		{"Seldom needed", "data join no-start"},
	}
}

// addressFlags returns the flags for a node's addresses and identity.
func addressFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "bind", Usage: "listen on `IP:PORT`, UDP and TCP (default: 0.0.0.0:7117; port 0: any free one); may be repeated"},
		&cli.StringSliceFlag{Name: "advertise", Usage: "the `ADDRESS` at which others reach this node, or a go-sockaddr template for it"},
		&cli.StringSliceFlag{Name: "interface", Usage: "use only the network interface `IF`; may be repeated"},
		&cli.StringSliceFlag{Name: "tag", KeepSpace: true, Usage: "give this node the tag `K=V`, by which tasks choose members; may be repeated"},
		&cli.IntFlag{Name: "slots", Usage: "run up to `N` tasks at once (default: one per processor)"},
	}
}

const setupHelp = `FILES AND THE SERVICE

hb writes the values of the flags to hb.toml. If that file already exists, the
flags must match its settings; otherwise hb exits 65. The credentials go into
the data directory, and only the directory's owner can read them.

Beside hb.toml, hb creates the directory hb.d for further settings, unless
--config names a file in another directory that exists already. If the machine
has only IPv6 addresses, and an existing hb.toml has the default for bind, hb
sets bind in hb.d/` + ipv6DropIn + `.

If systemd has the unit hb.service, hb enables and starts it. If there is no
such unit, or if you give --no-start, hb tells you on stderr how to start the
node.

If the node runs as root, root's commands and named tasks run as the user hb.
The hb packages create that user. If you have installed hb without a package,
run useradd --system hb. On a member, other users' commands run as those users.`

// newSetup reads hb.toml, if there is one, and the flags.
func newSetup(c *call.Call) (*setup, error) {
	s := &setup{Call: c, conf: config.New()}
	s.path, _ = c.ConfigPath()
	if s.path == "" {
		s.path = config.DefaultPath(os.Getuid(), os.Getenv)
	}
	if s.path == "" {
		return nil, core.Faultf(core.CodeConfig, "HOME is not set, so that there is no place for hb.toml").WithHint("name one with --config")
	}
	if path, err := filepath.Abs(s.path); err == nil {
		s.path = path
	}
	if _, err := os.Stat(filepath.Dir(s.path)); errors.Is(err, fs.ErrNotExist) {
		s.newDir = true
	}
	var before *config.Config
	switch _, err := os.Stat(s.path); {
	case err == nil:
		loaded, err := c.ReadConfig(s.path)
		if err != nil {
			return nil, err
		}
		s.conf, s.there = loaded, true
		if before, err = c.ReadConfig(s.path); err != nil { // the flags change the other
			return nil, err
		}
	case !errors.Is(err, fs.ErrNotExist):
		return nil, core.Faultf(core.CodeConfig, "%v", err)
	default:
		if findings := s.conf.AddDropIns(s.path); len(findings) > 0 {
			return nil, call.ConfigFault(s.path, findings[0])
		}
	}
	s.dropClonedSettings()
	if err := ApplyFlags(c, s.conf); err != nil {
		return nil, err
	}
	if s.there && !slices.ContainsFunc(s.conf.Cluster.Seeds, func(seed string) bool { return !slices.Contains(before.Cluster.Seeds, seed) }) {
		s.conf.Cluster.Seeds = before.Cluster.Seeds // hb join has added the member that answered
	}
	if socket := c.String("socket"); socket != "" {
		if abs, err := filepath.Abs(socket); err == nil {
			socket = abs
		}
		if err := s.conf.Set("node.socket", socket); err != nil {
			return nil, err
		}
	}
	if _, keys := s.conf.Own(s.path); len(keys) > 0 {
		return nil, core.Faultf(core.CodeBadInput, "the files in %s differ from the flags in %s", config.DropInDir(s.path), strings.Join(keys, ", "))
	}
	if s.there {
		if differing := config.Changes(before, s.conf); len(differing) > 0 {
			var keys []string
			for _, d := range differing {
				keys = append(keys, d.Key)
			}
			return nil, core.Faultf(core.CodeBadInput, "%s exists, and differs from the flags in %s", s.path, strings.Join(keys, ", ")).
				WithHint("%s", s.editHint(differing))
		}
	}
	s.data = s.conf.Node.Data
	if s.data == "" {
		s.data = config.DefaultData(os.Getuid(), os.Getenv)
	}
	if s.name = s.conf.Node.Name; s.name == "" {
		var fault *core.Fault
		if s.name, fault = config.HostName(); fault != nil {
			return nil, fault
		}
	}
	if s.data == "" {
		return nil, core.Faultf(core.CodeConfig, "HOME is not set, so that there is no place for data").WithHint("name one with --data")
	}
	s.warnOfSecondNode()
	s.local = newLocalNode(s.data, s.conf)
	return s, nil
}

// editHint says how to put into force the flags that differ from hb.toml.
func (s *setup) editHint(changes []config.Change) string {
	var settings []string
	apply := "type hb config reload"
	for _, change := range changes {
		settings = append(settings, s.conf.Setting(change.Key))
		if !change.Live {
			apply = "restart it"
		}
	}
	return fmt.Sprintf("in that file, set %s, and repeat this command; if the node already runs, also %s", strings.Join(settings, " and "), apply)
}

// ipv6DropIn is the file in hb.d that sets node.bind on a machine with only IPv6 addresses.
const ipv6DropIn = "00-ipv6.toml"

// adaptToIPv6 applies doctor.DefaultToIPv6. hb does not edit an hb.toml that exists, so the setting then goes
// into hb.d. The node cannot decide this itself: at its start, an IPv4 address may only be late.
func (s *setup) adaptToIPv6() error {
	if !doctor.DefaultToIPv6(s.conf) {
		return nil
	}
	s.notef("this machine has IPv6 addresses only, so its node listens on [::]")
	if !s.there {
		return nil
	}
	setting := s.conf.Setting("node.bind")
	if s.ownsDir() {
		createDropInDir(s.path)
	}
	path := filepath.Join(config.DropInDir(s.path), ipv6DropIn)
	if err := replaceConfig(path, fmt.Sprintf("# This machine has IPv6 addresses only. This file overrides bind in hb.toml.\n[node]\nbind = [%q]\n", s.conf.Node.Bind[0])); err != nil {
		return core.Faultf(core.CodeConfig, "with %s, the node would listen only on IPv4, and hb cannot add a setting to %s: %v", s.path, filepath.Dir(path), linux.Errno(err)).
			WithHint("in that file, set %s, and repeat this command", setting)
	}
	s.notef("wrote %s", path)
	return nil
}

// ownsDir reports whether the directory of hb.toml is hb's own, and not one that may have other uses.
func (s *setup) ownsDir() bool {
	return s.newDir || s.path == config.DefaultPath(os.Getuid(), os.Getenv)
}

// configText returns hb.toml as hb writes it: without what hb.d sets.
func (s *setup) configText() string {
	own, _ := s.conf.Own(s.path)
	return own.Commented()
}

// writeConfig writes hb.toml, unless there is one. It also creates hb.d, but not in a directory
// that the user has chosen and that may have other uses.
func (s *setup) writeConfig() error {
	if err := s.adaptToIPv6(); err != nil {
		return err
	}
	if err := s.writeConfigFile(); err != nil {
		return err
	}
	if s.ownsDir() {
		createDropInDir(s.path)
	}
	return nil
}

// createDropInDir creates hb.d beside the configuration at path, so that hb copy can put files there.
// It ignores errors, because the node works without hb.d, and the configuration may be read-only.
func createDropInDir(path string) {
	parent, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return
	}
	dir := config.DropInDir(path)
	mode := parent.Mode().Perm() & 0o755
	if os.Mkdir(dir, mode) == nil {
		_ = os.Chmod(dir, mode) // despite the umask, every reader of hb.toml must be able to list hb.d
	}
}

// writeConfigFile writes hb.toml, unless there is one.
func (s *setup) writeConfigFile() error {
	if s.there {
		return nil
	}
	mode := fs.FileMode(0o755)
	if os.Geteuid() != 0 {
		mode = 0o700 // the XDG specification makes ~/.config private
	}
	err := os.MkdirAll(filepath.Dir(s.path), mode)
	if err == nil {
		err = replaceConfig(s.path, s.configText())
	}
	if err != nil {
		return core.Faultf(core.CodeIO, "cannot write the configuration: %v", err).WithHint("name another place with --config")
	}
	s.notef("wrote %s", s.path)
	return nil
}

// replaceConfig writes a file that all may read, so that a power cut leaves the old or the new
// text. It keeps the mode and owner of an old file, and a link to it.
func replaceConfig(path, text string) error {
	if err := planted.Examine(path).Err(); err != nil {
		return err
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	if old, err := os.ReadFile(path); err == nil && string(old) == text {
		return nil
	}
	old := unix.Stat_t{Mode: 0o644}
	exists := unix.Stat(path, &old) == nil
	err := replace.Swap(path, func(f *os.File) (err error) {
		if _, err = f.WriteString(text); err == nil && exists {
			err = f.Chown(int(old.Uid), int(old.Gid))
		}
		return errors.Join(err, f.Chmod(fs.FileMode(old.Mode).Perm()), f.Sync())
	})
	switch {
	case exists && (errors.Is(err, unix.EBUSY) || errors.Is(err, unix.EROFS) || errors.Is(err, fs.ErrPermission)):
		return os.WriteFile(path, []byte(text), 0o644) // only the file is writable, as when a container mounts it
	case err != nil:
		return err
	}
	return replace.SyncName(path)
}

// notef prints a message for the user.
func (s *setup) notef(format string, args ...any) {
	if !s.Quiet {
		fmt.Fprintf(s.Stderr, format+"\n", args...)
	}
}

// suggestTaskUser tells root that tasks need a user to run as.
func (s *setup) suggestTaskUser() {
	if os.Geteuid() != 0 {
		return
	}
	if _, err := linux.FindUser(config.TaskUser); errors.Is(err, linux.ErrNoEntry) {
		s.notef("tasks run as the user %s, which does not exist yet: useradd --system %s", config.TaskUser, config.TaskUser)
	}
}

// start starts the node with systemd, or else prints how to start it. If wait is set, it waits
// until the node is a member.
func (s *setup) start(wait bool) error {
	paused := s.local.signalled || s.local.lock != nil && doctor.ProcessAt([]string{s.local.socket}) > 0
	s.local.resume()
	s.suggestTaskUser()
	path := s.path
	if path == config.DefaultPath(os.Getuid(), os.Getenv) {
		path = ""
	}
	command := call.StartCommand(path)
	if s.Bool("no-start") || !call.HasUnit() {
		if paused {
			s.notef("the node runs, and goes on by itself")
			return nil
		}
		s.notef("start the node: %s", shellwords.Join(command...))
		return nil
	}
	if out, err := exec.Command("systemctl", "enable", "--now", call.Unit).CombinedOutput(); err != nil {
		if why, hint, again := doctor.UnitFault(); why != "" {
			tried := ""
			if again {
				tried = ", and is tried again and again"
			}
			return core.Faultf(core.CodeIO, "the node does not start%s: %s", tried, why).WithHint("%s", hint)
		}
		return core.Faultf(core.CodeIO, "systemctl enable --now %s: %v: %s", call.Unit, err, strings.Join(strings.Fields(string(out)), " ")).
			WithHint("the machine has its credentials; start the node by hand: %s", shellwords.Join(command...))
	}
	if !wait {
		return nil
	}
	return s.waitUntilMember(client.New(s.local.socket))
}

// waitUntilMember waits until the node that was started is a member.
func (s *setup) waitUntilMember(cl *client.Client) error {
	ctx, cancel := s.WithTimeout(startTimeout)
	defer cancel()
	if err := cl.Wait(ctx, []string{"ready"}); err != nil {
		return core.Faultf(core.CodeTimeout, "the node was started, and is not a usable member yet: %v", err).
			WithHint("hb doctor tells what is wrong, journalctl -u %s what the node says", call.Unit)
	}
	return nil
}

// startTimeout is how long a started node may take to become a member.
const startTimeout = time.Minute
