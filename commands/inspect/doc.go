// Package inspect implements the commands that monitor and diagnose a cluster: check, doctor,
// probe, report, top and web. Its subpackages do the work of the commands with their names.
package inspect
