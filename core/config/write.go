package config

import (
	"fmt"
	"strings"
)

// New gives the configuration of an empty file: all defaults.
func New() *Config {
	c := &Config{}
	r := reader{config: c}
	tree, _ := r.parse([]byte(outline(func(k key) string { return k.name + " = " + k.fallback + "\n" })))
	r.tree(tree)
	if len(r.findings) > 0 {
		panic(fmt.Sprintf("config: a default is wrong: %v", r.findings))
	}
	return c
}

// Default gives a commented hb.toml in which every key stands with its default
// behind a "#", so that it parses to New.
func Default() string { return New().Commented() }

// Commented gives the configuration as a file like Default's, in which the keys
// that differ from their defaults are set.
func (c *Config) Commented() string {
	none := New()
	text := "# hb.toml: the configuration of the hb node on this machine. See hb.toml(5).\n" +
		"# Each key is shown with its default. To change one, remove the # and edit it,\n" +
		"# then run: hb config reload\n" +
		outline(func(k key) string {
			line := "# " + k.name + " = " + k.fallback
			if value := k.toml(c); value != k.toml(none) {
				line = k.name + " = " + value
			}
			return "\n" + wrap("# ", k.help()) + line + "\n"
		})
	for _, s := range sections() {
		text = strings.Replace(text, "["+s.name+"]\n\n", "["+s.name+"]\n", 1)
	}
	text += "\n# [tasks.NAME]\n"
	for _, k := range taskKeys("NAME") {
		text += "\n" + wrap("#   ", k.help()) + "#   " + k.name + " = " + k.fallback + "\n"
	}
	return text
}

// TOML gives the configuration as a file that parses to the same.
func (c *Config) TOML() string {
	return strings.TrimPrefix(outline(func(k key) string { return k.name + " = " + k.toml(c) + "\n" }), "\n") + c.taskTOML()
}

// outline writes every key under its heading.
func outline(line func(key) string) string {
	var b strings.Builder
	for _, s := range sections() {
		if s.name == tasksSection {
			continue // each task is a section of its own
		}
		fmt.Fprintf(&b, "\n[%s]\n", s.name)
		for _, k := range keys() {
			if k.section == s.name {
				b.WriteString(line(k))
			}
		}
	}
	return b.String()
}

// help describes a key: what it does, its values, and whether a change needs a restart of
// the node. What counts only when a cluster is founded says so in its doc.
func (k key) help() string {
	text := k.doc
	if k.kind != flag {
		text += " Value: " + k.want + "."
	}
	if atFounding := k.path() == "cluster.name" || k.path() == "log.voters"; !k.live() && !atFounding {
		text += " Needs a restart."
	}
	return text
}

// Manual gives the page hb.toml(5) in Markdown, as go-md2man reads it.
func Manual() string {
	var b strings.Builder
	b.WriteString(manualHead)
	for _, s := range sections() {
		heading, rows := s.name, keysOf(s.name)
		if s.name == tasksSection {
			heading, rows = tasksSection+".NAME", taskKeys("NAME")
		}
		fmt.Fprintf(&b, "## [%s]\n%s\n\n", heading, s.doc)
		for _, k := range rows {
			fmt.Fprintf(&b, "**%s** = `%s`\n: %s\n\n", k.name, k.fallback, k.help())
		}
	}
	b.WriteString(manualTail)
	return b.String()
}

const manualHead = `hb.toml 5 "" hb "hb manual"
==============================

# NAME
hb.toml - configuration of an hb node

# SYNOPSIS
/etc/hb/hb.toml, /etc/hb/hb.d/\*.toml

$XDG_CONFIG_HOME/hb/hb.toml, $XDG_CONFIG_HOME/hb/hb.d/\*.toml

# DESCRIPTION
Each node reads its configuration from a file in TOML format. If root runs the
node, the file is /etc/hb/hb.toml. For other users it is hb/hb.toml in
$XDG_CONFIG_HOME, which defaults to ~/.config. To use another file, give
**--config** or set **HB_CONFIG**.

The file is optional, because every key has a
default. If a setting is given more than once, a flag overrides the environment,
the environment overrides the file, and the file overrides the default.

Beside hb.toml there may be a directory hb.d. The node reads the .toml files there
after hb.toml, sorted by name. There can be up to 1000 such files. They take the
same keys as hb.toml, so a package or a configuration manager can add a task by
adding one file. If a key is in several files, the last file wins. That is also
true of lists and tables: hb does not merge them. It is an error if two files
define the same task.

**hb init** and **hb join** write an hb.toml that explains each key in a
comment. **hb config default** prints the same text. After you have changed the
file, type:

    hb config reload

**hb config check** prints a line for each error. The line names the file, the
position and the key, and says what is wrong and what hb expects there.
**hb config show** prints the configuration in force.

A reload (SIGHUP) applies all changes, except changes to keys that are marked
*Needs a restart*. If you have changed such a key, the node says so in its
journal. Then type **systemctl restart hb**; tasks keep running meanwhile.

If the file has an error, a reload changes nothing and says what is wrong. If
you try to start the node with that file, the node exits with status 78.

Write a duration in quotes, as a number with a unit: "500ms", "10s", "7d", "2w".
You can combine units, as in "1h30m". A day has 24 hours.

# KEYS
Each key is shown with its default.

`

const manualTail = `# EXAMPLE
    [node]
    name = "web1"
    tags = {disk = "big"}

    [cluster]
    seeds = ["10.0.0.1:7117", "10.0.0.2:7117"]

    [tasks.backup]
    command = ["/usr/local/bin/backup", "--all"]
    user = "backup"
    memory = "2G"
    secrets = ["db-password"]

# SEE ALSO
**hb**(1), **hb-node**(1), **hb-config**(1)
`

// wrap breaks text into lines of at most 79 columns with a prefix before each.
func wrap(prefix, text string) string {
	var b strings.Builder
	width := 0
	for _, word := range strings.Fields(text) {
		switch {
		case width == 0:
			b.WriteString(prefix + word)
			width = len(prefix) + len(word)
		case width+1+len(word) > 79:
			b.WriteString("\n" + prefix + word)
			width = len(prefix) + len(word)
		default:
			b.WriteString(" " + word)
			width += 1 + len(word)
		}
	}
	return b.String() + "\n"
}
