package daemon

import (
	"fmt"

	"hb/core/wire"
)

// claimHistory tells the history which cluster this node belongs to, if that is known.
func (d *daemon) claimHistory(id *wire.Identity) {
	if id == nil {
		return
	}
	if err := d.history.Claim(id.Cluster); err != nil {
		d.logger.line(true, fmt.Sprintf("this node cannot open its history: %v", err))
	}
}

func (d *daemon) closeHistory() {
	if err := d.history.Close(); err != nil {
		d.logger.line(true, fmt.Sprintf("this node cannot write the last of its history: %v", err))
	}
}
