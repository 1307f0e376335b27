package policy

import (
	"os/user"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/linux/allocation"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

// cleanPath is where a task's command is looked for unless its spec says
// otherwise: a task must not depend on how the daemon was started.
const cleanPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// variablesOf returns HOME, USER and LOGNAME.
func variablesOf(u *user.User) []string {
	return []string{"HOME=" + u.HomeDir, "USER=" + u.Username, "LOGNAME=" + u.Username}
}

// Environment returns an attempt's variables. In rising precedence, these are the defaults, those
// of its user, its own, and hb's.
func Environment(g *wire.Grant, own, user []string, name string, id core.NodeID) []string {
	env := []string{"PATH=" + cleanPath, "LANG=C.UTF-8", "SHELL=/bin/sh"}
	if devices, limited := allocation.GPUs(); limited {
		env = append(env, allocation.GPUVariable+"="+strings.Join(devices, ","))
	}
	env = append(env, allocation.GPUSettings()...)
	for _, has := range g.Has {
		if g.Spec.GetHere() && has.Name == wire.Processors { // in thousandths
			env = append(env, "OMP_NUM_THREADS="+strconv.FormatUint((has.Amount+999)/1000, 10))
		}
	}
	for _, kv := range slices.Concat(user, own) {
		key, _, _ := strings.Cut(kv, "=")
		env = SetVariable(env, key, kv)
	}
	for _, kv := range slices.Concat(shareVariables(g.Has), []string{
		"HB_TASK_ID=" + core.TaskID(g.Task).String(),
		"HB_ATTEMPT=" + strconv.FormatUint(uint64(g.Attempt), 10),
		runnerlink.FenceVariable(core.Fence(g.Fence)),
		"HB_NODE=" + name,
		runnerlink.NodeVariable(id),
	}) {
		key, _, _ := strings.Cut(kv, "=")
		env = SetVariable(env, key, kv)
	}
	return env
}

// WithinLimits returns a grant whose memory and processors do not exceed the limits of its task's
// definition, which may be nil. It does not change g.
func WithinLimits(g *wire.Grant, limits *wire.RunnerLimits) *wire.Grant {
	if limits == nil || len(g.Has) == 0 {
		return g
	}
	most := map[string]uint64{wire.Memory: uint64(limits.MemoryBytes), wire.Processors: 10 * uint64(limits.CpuPercent)}
	lowered := proto.CloneOf(g)
	for _, has := range lowered.Has {
		if limit := most[has.Name]; limit > 0 {
			has.Amount = min(has.Amount, limit)
		}
	}
	return lowered
}

// shareVariables returns an attempt's shares as variables, such as HB_GPU=0,2, HB_MEM in bytes and
// HB_CPUS. CUDA_VISIBLE_DEVICES hides other GPUs from CUDA programs.
func shareVariables(shares []*wire.Share) (env []string) {
	for _, has := range shares {
		value := (&wire.Amount{Name: has.Name, Amount: has.Amount}).Quantity()
		switch {
		case has.Name == wire.Memory:
			value = strconv.FormatUint(has.Amount, 10)
		case has.Name != wire.Processors:
			value = strings.Join(pieceNames(has), ",")
		}
		env = append(env, "HB_"+strings.ToUpper(has.Name)+"="+value)
		if has.Name == "gpu" {
			env = append(env, allocation.GPUVariable+"="+value)
		}
	}
	return env
}

// pieceNames returns the numbers of a share's pieces. GPUs count within those that this process may use.
func pieceNames(has *wire.Share) (names []string) {
	devices, limited := allocation.GPUs()
	for _, n := range has.Pieces {
		if has.Name != "gpu" || !limited {
			names = append(names, strconv.FormatUint(uint64(n), 10))
		} else if uint64(n) < uint64(len(devices)) {
			names = append(names, devices[n])
		}
	}
	return names
}

// WithinAllocation translates a variable that lists GPUs by the runner's numbers, which count within
// those that this process may use. It returns other variables as they are.
func WithinAllocation(kv string) string {
	list, isGPUs := strings.CutPrefix(kv, allocation.GPUVariable+"=")
	if !isGPUs {
		return kv
	}
	free := &wire.Share{Name: "gpu"}
	for word := range strings.SplitSeq(list, ",") {
		if n, err := strconv.ParseUint(word, 10, 32); err == nil {
			free.Pieces = append(free.Pieces, uint32(n))
		}
	}
	return allocation.GPUVariable + "=" + strings.Join(pieceNames(free), ",")
}

// SetVariable replaces the entry for key in env by kv, or appends kv.
func SetVariable(env []string, key, kv string) []string {
	for i, old := range env {
		if strings.HasPrefix(old, key+"=") {
			env[i] = kv
			return env
		}
	}
	return append(env, kv)
}

// ByteSlices converts arguments or variables for the runner protocol.
func ByteSlices(words []string) [][]byte {
	out := make([][]byte, len(words))
	for i, w := range words {
		out[i] = []byte(w)
	}
	return out
}
