package host

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/config"
	"hb/core/text/shellwords"
	"hb/core/trust/machine"
	"hb/core/trust/pki"
)

func newMachineFlag() cli.Flag {
	return &cli.BoolFlag{Name: "new-machine", Usage: "this machine is a clone: set the original's keys and data aside, and make new keys"}
}

// checkMachine updates the record of the machine in a data directory, and returns an error if
// this machine is a clone.
func checkMachine(c *call.Call, data string) *core.Fault {
	r, warning := machine.Check(data, machine.Local())
	if warning != nil {
		c.Warn(warning.Error(), "hb help node says how hb tells a copy of a machine from the original")
	}
	if !r.IsClone() {
		return nil
	}
	return cloneFault(c, data, r)
}

// cloneFault returns the error for a clone. Both commands are in its message, because hb check
// prints no hints.
func cloneFault(c *call.Call, data string, r machine.Record) *core.Fault {
	var flags string
	if path, explicit := c.ConfigPath(); explicit && path != config.DefaultPath(os.Getuid(), os.Getenv) {
		if abs, err := filepath.Abs(path); err == nil {
			path = abs
		}
		flags += " --config " + shellwords.Quote(path)
	}
	if c.IsSet("data") {
		flags += " --data " + shellwords.Quote(data)
	}
	return core.Faultf(core.CodeBadInput, "this machine may be a copy of %s (changed: %s), and acts as no member; "+
		"if it is a new machine, run hb join --new-machine%s TOKEN; if it is the old one on new hardware, run hb recover --same-machine%s",
		ownerName(data), strings.Join(r.Changed, ", "), flags, flags).
		WithHint("hb token create on a member prints a token; hb init --new-machine creates another cluster; use --same-machine only if the old machine will never run hb again")
}

// ownerName returns the name of the member whose keys are in a data directory.
func ownerName(data string) string {
	if own, err := pki.Load(data); err == nil {
		return render.Safe(own.Identity.Name)
	}
	return "another"
}

// dropClonedSettings takes the original's name and address out of a new machine's configuration, if
// hb wrote hb.toml and may therefore write it anew. A new cluster needs no seeds either.
func (s *setup) dropClonedSettings() {
	data, err := s.DataDir()
	if err != nil || !s.Bool("new-machine") || !s.isClone(data) || !s.isGenerated() {
		return
	}
	own, _ := s.conf.Own(s.path) // without hb.d
	if own.Node.Name != "" {
		s.conf.Node.Name = ""
	}
	if len(own.Node.Advertise) > 0 && !strings.Contains(own.Node.Advertise[0], "{{") {
		s.conf.Node.Advertise = nil
	}
	if len(own.Cluster.Seeds) > 0 && s.Command.Name == "init" {
		s.conf.Cluster.Seeds = nil
	}
}

// isClone reports whether a data directory is another machine's: hb has noticed that, or --name
// differs from the name in its credentials.
func (s *setup) isClone(data string) bool {
	own, err := pki.Load(data)
	renamed := err == nil && s.IsSet("name") && s.String("name") != own.Identity.Name
	return renamed || machine.Compare(data, machine.Local()).IsClone()
}

// isNewMachine reports whether hb init or hb join must give up the credentials in the data
// directory. It returns an error for a clone, unless the user has said that it is a new machine.
func (s *setup) isNewMachine() (bool, error) {
	cloned := checkMachine(s.Call, s.data)
	own, err := pki.Load(s.data)
	switch {
	case errors.Is(err, fs.ErrNotExist) && cloned != nil: // the keys of a join that failed
		_, err := pki.SetAside(s.data)
		return false, err
	case err != nil: // the caller has no credentials, or fails on them
		return false, nil
	case !s.Bool("new-machine") && cloned != nil:
		return false, cloned
	case !s.Bool("new-machine"):
		return false, nil
	case cloned == nil && own.Identity.Name == s.name: // the command is repeated
		s.notef("--new-machine changes nothing: the credentials here are for this machine's name, %s; a copy needs another name", s.name)
		return false, nil
	}
	if n := s.conf.Node; n.Name == own.Identity.Name || len(n.Advertise) > 0 || !slices.Equal(n.Bind, config.New().Node.Bind) {
		s.Warn(fmt.Sprintf("%s may still have the name or address of %s", s.path, ownerName(s.data)), "check name, bind and advertise under [node]")
	}
	return true, nil
}

// printCopyLocation prints where the data of the original machine was moved.
func (s *setup) printCopyLocation(aside string) {
	s.notef("the original's keys and data are set aside in %s and aside-N beside it; delete them if the original still has its own", aside)
}

// runSameMachine is hb recover --same-machine.
func runSameMachine(c *call.Call, data string) error {
	if len(c.Words) > 0 || c.IsSet("before") || slices.ContainsFunc([]string{"rejoin", "new-authority", "paused", "force"}, c.Bool) {
		return call.Usagef("hb recover --same-machine recovers no log: run it first, and on its own")
	}
	if _, err := pki.Load(data); errors.Is(err, fs.ErrNotExist) {
		return core.Faultf(core.CodeBadInput, "%s is not the data directory of a member: it contains no credentials", data)
	} else if err != nil {
		return err
	}
	now := machine.Local()
	cloned := machine.Compare(data, now).IsClone()
	text := "this machine is %s already; nothing changes\n"
	switch {
	case cloned && c.Bool("dry-run"):
		text = "this machine would become %s\n"
	case cloned:
		if err := machine.Claim(data, now); err != nil {
			return err
		}
		text = "this machine is %s from now on; if its node runs, it goes on by itself\n"
	}
	if c.IsJSON() {
		return render.JSON(c.Stdout, struct {
			Schema  string `json:"schema"`
			Name    string `json:"name"`
			Changed bool   `json:"changed"`
		}{"hb.same-machine/1", ownerName(data), cloned})
	}
	_, err := fmt.Fprintf(c.Stdout, text, ownerName(data))
	return err
}

// warnOfClone warns if this machine is a clone, before a command that leaves it one.
func warnOfClone(c *call.Call, data string) {
	if r := machine.Compare(data, machine.Local()); r.IsClone() {
		f := cloneFault(c, data, r)
		c.Warn(f.Message, f.Hint)
	}
}

// warnOfTakeover warns if a recovery is about to make this machine the owner of another's keys.
func warnOfTakeover(c *call.Call, data string) {
	if machine.Compare(data, machine.Local()).IsClone() {
		c.Warn(fmt.Sprintf("%s comes from another machine: this one takes the place of %s", data, ownerName(data)), "the old machine must never run hb again")
	}
}

// takeOverKeys makes this machine the owner of the keys in a recovered data directory.
func takeOverKeys(c *call.Call, data string) {
	if !call.IsMember(data) {
		return
	}
	if err := machine.Claim(data, machine.Local()); err != nil {
		c.Warn(err.Error(), "if the node takes this machine for a copy, run hb recover --same-machine")
	}
}
