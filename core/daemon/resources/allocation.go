package resources

import (
	"cmp"
	"slices"

	"hb/core/config"
	"hb/core/linux/allocation"
	"hb/core/wire"
)

// gpu is the name under which tasks reserve GPUs.
const gpu = "gpu"

// Allocate fills in the slots, processors, memory and GPUs that a batch system has given to this
// process, where the configuration has none.
func Allocate(c *config.Node) {
	devices, _ := allocation.GPUs()
	for _, given := range []*wire.Amount{
		{Name: wire.Processors, Amount: min(1000*allocation.Processors(), milliCPUs(taskLimits()))},
		{Name: wire.Memory, Amount: min(allocation.Memory(), Memory()) >> 20 << 20},
		{Name: gpu, Amount: uint64(len(devices))},
	} {
		if given.Amount > 0 && !hasAmount(c.Has, given.Name) {
			c.Has = append(slices.Clip(c.Has), given.Word())
		}
	}
	c.Slots = cmp.Or(c.Slots, min(int(allocation.Processors()), DefaultSlots()))
}

// HiddenGPUs returns how many of the configured GPUs this process may not use.
func HiddenGPUs(c *config.Config) (hidden uint64) {
	devices, limited := allocation.GPUs()
	for _, has := range c.Node.Has.List() {
		if limited && has.Name == gpu {
			hidden = has.Amount - min(has.Amount, uint64(len(devices)))
		}
	}
	return hidden
}

// withoutHiddenGPUs lowers the GPUs among amounts to those that this process may use.
func withoutHiddenGPUs(c *config.Config, amounts []*wire.Amount) []*wire.Amount {
	for _, has := range amounts {
		if has.Name == gpu {
			has.Amount -= HiddenGPUs(c)
		}
	}
	return slices.DeleteFunc(amounts, func(has *wire.Amount) bool { return has.Name == gpu && has.Amount == 0 })
}
