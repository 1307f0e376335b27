package api

import (
	"bytes"
	"encoding/json"

	"hb/core"
)

// DecodeError reads an error; nil when the bytes are none.
func DecodeError(b []byte) *core.Fault {
	if !bytes.HasPrefix(b, []byte(`{"error":`)) {
		return nil
	}
	var body ErrorBody
	if err := json.Unmarshal(b, &body); err != nil || body.Error == nil || body.Error.Code == 0 {
		return nil
	}
	f := &core.Fault{Code: core.Code(body.Error.Code), Message: body.Error.Message, Cause: body.Error.Cause}
	if body.Error.Hint != nil {
		f.Hint = *body.Error.Hint
	}
	return f
}

// ErrorBody is the answer to a request that failed.
type ErrorBody struct {
	Error *ErrorDetail `json:"error"`
}

// ErrorDetail is an error, with the exit code that the command line gives for it.
type ErrorDetail struct {
	Code    int     `json:"code"`
	Message string  `json:"message"`
	Hint    *string `json:"hint"`
	// Cause tells errors with the same Code apart; most have none.
	Cause core.Cause `json:"cause,omitempty"`
}

// OlderNodeError is the error of a request that the node is too old to understand.
type OlderNodeError struct{ *core.Fault }

// Unwrap returns the fault.
func (e OlderNodeError) Unwrap() error { return e.Fault }

// CauseNodeFull is the cause of an error with which a node refuses a request, because it has too many connections.
const CauseNodeFull core.Cause = "node-full"

// CauseForwarded is the cause of an error with which a node refuses a client behind a proxy. See NewLock.Direct.
const CauseForwarded core.Cause = "forwarded"
