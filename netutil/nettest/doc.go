// Package nettest provides network namespaces to tests.
package nettest
