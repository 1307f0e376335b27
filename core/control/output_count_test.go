package control

import (
	"testing"

	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/wire"
)

func TestAStreamSaysWhetherItWasCut(t *testing.T) {
	zeros := make([]byte, ledger.KeepTail)
	for name, c := range map[string]struct {
		status    string
		result    *wire.Result
		read      int
		abandoned bool
		want      bool
	}{
		"all that was counted":            {ledger.Succeeded, &wire.Result{OutputBytes: 9000, StdoutTail: zeros}, 9000, true, false},
		"an early end":                    {ledger.Succeeded, &wire.Result{OutputBytes: 9000, StdoutTail: zeros}, 8999, false, true},
		"only the first attempt":          {ledger.Failed, &wire.Result{OutputBytes: 5}, 0, false, true},
		"not counted, with an end":        {ledger.Succeeded, &wire.Result{StdoutTail: zeros}, 9000, false, false},
		"not counted, without an end":     {ledger.Cancelled, &wire.Result{StdoutTail: zeros}, 9000, true, true},
		"not counted, on a full disk":     {ledger.Succeeded, &wire.Result{StdoutTail: zeros, OutputLost: "full"}, 9000, false, true},
		"not counted, and short":          {ledger.Failed, &wire.Result{StdoutTail: zeros[:5]}, 5, true, false},
		"silent":                          {ledger.Failed, &wire.Result{}, 0, true, false},
		"lost with its runner":            {ledger.Failed, &wire.Result{Lost: true}, 0, true, true},
		"lost with its machine":           {ledger.Unknown, nil, 0, true, true},
		"cancelled before it could start": {ledger.Cancelled, nil, 0, true, false},
		"waiting for another attempt":     {ledger.Queued, nil, 5, true, false},
	} {
		var count outputCount
		count.add(tasks.Output{Attempt: 1, Data: zeros})
		if c.read > 0 {
			count.add(tasks.Output{Attempt: 2, Data: make([]byte, c.read)})
		}
		if c.abandoned {
			count.abandoned = 2
		}
		task := &wire.Task{Status: c.status, Result: c.result, Attempts: []*wire.Attempt{{N: 1}, {N: 2, Result: c.result}}}
		if got := count.isCut(task); got != c.want {
			t.Errorf("%s: cut is %t, want %t", name, got, c.want)
		}
	}
}
