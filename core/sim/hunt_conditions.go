package sim

import (
	"math/rand/v2"
	"time"

	"hb/core/wire"
)

// huntConditions are the imperfections that last for a whole hunt. The zero value is a local
// network of fast machines.
type huntConditions struct {
	Loss     float64       // of all packets
	Jitter   time.Duration // the mean for each packet
	ThinLink int           // the bytes per second of one machine
	SlowDisk int           // the factor by which one machine's syncs are slower
	Cores    float64       // that all machines share
	Victim   int           // the host that has the thin link and the slow disk
	Drift    bool          // the rates of the clocks differ by up to 5 %
}

func drawConditions(luck *rand.Rand, hosts int) huntConditions {
	c := huntConditions{Drift: luck.IntN(3) == 0, Victim: luck.IntN(hosts)}
	for range oneOf(luck, []int{0, 0, 0, 0, 0, 0, 1, 3}) {
		switch luck.IntN(5) {
		case 0:
			c.Loss = oneOf(luck, []float64{0.005, 0.02, 0.05})
		case 1:
			c.Jitter = 5 * time.Millisecond << luck.IntN(4)
		case 2:
			c.ThinLink = 32_000 << luck.IntN(3)
		case 3:
			c.SlowDisk = 50 << luck.IntN(4)
		case 4:
			c.Cores = oneOf(luck, []float64{0.25, 0.5})
		}
	}
	return c
}

// areIdeal reports whether the conditions are those that the times of hb-guarantees(7) assume.
func (c huntConditions) areIdeal() bool { return c == huntConditions{Drift: c.Drift, Victim: c.Victim} }

// isLossy reports whether packets are lost or delayed.
func (c huntConditions) isLossy() bool { return c.Loss > 0 || c.Jitter > 0 }

// syncTime returns about the longest time by which a host's syncs are slower than usual.
func (c huntConditions) syncTime(host int) time.Duration {
	if host != c.Victim {
		return 0
	}
	return time.Duration(c.SlowDisk) * 3 * time.Millisecond
}

// equip sets up the hosts of a world before they start.
func (c huntConditions) equip(w *World, luck *rand.Rand) {
	if c.ThinLink > 0 {
		w.network.thin = &thinLink{host: w.hosts[c.Victim], bytesPerSecond: c.ThinLink}
	}
	if c.SlowDisk > 0 {
		w.SlowDisk(c.Victim, c.SlowDisk)
	}
	for _, h := range w.hosts {
		if c.Drift {
			h.drift = oneOf(luck, []clockDrift{-41, 0, 41})
		}
		h.offer = &wire.Offer{Free: true, Has: full(h.i)}
		varyMemory(h, w.chance("memory of "+h.name))
	}
}

// varyMemory lets other programs use a part of a host's memory, and change it now and then.
func varyMemory(h *host, luck *rand.Rand) {
	h.memory = hostMemory{room: oneOf(luck, []uint64{3, 4, hostMemoryMiB}) << 20, changed: h.w.now}
	h.w.after(time.Duration(luck.Int64N(int64(2*time.Minute))), func() { varyMemory(h, luck) })
}
