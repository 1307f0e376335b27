package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"
)

// live says whether a running node can take over another value of a key. Every
// other key stands for something that was opened, or agreed with others, when the
// node started.
func (k key) live() bool {
	switch k.path() {
	case "node.has", "node.slots", "node.allow_exec", "node.allow_setuid", "node.max_grace", "node.run_as", "node.run_once", "node.reboot", "socket.read", "socket.output", "socket.submit", "socket.admin", "socket.owners_only",
		"node.tags", "cluster.seeds", "copy.into":
		return true
	}
	return strings.HasPrefix(k.section, tasksSection+".")
}

// TakeOver gives the configuration of a node that runs as c says and reads another: c,
// with those of its values that such a node can take over.
func (c Config) TakeOver(another *Config) Config {
	for _, k := range keys() {
		if k.live() {
			reflect.ValueOf(k.field(&c)).Elem().Set(reflect.ValueOf(k.field(another)).Elem())
		}
	}
	c.Tasks = another.Tasks
	return c
}

// Change is a key that differs between two configurations, as Finding names it;
// a task that differs in whatever is tasks.NAME.
type Change struct {
	Key string
	// Live says that a running node can take it over.
	Live bool
}

// Setting returns the line of hb.toml for a Change's key, and its section, like "slots = 4 under [node]".
// For a task it returns the key.
func (c *Config) Setting(path string) string {
	section, name, _ := strings.Cut(path, ".")
	k, found := find(section, name)
	if !found || section == tasksSection {
		return path
	}
	return name + " = " + k.toml(c) + " under [" + section + "]"
}

// Changes lists what differs between two configurations.
func Changes(from, to *Config) (changes []Change) {
	for _, k := range keys() {
		if k.toml(from) != k.toml(to) {
			changes = append(changes, Change{k.path(), k.live()})
		}
	}
	names := slices.Collect(maps.Keys(from.Tasks))
	for name := range to.Tasks {
		if from.Tasks[name] == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		if from.taskText(name) != to.taskText(name) {
			changes = append(changes, Change{tasksSection + "." + name, true})
		}
	}
	return changes
}

// taskText is all that is said of a task; empty: there is none.
func (c *Config) taskText(name string) string {
	if c.Tasks[name] == nil {
		return ""
	}
	return (&Config{Tasks: map[string]*Task{name: c.Tasks[name]}}).taskTOML()
}
