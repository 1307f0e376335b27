package allocation

import (
	"strings"
	"testing"
)

func TestGPUs(t *testing.T) {
	for list, want := range map[string]string{"2,3": "2 3", "": "", "NoDevFiles": "", "0,2,-1,1": "0 2", "GPU-8932f937, MIG-1a": "GPU-8932f937 MIG-1a"} {
		t.Setenv(GPUVariable, list)
		if got, limited := GPUs(); !limited || strings.Join(got, " ") != want {
			t.Errorf("%q: got %q, %t; want %q", list, got, limited, want)
		}
	}
}

func TestSlurm(t *testing.T) {
	for _, c := range []struct {
		onNode, perTask, memory, perCPU string
		processors, mebibytes           uint64
	}{
		{"", "", "", "", 0, 0},
		{"8", "2", "", "500", 2, 1000},
		{"8", "", "4096", "", 8, 4096},
		{"-1", "x", "99999999999999", "", 0, 0},
	} {
		t.Setenv("SLURM_CPUS_ON_NODE", c.onNode)
		t.Setenv("SLURM_CPUS_PER_TASK", c.perTask)
		t.Setenv("SLURM_MEM_PER_NODE", c.memory)
		t.Setenv("SLURM_MEM_PER_CPU", c.perCPU)
		if Processors() != c.processors || Memory() != c.mebibytes<<20 {
			t.Errorf("%+v: got %d processors and %d bytes", c, Processors(), Memory())
		}
	}
}
