package client

import (
	"flag"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var (
	release  = flag.String("release", "", "write the exported API to testdata/released/`NAME`/api")
	checkout = flag.String("checkout", ".", "read the exported API from the checkout in `DIR`")
)

// exported is the API of the packages that keep their names.
type exported struct {
	lines   []string          // one for each declaration, field and method
	names   map[string]string // the first exported name of each of hb's types that has one
	reached map[string]bool   // hb's types that occur in lines
}

func readExported(t *testing.T) *exported {
	t.Helper()
	public := []string{"hb/core/api", "hb/core/client", "hb/core/client/clienttest"}
	cmd := exec.Command("go", append([]string{"list", "-export", "-f", "{{.Export}}"}, public...)...)
	cmd.Dir = *checkout
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	imports := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(strings.Fields(string(out))[slices.Index(public, path)])
	})
	e := &exported{names: map[string]string{}, reached: map[string]bool{}}
	for _, path := range public {
		pkg, err := imports.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range pkg.Scope().Names() {
			if o := pkg.Scope().Lookup(name); o.Exported() {
				e.add(path+"."+name, o)
			}
		}
	}
	slices.Sort(e.lines)
	return e
}

func (e *exported) add(name string, o types.Object) {
	line := name + " " + e.describe(o.Type())
	switch o := o.(type) {
	case *types.Const:
		line += " = " + o.Val().ExactString()
	case *types.TypeName:
		e.names[e.describe(o.Type())] = name
	}
	e.lines = append(e.lines, line)
}

// describe writes a type without aliases and the names of parameters. It adds the lines of hb's
// types in it.
func (e *exported) describe(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		return e.describeNamed(t)
	case *types.Map:
		return "map[" + e.describe(t.Key()) + "]" + e.describe(t.Elem())
	case *types.Pointer:
		return "*" + e.describe(t.Elem())
	case *types.Slice:
		return "[]" + e.describe(t.Elem())
	case *types.Signature:
		return "func" + e.describe(t.Params()) + map[bool]string{true: "..."}[t.Variadic()] + " " + e.describe(t.Results())
	case *types.Tuple:
		var all []string
		for v := range t.Variables() {
			all = append(all, e.describe(v.Type()))
		}
		return "(" + strings.Join(all, ", ") + ")"
	case *types.Interface: // in one line, because another method would break its implementations
		var all []string
		for m := range t.Methods() {
			all = append(all, m.Name()+" "+e.describe(m.Type()))
		}
		return "interface{" + strings.Join(all, "; ") + "}"
	default:
		return t.String()
	}
}

func (e *exported) describeNamed(t *types.Named) string {
	name, _, _ := strings.Cut(t.String(), "[")
	for arg := range t.TypeArgs().Types() {
		name += "[" + e.describe(arg) + "]"
	}
	if !strings.HasPrefix(name, "hb/") || e.reached[name] {
		return name
	}
	e.reached[name] = true
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if f.Exported() {
				e.add(name+"."+f.Name(), f)
			}
		}
	} else {
		line := name + " is " + e.describe(t.Underlying())
		e.lines = append(e.lines, line)
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if m.Obj().Exported() {
			e.add(name+"."+m.Obj().Name(), m.Obj())
		}
	}
	return name
}

func TestWhatReleasesExportedIsStillThere(t *testing.T) {
	const released = "../../testdata/released"
	now := readExported(t).lines
	if *release != "" {
		if err := os.WriteFile(filepath.Join(released, *release, "api"), fmt.Appendln(nil, strings.Join(now, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	files, err := filepath.Glob(released + "/*/api")
	if err != nil || len(files) == 0 {
		t.Fatalf("no release has its API here: %v", err)
	}
	list, err := os.ReadFile(released + "/removed")
	if err != nil {
		t.Fatal(err)
	}
	removed := strings.Split(string(list), "\n")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			name, _, _ := strings.Cut(line, " ")
			if _, kept := slices.BinarySearch(now, strings.TrimSpace(line)); !kept && !slices.Contains(removed, name) {
				t.Errorf("%s has %s", file, line)
			}
		}
	}
}

func TestEveryTypeInTheAPIHasAPublicName(t *testing.T) {
	e := readExported(t)
	for _, name := range slices.Sorted(maps.Keys(e.reached)) {
		if e.names[name] == "" {
			t.Errorf("%s needs an alias in types.go", name)
		}
	}
}

func TestTheLibraryBuildsForOtherSystems(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the library is NOT built for macOS and Windows in this run")
	}
	for _, system := range []string{"darwin", "windows"} {
		cmd := exec.Command("go", "build", "hb/core/client", "hb/core/api")
		cmd.Env = append(os.Environ(), "GOOS="+system, "GOARCH=amd64", "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", system, err, out)
		}
	}
}
