package main

import (
	"os"
	"os/exec"
	"testing"
)

const calculator = `package main

const base = 100

type counter struct{ n int }

func (c *counter) add(ns ...int) {
	for _, n := range ns {
		c.n += n
	}
}

func double(n int) int { return 2 * n }

func main() {
	c := counter{base}
	c.add(1, 2)
	print(double(c.n))
}
`

func TestOnlyTheNamedVariantRuns(t *testing.T) {
	dir := t.TempDir()
	if err := writeFiles(dir, map[string]string{"main.go": calculator}); err != nil {
		t.Fatal(err)
	}
	if v := (mutant{"constant", []change{{"main.go", "100", "0"}}}).variants(dir); v != nil {
		t.Errorf("a changed constant has the variants %v", v)
	}
	minus := change{"main.go", "+=", "-="}
	variants := mutant{"minus", []change{minus}}.variants(dir)
	variants = append(variants, mutant{"both", []change{minus, {"main.go", "2 *", "3 *"}}}.variants(dir)...)
	if err := plantVariants(dir, variants); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"": "206", "minus": "194", "both": "291"} {
		cmd := exec.Command("go", "run", "main.go", "planted.go")
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "HB_PLANTED="+name)
		if got, err := cmd.CombinedOutput(); err != nil || string(got) != want {
			t.Errorf("with the bug %q: %s, %v; want %s", name, got, err, want)
		}
	}
}
