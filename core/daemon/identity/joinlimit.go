package identity

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/machinekit/overload"
)

const (
	// refusalBurst and refusalEvery define the token bucket of each address. Once it is empty,
	// requests are judged without a quorum read. Only refusals take tokens.
	refusalBurst = 60
	refusalEvery = time.Second
	// logEvery is how often the refusals of one address are logged.
	logEvery = time.Minute
	// maxAddresses bounds the buckets. All further addresses share one.
	maxAddresses = 4096
)

// joinLimiter counts refused join requests by address. The zero value is ready for use.
type joinLimiter struct {
	mu      sync.Mutex
	buckets map[netip.Addr]*bucket
	began   time.Time // of the first refusal
	due     time.Time // no summary is due before this
}

// bucket is the state of one address.
type bucket struct {
	refusals overload.Bucket
	logged   time.Time
	unlogged int
}

// bucketKey returns an IPv4 address as it is, and the /64 network of an IPv6 address.
func bucketKey(a netip.Addr) netip.Addr {
	if a = a.Unmap().WithZone(""); a.Is6() {
		return netip.PrefixFrom(a, 64).Masked().Addr()
	}
	return a
}

// exceeded reports whether an address has used up its tokens.
func (k *joinLimiter) exceeded(from netip.Addr, now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	who := k.buckets[bucketKey(from)]
	if who == nil && len(k.buckets) >= maxAddresses {
		who = k.buckets[netip.Addr{}]
	}
	if who == nil {
		return false
	}
	return who.refusals.Delay(k.instant(now), refusalRate()) > 0
}

func refusalRate() overload.Rate { return overload.Rate{Burst: refusalBurst, Interval: refusalEvery} }

// instant converts a time to the clock of the buckets.
func (k *joinLimiter) instant(t time.Time) core.Instant { return core.Instant(t.Sub(k.began)) }

// refused counts a refusal and returns the lines to log: the summaries that are due, and text if
// the address is new.
func (k *joinLimiter) refused(from netip.Addr, now time.Time, text string) (lines []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	lines = k.summarise(now)
	at := bucketKey(from)
	if k.buckets[at] == nil && len(k.buckets) >= maxAddresses {
		at = netip.Addr{}
	}
	who := k.buckets[at]
	if who == nil {
		if k.buckets == nil {
			k.buckets = map[netip.Addr]*bucket{}
			k.began = now
		}
		who = &bucket{logged: now}
		k.buckets[at] = who
		lines = append(lines, text)
	} else {
		who.unlogged++
	}
	who.refusals.Take(k.instant(now), refusalRate()) // an empty bucket stays empty
	return lines
}

// summarise returns a line for each address whose unlogged refusals are due, and deletes full
// buckets.
func (k *joinLimiter) summarise(now time.Time) (lines []string) {
	if now.Before(k.due) {
		return nil
	}
	k.due = now.Add(logEvery)
	var over []netip.Addr
	for at, who := range k.buckets {
		if due := who.logged.Add(logEvery); !now.Before(due) {
			over = append(over, at)
		} else if due.Before(k.due) {
			k.due = due
		}
	}
	slices.SortFunc(over, func(a, b netip.Addr) int { return a.Compare(b) })
	for _, at := range over {
		who, where := k.buckets[at], at.String()
		if at == (netip.Addr{}) {
			where = "other addresses"
		}
		if who.unlogged > 0 {
			lines = append(lines, fmt.Sprintf("refused %d more requests to join from %s in %v", who.unlogged, where, core.FormatDuration(now.Sub(who.logged).Round(time.Second))))
		}
		if who.refusals.Full(k.instant(now)) {
			delete(k.buckets, at)
			continue
		}
		who.logged, who.unlogged = now, 0
	}
	return lines
}
