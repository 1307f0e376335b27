// Package host implements the commands that set up, run and restore this machine's node, and
// those that manage credentials: init, join, node, config, token, keys, snapshot and recover.
package host
