// Package fakenode provides a node without a cluster, for the tests of commands. It serves the
// real local API, and makes up the answers.
//
// A mode chooses the answers. "three" is an ordinary cluster, "no-quorum" has lost its leader,
// and "crowd-200" has 200 members. Each other mode is described or named where it changes an answer.
// The scripts in testdata/commands/fake start a node with "fake MODE".
package fakenode
