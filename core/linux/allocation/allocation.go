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

// GPUSettings returns the variables of this process that decide which GPU a number means, as K=V.
func GPUSettings() (env []string) {
	for _, name := range []string{"CUDA_DEVICE_ORDER", "ROCR_VISIBLE_DEVICES"} {
		if value, isSet := os.LookupEnv(name); isSet {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// Processors returns how many processors Slurm has given to this process, or 0.
func Processors() uint64 {
	onNode, perTask := number("SLURM_CPUS_ON_NODE"), number("SLURM_CPUS_PER_TASK")
	if onNode == 0 {
		return perTask
	}
	return min(onNode, cmp.Or(perTask, onNode/tasksOnNode(), 1))
}

// Memory returns how many bytes Slurm has given to this process, or 0.
func Memory() uint64 {
	devices, _ := GPUs()
	gpus := cmp.Or(number("SLURM_GPUS_ON_NODE"), uint64(len(devices)))
	onNode := cmp.Or(number("SLURM_MEM_PER_NODE"), number("SLURM_MEM_PER_GPU")*gpus)
	return cmp.Or(onNode/tasksOnNode(), number("SLURM_MEM_PER_CPU")*Processors()) << 20
}

// tasksOnNode returns how many processes srun has started on this machine, or 1 outside srun. Slurm
// lists the counts of all machines like "2(x3),1".
func tasksOnNode() uint64 {
	position := number("SLURM_NODEID")
	for group := range strings.SplitSeq(os.Getenv("SLURM_STEP_TASKS_PER_NODE"), ",") {
		tasks, repeats, _ := strings.Cut(strings.TrimSuffix(group, ")"), "(x")
		machines := max(1, parseNumber(repeats))
		if position < machines {
			return max(1, parseNumber(tasks))
		}
		position -= machines
	}
	return 1
}

// number returns the value of the named environment variable, or 0 if it is not a number.
func number(name string) uint64 { return parseNumber(os.Getenv(name)) }

func parseNumber(word string) uint64 {
	n, err := strconv.ParseUint(word, 10, 31)
	if err != nil {
		return 0
	}
	return n
}
