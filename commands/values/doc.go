// Package values implements the commands that read and write replicated values: set, get and unset.
package values
