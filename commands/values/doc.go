// Package values implements the commands that read and write replicated data: set, get, unset,
// events and log.
package values
