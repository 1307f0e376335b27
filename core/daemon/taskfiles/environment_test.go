package taskfiles

import (
	"strings"
	"testing"
)

func FuzzParseEnvironment(f *testing.F) {
	for _, data := range []string{"", "A=b\x00", "A=\xff\n=\x00F%%=() { :\n}\x00", "A=b", "=secret\x00", "secret\x00"} {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data string) {
		variables, err := parseEnvironment(data)
		if err != nil {
			if strings.Contains(err.Error(), "secret") {
				t.Errorf("the error quotes the input: %v", err)
			}
			return
		}
		if again := strings.Join(append(variables, ""), "\x00"); again != data {
			t.Errorf("%q became %q", data, variables)
		}
		for _, variable := range variables {
			if name, _, ok := strings.Cut(variable, "="); !ok || name == "" {
				t.Errorf("%q is accepted", variable)
			}
		}
	})
}

func TestAnEnvironmentHasAtMost4096Variables(t *testing.T) {
	for n, ok := range map[int]bool{4096: true, 4097: false} {
		if _, err := parseEnvironment(strings.Repeat("A=\x00", n)); (err == nil) != ok {
			t.Errorf("%d variables: %v", n, err)
		}
	}
}
