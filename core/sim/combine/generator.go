package combine

import (
	"math/rand/v2"

	"hb/core"
	"hb/core/wire"
)

// A Generator draws tasks and schedules. The caller keeps its Scene up to date.
type Generator struct {
	Rand *rand.Rand
	// Options is the usual chance, in percent, with which an option is given. Each generator gives
	// a few options much more often, and some never, so that rare combinations are frequent in some
	// runs. Groce et al. call that swarm testing (ISSTA 2012).
	Options int
	// Extremes is the chance, in percent, with which a given option has an extreme value.
	Extremes int
	// Large is the chance, in percent, with which a spec is as large as the limits allow.
	Large int
	// Prompt leaves out the values with which a task waits or runs for more than some seconds.
	Prompt bool
	Scene

	chances map[string]int // of the options that were drawn so far
}

// A Scene is what tasks can refer to. An option is left out if the scene has nothing for it.
type Scene struct {
	Now      int64      // Unix time in nanoseconds
	Commands [][]string // at least one; each must ignore further arguments
	Hooks    []string   // for --on-failure
	Defined  string     // the name of a task that members define
	Members  []*wire.Row
	Where    []string // conditions on tags
	Pools    []string
	Need     string // something of which members have two pieces
	Reboots  bool   // members may be rebooted
	Tasks    []core.TaskID
	Users    []string // the first is an administrator
	// Files returns an archive, Input the input of a task, and Items a list of so many lines.
	Files, Input func() *wire.Blob
	Items        func(lines uint32) *wire.Blob
	// Environment returns the variables of --all-env.
	Environment func() *wire.Blob
	// CopyTo is a directory to which hb copy may write.
	CopyTo string
}

// Chance returns true in so many percent of its calls.
func (g *Generator) Chance(percent int) bool { return g.Rand.IntN(100) < percent }

// option reports whether to give an option.
func (g *Generator) option(name string) bool {
	if g.chances == nil {
		g.chances = map[string]int{}
	}
	if _, drawn := g.chances[name]; !drawn {
		g.chances[name] = OneOf(g, 0, 0, g.Options, g.Options, g.Options, 75)
	}
	return g.Chance(g.chances[name])
}

func (g *Generator) extreme() bool { return g.Chance(g.Extremes) }

// slowExtreme is extreme for the values that Prompt leaves out.
func (g *Generator) slowExtreme() bool { return !g.Prompt && g.extreme() }

// OneOf returns an element of list, or the zero value if it is empty.
func OneOf[T any](g *Generator, list ...T) T {
	if len(list) == 0 {
		var zero T
		return zero
	}
	return list[g.Rand.IntN(len(list))]
}

// RecentTask returns one of the last tasks of the scene, or a zero ID.
func (g *Generator) RecentTask() core.TaskID {
	return OneOf(g, g.Tasks[max(0, len(g.Tasks)-25):]...)
}

// RandomID returns a task ID as hb's own clients mint them.
func (g *Generator) RandomID() core.TaskID {
	var random [10]byte
	for i := range random {
		random[i] = byte(g.Rand.Uint32())
	}
	return core.MintTaskID(g.Now/1e6, random)
}

// CountedID returns one of a few IDs that differ only in their last bits, as those of a program that
// numbers its tasks do. They change every 1,000 seconds.
func (g *Generator) CountedID() core.TaskID {
	return core.MintTaskID(g.Now/1e12*1e6, [10]byte{9: byte(g.Rand.IntN(24))})
}
