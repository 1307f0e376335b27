package api

import "time"

// Kept is what a node keeps of the tasks that have ended.
type Kept struct {
	// Records counts their records, those of elements included. Since is when the oldest was
	// submitted; null: there is none.
	Records int64      `json:"records"`
	Since   *time.Time `json:"since"`
	// RecordBytes is what the older records take on this node's disk.
	RecordBytes int64 `json:"record_bytes"`
	// Outputs counts the attempts whose output or directory is on this node's disk, as of the last
	// sweep. OutputSince is when the oldest of them ended; null: there is none.
	Outputs     int64      `json:"outputs"`
	OutputBytes int64      `json:"output_bytes"`
	OutputSince *time.Time `json:"output_since"`
	// Keys counts the values of --key that are taken in the cluster.
	Keys int `json:"keys"`
	// DroppedRecords and DroppedOutputs count what this node has deleted before its time, for lack
	// of room. Dropped is when it last did, and DroppedJob whose that was; null: it never has.
	DroppedRecords int64      `json:"dropped_records"`
	DroppedOutputs int64      `json:"dropped_outputs"`
	Dropped        *time.Time `json:"dropped"`
	DroppedJob     *string    `json:"dropped_job"`
	// Fetching reports that this node has not got all older records from the other members yet.
	Fetching bool `json:"fetching"`
	// LostUntil says that no member had some records of tasks from before then; null: none are lost.
	LostUntil *time.Time `json:"lost_until"`
	// HistoryDamaged is when this node last found its history.db damaged, deleted or replaced.
	HistoryDamaged *time.Time `json:"history_damaged,omitempty"`
	// HistoryFault says why this node cannot read or write its history.db now, unless the disk is full.
	HistoryFault string `json:"history_fault,omitempty"`
}
