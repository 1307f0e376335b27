// Package spool stores what attempts print, in the directory spool of the data directory.
//
// A spool is the output of one attempt. It consists of records, in the order in which they were
// read from the pipes. A record has one byte for the stream (1 is stdout, 2 is stderr), three bytes
// for the length, big endian, and the output. A place in a spool is counted in bytes from the
// first record on, whether the earlier records are still kept or not.
//
// The first part of a spool is a file named after the fence. When that is full, output goes into
// segments, FENCE.more/PLACE-BYTES, of which the newest are kept. So the names of the files tell
// a reader what is there and what is missing.
//
//	spool.go     writing the output of a running attempt
//	overflow.go  the same in memory, on a disk that is full or hangs
//	audience.go  the readers for which a task waits
//	read.go      reading, for the runner process and for the daemon
//	segments.go  the files of a spool
//	checksum.go  detecting that one of them is damaged
package spool
