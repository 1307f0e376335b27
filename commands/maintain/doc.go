// Package maintain implements the commands that maintain members: drain, resume, tag, leave,
// forget, voters and keys.
package maintain
