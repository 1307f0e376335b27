package commit

import (
	"hb/core"
)

// Check answers a client with nil if ok reports true, now or after a linearizable read, and
// otherwise with refusal. So a member that lags refuses nothing that the log allows.
func (p *Pipeline) Check(client uint64, ok func() bool, refusal *core.Fault) {
	if ok() {
		p.clients.Reply(client, nil)
		return
	}
	p.ReadFor(client, func() {
		if ok() {
			p.clients.Reply(client, nil)
		} else {
			p.clients.Reply(client, refusal)
		}
	})
}
