// Package transport connects a node to other members: datagrams, beacons, frames, and calls
// (HTTP). It also resolves seeds, and keeps the advertised address reachable (advertise.go).
//
// Goroutines: a reader for each socket and stream, a sender for each peer, the server of
// calls, trackAddress with its watcher, and each Seeds.Resolve. The loop calls SendDatagram,
// SendBeacon, SendFrame, Flush, SetRoute, Redial, ReturnCall and Bar.
package transport
