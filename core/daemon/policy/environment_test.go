package policy

import (
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/config"
	"hb/core/wire"
)

func TestATaskFindsACleanEnvironment(t *testing.T) {
	t.Setenv("SECRET_OF_THE_DAEMON", "x")
	fence := core.Fence(1 << 20)
	task := core.TaskID{1}
	g := &wire.Grant{Fence: uint64(fence), Task: task[:], Attempt: 3, Spec: &wire.Spec{
		Env: []string{"COLOUR=blue", "LANG=de_DE.UTF-8", "HB_FENCE=forged"},
	}}
	got := Environment(g, g.Spec.Env, ownAccount(Account{}).Env, "here", 0x1234)
	for _, want := range []string{"COLOUR=blue", "LANG=de_DE.UTF-8", "HB_ATTEMPT=3", "HB_FENCE=" + fence.String(), "HB_NODE=here",
		"HB_NODE_ID=" + core.NodeID(0x1234).String(), "HB_TASK_ID=" + core.TaskID{1}.String(), "PATH=" + cleanPath, "SHELL=/bin/sh"} {
		if !slices.Contains(got, want) {
			t.Errorf("%s is missing in %q", want, got)
		}
	}
	for _, name := range []string{"HOME", "USER", "LOGNAME"} {
		if !slices.ContainsFunc(got, func(kv string) bool { return strings.HasPrefix(kv, name+"=") && len(kv) > len(name)+1 }) {
			t.Errorf("no %s in %q", name, got)
		}
	}
	for _, kv := range got {
		if strings.HasPrefix(kv, "SECRET") || kv == "HB_FENCE=forged" {
			t.Errorf("%s is in it", kv)
		}
	}
}

func TestNamedTaskGetsArrayVariables(t *testing.T) {
	added := []string{"HB_ARRAY_INDEX=2", "HB_ARRAY_ID=x", "HB_ARRAY_INDEX=7", "HB_ARRAY_ITEM=a \xff.txt"}
	env := Environment(&wire.Grant{Task: make([]byte, 16)}, added, nil, "n", 1)
	for _, want := range added[1:] {
		if !slices.Contains(env, want) {
			t.Errorf("the environment has no %q: %q", want, env)
		}
	}
	d := Policy{byName: map[string]*definition{"job": {Task: &config.Task{Command: []string{"/bin/true"}}}}}
	if _, err := d.Apply(core.TaskID{}, &wire.RunnerExec{}, &wire.Spec{Name: "job", Env: added}); err != nil {
		t.Error(err)
	}
}

func TestSharesSetVariablesAndLimits(t *testing.T) {
	shares := []*wire.Share{
		{Name: "cpus", Amount: 1500}, {Name: "gpu", Amount: 2, Pieces: []uint32{0, 3}}, {Name: "mem", Amount: 1 << 30},
	}
	task := make([]byte, 16)
	env := Environment(&wire.Grant{Task: task, Has: shares}, []string{"CUDA_VISIBLE_DEVICES=7"}, nil, "web1", 1)
	for _, want := range []string{"HB_CPUS=1.5", "HB_GPU=0,3", "CUDA_VISIBLE_DEVICES=0,3", "HB_MEM=1073741824"} {
		if !slices.Contains(env, want) {
			t.Errorf("%s is not in %q", want, env)
		}
	}
	for name, c := range map[string]struct{ defined, want *wire.RunnerLimits }{
		"a command":             {nil, &wire.RunnerLimits{MemoryBytes: 1 << 30, CpuPercent: 150}},
		"a narrow definition":   {&wire.RunnerLimits{MemoryBytes: 1 << 20, CpuPercent: 50, Files: 9}, &wire.RunnerLimits{MemoryBytes: 1 << 20, CpuPercent: 50, Files: 9}},
		"a generous definition": {&wire.RunnerLimits{MemoryBytes: 1 << 40, CpuPercent: 900}, &wire.RunnerLimits{MemoryBytes: 1 << 30, CpuPercent: 150}},
	} {
		e := &wire.RunnerExec{Limits: c.defined}
		if LimitToShares(e, shares); e.Limits.String() != c.want.String() {
			t.Errorf("%s: %v, want %v", name, e.Limits, c.want)
		}
	}
}

func TestATaskSeesOnlyGPUsThatItsNodeWasGiven(t *testing.T) {
	t.Setenv("CUDA_VISIBLE_DEVICES", "2,GPU-8932f937,5")
	for want, shares := range map[string][]*wire.Share{
		"2,GPU-8932f937,5": nil,
		"GPU-8932f937,5":   {{Name: "gpu", Amount: 2, Pieces: []uint32{1, 2}}},
		"":                 {{Name: "gpu", Amount: 1, Pieces: []uint32{3}}},
	} {
		env := Environment(&wire.Grant{Task: make([]byte, 16), Has: shares}, nil, nil, "n", 1)
		if !slices.Contains(env, "CUDA_VISIBLE_DEVICES="+want) {
			t.Errorf("got %q, want the GPUs %q", env, want)
		}
	}
}

func TestATaskWithoutAGPUSeesOnlyThoseOfTheAllocation(t *testing.T) {
	t.Setenv("CUDA_VISIBLE_DEVICES", "4,6,7")
	for free, want := range map[string]string{"0,2": "4,7", "": ""} {
		if got := WithinAllocation("CUDA_VISIBLE_DEVICES=" + free); got != "CUDA_VISIBLE_DEVICES="+want {
			t.Errorf("the GPUs %q are free: got %s, want %s", free, got, want)
		}
	}
}
