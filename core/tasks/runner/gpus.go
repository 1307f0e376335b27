package runner

import (
	"slices"
	"strconv"
	"strings"

	"hb/core/wire"
)

const gpu = "gpu"

// hideGPUs returns the variable that keeps an attempt without a GPU from seeing those that other
// attempts have reserved, or nil if there is nothing to hide.
func (m *Machine) hideGPUs(a *attempt) []string {
	if m.amountOf(gpu) == 0 || slices.ContainsFunc(a.has, func(has *wire.Share) bool { return has.Name == gpu }) {
		return nil
	}
	var free []string
	for n := range uint32(m.amountOf(gpu)) {
		piece := &wire.Share{Name: gpu, Pieces: []uint32{n}}
		if !slices.ContainsFunc(m.live, func(b *attempt) bool { return b.phase <= adopting && sharesPiece(b.has, piece) }) {
			free = append(free, strconv.Itoa(int(n)))
		}
	}
	if len(free) == int(m.amountOf(gpu)) {
		return nil
	}
	return []string{"CUDA_VISIBLE_DEVICES=" + strings.Join(free, ",")}
}
