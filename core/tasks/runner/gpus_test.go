package runner

import (
	"strings"
	"testing"
)

func TestAnAttemptWithoutAGPUSeesNoneThatIsReserved(t *testing.T) {
	for want, reserved := range map[string][]uint32{"": nil, "CUDA_VISIBLE_DEVICES=1": {0}, "CUDA_VISIBLE_DEVICES=": {0, 1}} {
		b := equipped(t)
		b.needy(1, 1, reserved...)
		b.needy(2, 1)
		if got := strings.Join(b.hideGPUs(b.live[1]), ""); got != want || b.hideGPUs(b.live[0]) != nil {
			t.Errorf("with GPUs %v reserved: %q, want %q", reserved, got, want)
		}
	}
}
