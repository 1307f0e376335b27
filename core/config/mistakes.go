package config

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Mistakes returns what is valid in a configuration that was read from the file at path, but
// probably does not do what its author meant. A node starts regardless.
func (c *Config) Mistakes(path string) []Risk {
	mistakes := ignoredDropIns(path)
	mistakes = append(mistakes, unsplitCommand("[node] reboot", c.Node.Reboot)...)
	for _, name := range slices.Sorted(maps.Keys(c.Tasks)) {
		key := fmt.Sprintf("[%s.%s] command", tasksSection, name)
		mistakes = append(mistakes, unsplitCommand(key, c.Tasks[name].Command)...)
	}
	return mistakes
}

// ignoredDropIns returns a mistake for each file in hb.d that seems meant for the node, but is not read.
func ignoredDropIns(path string) (mistakes []Risk) {
	dir := DropInDir(path)
	entries, _ := os.ReadDir(dir) // Load reports the error
	for _, e := range entries {
		if e.IsDir() || isDropIn(e.Name()) || !resemblesDropIn(e.Name()) {
			continue
		}
		mistakes = append(mistakes, Risk{
			What:   fmt.Sprintf("the node ignores %q, because its name does not end in .toml", filepath.Join(dir, e.Name())),
			Remedy: "rename the file; if it is meant to be ignored, let its name end in .disabled",
		})
	}
	return mistakes
}

// resemblesDropIn reports whether a file's name is usual for a configuration. It lists those names
// instead of their opposite, because editors and package managers leave files under many suffixes.
func resemblesDropIn(name string) bool {
	isEditors := strings.HasPrefix(name, ".") || strings.HasPrefix(name, "#") || strings.HasSuffix(name, "~")
	if isEditors {
		return false
	}
	lower := strings.ToLower(strings.TrimSpace(name))
	switch filepath.Ext(lower) {
	case ".toml", ".tml", ".tom", ".conf", ".cfg", ".ini", ".yaml", ".yml":
		return true
	case ".txt": // as Notepad saves it
		return strings.HasSuffix(lower, ".toml.txt")
	case "": // as in cron.d, but not README
		return name != strings.ToUpper(name)
	}
	return false
}

// unsplitCommand returns a mistake if the first word of a command seems to be a whole command line.
// The message does not quote the word, because its arguments may be secret.
func unsplitCommand(key string, command []string) []Risk {
	if len(command) == 0 || !strings.ContainsAny(command[0], " \t\n") {
		return nil
	}
	if _, err := exec.LookPath(command[0]); err == nil {
		return nil
	}
	return []Risk{{
		What:   key + ": the first word contains a space, and names no program on this machine",
		Remedy: `no shell splits it; put each argument in its own quotes, like ["/bin/df", "-h"], or write ["/bin/sh", "-c", "LINE"]`,
	}}
}
