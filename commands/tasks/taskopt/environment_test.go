package taskopt

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestWhatAllEnvPassesOn(t *testing.T) {
	for variable, passed := range map[string]bool{
		"CC=gcc": true, "BASH_FUNC_module%%=() { :\n}": true, "HOSTS=a b": true,
		"HB_SOCKET=x": false, "HOME=/x": false, "SSH_AUTH_SOCK=/x": false, "HOSTNAME=x": false, "CUDA_VISIBLE_DEVICES=0": false,
	} {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
		if got := slices.Contains(callerEnvironment(), variable); got != passed {
			t.Errorf("%s: passed on %t", name, got)
		}
	}
}

func TestATaskDoesNotPassOnTheThreadsThatHBHasSet(t *testing.T) {
	t.Setenv("HB_CPUS", "1.5")
	for threads, passed := range map[string]bool{"2": false, "1": true} {
		t.Setenv("OMP_NUM_THREADS", threads)
		var o Options
		o.Here = true
		if err := o.Inherit(); err != nil {
			t.Fatal(err)
		}
		variable := "OMP_NUM_THREADS=" + threads
		if slices.Contains(o.Env, variable) != passed || slices.Contains(callerEnvironment(), variable) != passed {
			t.Errorf("%s: want passed on %t", variable, passed)
		}
	}
}

func TestWhichVariablesCondaHasSet(t *testing.T) {
	prefix := t.TempDir()
	dir := filepath.Join(prefix, "etc/conda/activate.d")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	script := `export TEST_CC="$TEST_READ ${TEST_READ}"; _tc_activation "TEST_FLAGS,-O2" TEST_UNSET`
	if err := os.WriteFile(filepath.Join(dir, "cc.sh"), []byte(script), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"CONDA_PREFIX", "TEST_CC", "TEST_READ", "TEST_FLAGS", "TEST_OTHER"} {
		t.Setenv(name, prefix)
	}
	if got := condaVariables(); !slices.Equal(got, []string{"TEST_CC", "TEST_FLAGS"}) {
		t.Errorf("got %q", got)
	}
}
