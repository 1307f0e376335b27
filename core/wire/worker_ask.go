package wire

import (
	"google.golang.org/protobuf/proto"

	"hb/core"
)

const (
	// maxAskKeys limits the keys in one WorkerAsk.
	maxAskKeys = 256
	// maxAskBytes is twice what so many of the longest keys take.
	maxAskBytes = 128 << 10
)

// CheckWorkerAsk returns an error if a worker's question has too many keys, or too long ones.
func CheckWorkerAsk(q *WorkerAsk) *core.Fault {
	if len(q.Keys) > maxAskKeys || proto.Size(q) > maxAskBytes {
		return core.Faultf(core.CodeBadInput, "a worker can read at most %d keys at once", maxAskKeys)
	}
	return nil
}
