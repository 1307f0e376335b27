// Package results keeps the records and outputs of ended tasks within their share of the disk.
// It fetches missing records from other members, and gives them up as lost only when every
// member has answered (fetch.go).
//
// Goroutines: maintain, fetchLoop, the history's writer, and the sweeper. The loop calls
// Archive and Recall, and uses Records and Events.
package results
