// Package manual generates the manual from the commands, the API and the guides. Its tests fail if
// a page is out of date, and this command writes the pages again:
//
//	go test ./commands/manual -update
package manual
