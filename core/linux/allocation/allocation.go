// Package allocation reads what a batch system has given to this process from the environment.
// Slurm may enforce its limits by no control group, and nothing enforces a choice of GPUs.
package allocation

import (
	"cmp"
	"os"
	"strconv"
	"strings"
)

// GPUVariable lists the GPUs that a process may use.
const GPUVariable = "CUDA_VISIBLE_DEVICES"

// GPUs returns the numbers or UUIDs of the GPUs that this process may use, and false if it may
// use all. As for CUDA, the list ends before its first invalid entry.
func GPUs() (devices []string, limited bool) {
	list, limited := os.LookupEnv(GPUVariable)
	if list == "all" { // container runtimes pass this on
		return nil, false
	}
	for device := range strings.SplitSeq(list, ",") {
		device = strings.TrimSpace(device)
		_, err := strconv.ParseUint(device, 10, 16)
		if err != nil && !strings.HasPrefix(device, "GPU-") && !strings.HasPrefix(device, "MIG-") {
			break
		}
		devices = append(devices, device)
	}
	return devices, limited
}

// Processors returns how many processors Slurm has given to this process, or 0.
func Processors() uint64 {
	onNode, perTask := number("SLURM_CPUS_ON_NODE"), number("SLURM_CPUS_PER_TASK")
	return min(cmp.Or(onNode, perTask), cmp.Or(perTask, onNode))
}

// Memory returns how many bytes Slurm has given to this process, or 0.
func Memory() uint64 {
	return cmp.Or(number("SLURM_MEM_PER_NODE"), number("SLURM_MEM_PER_CPU")*Processors()) << 20
}

// number returns the value of the named environment variable, or 0 if it is not a number.
func number(name string) uint64 {
	n, err := strconv.ParseUint(os.Getenv(name), 10, 31)
	if err != nil {
		return 0
	}
	return n
}
