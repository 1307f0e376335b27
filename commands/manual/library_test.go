package manual_test

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestManLibraryExamplesCompile(t *testing.T) {
	page := string(manFiles()["hb-library.7.md"])
	kv, err := os.ReadFile("../../scripts/cmd/kv/main.go")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(page, strings.ReplaceAll(string(kv), "\t", "    ")) {
		t.Error("the store in hb-library(7) differs from scripts/cmd/kv/main.go, which the tests run")
	}
	// Each block becomes a file of one package, so that a block can use the types of another.
	dir, args := t.TempDir(), []string{"build"}
	for i, block := range regexp.MustCompile("(?ms)^```go\n(.*?)^```$").FindAllStringSubmatch(page, -1) {
		_, code, isProgram := strings.Cut(block[1], "package main\n")
		if isProgram {
			code = strings.Replace(code, "func main(", "func _(", 1)
		} else {
			code = importsOf(block[1]) + block[1]
		}
		file := filepath.Join(dir, fmt.Sprintf("block%d.go", i+1))
		if err := os.WriteFile(file, []byte("package examples\n"+code), 0o644); err != nil {
			t.Fatal(err)
		}
		args = append(args, file)
	}
	if len(args) == 1 {
		t.Fatal("hb-library(7) has no examples")
	}
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

// importsOf returns the import declarations that an example leaves out.
func importsOf(code string) (imports string) {
	for _, pkg := range []string{"context", "fmt", "io", "os/exec", "testing", "hb/core/client", "hb/core/client/clienttest"} {
		if strings.Contains(code, path.Base(pkg)+".") {
			imports += fmt.Sprintf("import %q\n", pkg)
		}
	}
	return imports
}
