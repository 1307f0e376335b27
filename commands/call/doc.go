// Package call provides what every command needs: its arguments, its output, a client of the
// node, and timeouts. [Action] turns a function of a [Call] into the action of a command.
package call
