// Package demo implements the commands that need no cluster: hb demo starts real nodes on this
// machine, and hb simulate runs virtual ones.
package demo
