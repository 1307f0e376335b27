package api

// These headers of GET /v1/events give the position at which new events begin, so that a
// client that must reconnect before its first event misses none.
const (
	CursorHeader = "Hb-Cursor"
	IndexHeader  = "Hb-Index"
)

// CursorInstanceBits is the number of low bits of an event's cursor that count events. The
// bits above them count the starts of the node.
const CursorInstanceBits = 40
