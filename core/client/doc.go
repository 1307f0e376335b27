// Package client talks to the hb node on this machine.
package client
