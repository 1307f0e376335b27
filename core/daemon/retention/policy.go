package retention

import (
	"time"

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

// goal returns how much to evict so that lack is freed and the log's reserve is free. With spare
// it aims at twice the reserve, so that the next task does not need another sweep.
func goal(u space.Usage, lack space.Amount, spare bool) space.Amount {
	one := func(lack, free, reserve int64) int64 {
		if lack = max(0, lack, reserve-free); lack > 0 && spare {
			return max(lack, 2*reserve-free)
		}
		return lack
	}
	reserve := u.Reserve()
	return space.Amount{Bytes: one(lack.Bytes, u.Free.Bytes, reserve.Bytes), Inodes: one(lack.Inodes, u.Free.Inodes, reserve.Inodes)}
}
