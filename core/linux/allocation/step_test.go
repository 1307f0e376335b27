package allocation

import (
	"strings"
	"testing"
)

func TestTheProcessesOfAStepShareTheMachine(t *testing.T) {
	for env, want := range map[string][2]uint64{
		"CPUS_ON_NODE=8 MEM_PER_NODE=4000 STEP_TASKS_PER_NODE=2":                {4, 2000},
		"CPUS_ON_NODE=8 MEM_PER_CPU=100 STEP_TASKS_PER_NODE=4(x3),1 NODEID=2":   {2, 200},
		"CPUS_ON_NODE=8 MEM_PER_NODE=4000 STEP_TASKS_PER_NODE=4(x3),1 NODEID=3": {8, 4000},
		"CPUS_ON_NODE=1 STEP_TASKS_PER_NODE=2":                                  {1, 0},
		"CPUS_ON_NODE=8 MEM_PER_GPU=500 GPUS_ON_NODE=2":                         {8, 1000},
	} {
		t.Run(env, func(t *testing.T) {
			for kv := range strings.FieldsSeq(env) {
				name, value, _ := strings.Cut(kv, "=")
				t.Setenv("SLURM_"+name, value)
			}
			if got := [2]uint64{Processors(), Memory() >> 20}; got != want {
				t.Errorf("processors and MiB: got %v, want %v", got, want)
			}
		})
	}
}
