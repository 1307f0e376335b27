package call

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"hb/commands/doctor"
	"hb/core"
	"hb/core/config"
	"hb/core/text/shellwords"
)

// ConfigPath returns the path of the configuration, and whether the user named it. The path is
// empty if the default file does not exist.
func (c *Call) ConfigPath() (path string, explicit bool) {
	for _, named := range []string{c.String("config"), os.Getenv("HB_CONFIG")} {
		if named != "" {
			return named, true
		}
	}
	path = config.DefaultPath(os.Getuid(), os.Getenv)
	if !config.Exists(path) {
		return "", false
	}
	return path, false
}

// ConfigFault returns the error for the first finding in the configuration at path.
func ConfigFault(path string, first config.Finding) *core.Fault {
	return core.Faultf(core.CodeConfig, "%v", first).WithHint("to list all errors: hb config check --config %s", shellwords.Quote(path))
}

// LoadConfig reads the configuration in effect, and prints its errors.
func (c *Call) LoadConfig() (*config.Config, error) {
	path, _ := c.ConfigPath()
	if path == "" {
		return config.New(), nil
	}
	return c.ReadConfig(path)
}

// ReadConfig reads a configuration file, and prints its errors.
func (c *Call) ReadConfig(path string) (*config.Config, error) {
	conf, findings := config.Load(path)
	if len(findings) == 0 {
		return conf, nil
	}
	for _, f := range findings[:len(findings)-1] {
		fmt.Fprintf(c.Stderr, "hb: %v\n", f)
	}
	return nil, core.Faultf(core.CodeConfig, "%v", findings[len(findings)-1])
}

// ReadNodeConfig is like ReadConfig, but only warns of the faults with which a node can run.
func (c *Call) ReadNodeConfig(path string) (*config.Config, error) {
	conf, findings := config.Load(path)
	if slices.ContainsFunc(findings, func(f config.Finding) bool { return !f.Tolerated }) {
		return c.ReadConfig(path)
	}
	for _, f := range findings {
		hint := "until then the cluster knows none of these tasks"
		if f.Key == "cluster.seeds" {
			hint = "the node uses the other seeds"
		}
		c.Warn(f.String(), hint)
	}
	return conf, nil
}

// Unit is the system service of a node. hb does not manage user services.
const Unit = "hb.service"

// HasUnit reports whether systemd runs here and has a unit for this user's node.
func HasUnit() bool { return os.Getuid() == 0 && doctor.HasUnit() }

// DataDir returns the node's data directory: that of --data, of the configuration, or the user's
// default.
func (c *Call) DataDir() (string, error) {
	if dir := c.String("data"); dir != "" {
		return filepath.Abs(dir)
	}
	conf, err := c.LoadConfig()
	if err != nil {
		return "", err
	}
	if conf.Node.Data != "" {
		return conf.Node.Data, nil
	}
	return config.DefaultData(os.Getuid(), os.Getenv), nil
}
