package control

import (
	"encoding/json"
	"net/http"

	"hb/core"
	"hb/core/api"
)

// maxFaultText bounds a fault's message and its hint, which may quote the request. JSON makes
// them up to six times as long, and clients read 256 KiB of an error.
const maxFaultText = 20 << 10

func encodeFault(f *core.Fault) []byte {
	b, err := json.Marshal(api.ErrorBody{Error: &api.ErrorDetail{
		Code:    int(f.Code),
		Message: core.Shorten(f.Message, maxFaultText),
		Hint:    text(core.Shorten(f.Hint, maxFaultText)),
		Cause:   f.Cause,
	}})
	if err != nil {
		panic(err) // strings and a number
	}
	return append(b, '\n')
}

// httpStatus says in HTTP's words what a code means.
func httpStatus(c core.Code) int {
	switch c {
	case core.CodeUsage:
		return http.StatusBadRequest
	case core.CodeBadInput:
		return http.StatusConflict
	case core.CodeUnheard, core.CodeNo:
		return http.StatusNotFound
	case core.CodeBusy:
		return http.StatusTooManyRequests
	case core.CodeDenied:
		return http.StatusForbidden
	case core.CodeNoQuorum, core.CodeNoNode:
		return http.StatusServiceUnavailable
	case core.CodeTimeout:
		return http.StatusGatewayTimeout
	}
	return http.StatusInternalServerError
}

// Refusing answers every request with the fault that there is at the moment: the API of
// a node that cannot begin yet.
func Refusing(why func() *core.Fault) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { refuse(w, why()) })
}
