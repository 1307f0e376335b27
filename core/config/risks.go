package config

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"hb/core/text/shellwords"
)

// A Risk is a valid setting that does not do what it seems to, such as one that gives more rights.
type Risk struct{ What, Remedy string }

// Risks returns the risks of a configuration that was read from the file at path, if any.
func (c *Config) Risks(path string) (risks []Risk) {
	const stake = ", and so have the node run any command"
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		if info.Mode()&0o002 != 0 {
			risks = append(risks, Risk{"every user of this machine may write to this file" + stake, "chmod o-w " + shellwords.Quote(path)})
		}
		dir := filepath.Dir(path)
		if info, err := os.Stat(dir); err == nil && info.Mode()&(0o002|fs.ModeSticky) == 0o002 {
			risks = append(risks, Risk{"every user of this machine may replace this file" + stake, "chmod o-w " + shellwords.Quote(dir)})
		}
	}
	dropIns, _ := DropIns(path) // Load reports the error
	for _, file := range append(dropIns, DropInDir(path)) {
		if info, err := os.Stat(file); err == nil && (info.IsDir() || info.Mode().IsRegular()) && info.Mode()&0o002 != 0 {
			risks = append(risks, Risk{"every user of this machine may write to " + file + stake, "chmod o-w " + shellwords.Quote(file)})
		}
	}
	if s := c.Socket; s.Group != "" && !slices.Contains(s.Read, "*") && slices.Contains(s.Submit, "*") {
		risks = append(risks, Risk{
			fmt.Sprintf(`[socket] read restricts nobody: submit is "*", so every member of the group %s may read and submit`, s.Group),
			`list the submitters, too: submit = ["NAME"], or submit = []`,
		})
	}
	return risks
}
