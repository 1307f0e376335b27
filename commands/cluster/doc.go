// Package cluster implements the commands that show and maintain members: members, status, wait,
// drain, resume, tag, leave, forget and voters.
package cluster
