//go:build !linux

package client

// groupName returns the number of a group, because hb looks up names only on Linux.
func groupName(gid string) string { return gid }
