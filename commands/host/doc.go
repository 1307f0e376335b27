// Package host implements the commands that set up, run and restore this machine's node: init,
// join, token, node, config, snapshot and recover.
package host
