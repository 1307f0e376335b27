// Package netutil lists network interfaces, resolves hosts and opens Unix sockets. Neither it
// nor the packages below it know hb's protocols.
//
//	stream     frames and calls over TCP and TLS, also through firewalls and relays
//	window     how much data may be on its way to a machine
//	backlog    which frames still wait in a sender's own queue
//	proxy      connections through an HTTP proxy
//	datagram   UDP, and beacons on chosen interfaces
//	owner      which user has the other end of a connection on loopback
//	address    the address to advertise, and floating addresses
//	nettest    network namespaces for tests
package netutil
