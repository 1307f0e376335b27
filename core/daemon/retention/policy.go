package retention

import (
	"time"

	"hb/core/files/copies"
	"hb/core/files/space"
)

// A policy decides how much output is evicted when the disk is short, and when to try again after
// too little could be. It is pure.
type policy struct {
	failed time.Time     // when the last try ended that freed nothing
	took   time.Duration // how long it took
}

// due reports whether to try now. A task that waits for lack gets another try within a second.
func (p policy) due(now time.Time, lack space.Amount) bool {
	longest := sweepEvery
	if lack.Bytes > 0 || lack.Inodes > 0 {
		longest = time.Second
	}
	return now.Sub(p.failed) >= min(sweepRest*p.took, longest)
}

// goal returns how much to evict; see copies.Budget.Lack.
func goal(u space.Usage, lack space.Amount, margin bool) space.Amount {
	reserve := u.Reserve()
	return space.Amount{
		Bytes:  copies.Budget{Free: u.Free.Bytes, Reserve: reserve.Bytes}.Lack(lack.Bytes, margin),
		Inodes: copies.Budget{Free: u.Free.Inodes, Reserve: reserve.Inodes}.Lack(lack.Inodes, margin),
	}
}
