// Package links groups the packages that decide which members reach each other, and which can work.
//
//	route        the path of a stream: direct, dialled back, or through a relay
//	streamcheck  whether a leader still has TCP
//	linkprobe    round-trip time, loss and packet sizes of a link
//	health       whether a member can work, and how many voters may fail
//	quorum       whether the voters have a majority over broken links
//	clocks       whose wall clock disagrees with most voters
package links
