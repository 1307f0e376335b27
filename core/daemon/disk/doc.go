// Package disk writes the log, the journal and snapshots, and repairs their files.
//
// A write is confirmed after the sync that covers it (writer.go). The Writer takes all that is
// queued, writes it as one frame, syncs once, and confirms the highest sequence number.
// Snapshots, the identity and SetAside wait for all earlier writes. If another program has
// deleted or changed a file, nothing is confirmed until all files are rewritten from memory
// (repair.go). A full disk is retried; any other error ends the node.
//
// Goroutines: Writer.Run, Monitor.Watch, and one for each sync of the journal, snapshot and
// repair. The loop calls Put and SaveSnapshot.
package disk
