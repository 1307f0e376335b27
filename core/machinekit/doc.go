// Package machinekit groups the small helpers that hb's pure state machines share.
//
//	agenda     what is due when, in virtual time
//	mark       rare branches that the simulator must reach
//	overload   slowing down when short of CPU, and token buckets
//	ticket     the numbers of requests, unique across restarts
//	readahead  how much a receiver asks for at once
package machinekit
