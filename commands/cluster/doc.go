// Package cluster implements the commands that show what happens in a cluster: members, leader,
// status, top, web, events and wait. Its subpackages do the work of the commands with their names.
package cluster
