//go:build linux

package entry

import "hb/commands"

// Main runs a command line, and returns its exit code.
func Main(version string, args []string) int { return commands.Main(version, args) }
