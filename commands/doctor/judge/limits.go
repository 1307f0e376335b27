package judge

import (
	"time"

	"hb/core/trust/pki"
)

// The limits of health: hb doctor, hb check and the alerts in scripts/monitoring warn of
// the same. A test holds the alerts against them.
const (
	// RoomWarn and RoomBad are bytes left for the data directory.
	RoomWarn, RoomBad = 1 << 30, 64 << 20
	// EndsWarn and EndsBad are how long a node's certificate must still be good for: by
	// then it should long have been renewed.
	EndsWarn, EndsBad = pki.RenewBefore / 2, 3 * 24 * time.Hour
	// FilesWarn is the share, in percent, of the files that a node may open.
	FilesWarn = 90
)
