package manual_test

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"hb/core"
)

// limitsTemplate is hb-limits(7) with a placeholder for each figure.
const limitsTemplate = "../../testdata/commands/limits.md"

// placeholder names a unit and a constant below core, as in {{bytes valuetable.MaxValueBytes}}.
var placeholder = lazyRegexp(`\{\{(bytes|count|time) ([a-z/]+)\.(\w+)\}\}`)

// constants reads the declarations of packages from their source, so that unexported
// constants can be had, too. It is a types.Importer.
type constants map[string]*types.Package

func (c constants) Import(path string) (*types.Package, error) {
	if p := c[path]; p != nil {
		return p, nil
	}
	var found *build.Package
	var err error
	switch rest, own := strings.CutPrefix(path, "hb/"); {
	case own:
		found, err = build.ImportDir(filepath.Join("../..", rest), 0)
	case path == "time" || path == "math":
		var root []byte // go/build does not know it under -trimpath
		if root, err = exec.Command("go", "env", "GOROOT").Output(); err == nil {
			found, err = build.ImportDir(filepath.Join(strings.TrimSpace(string(root)), "src", path), 0)
		}
	default:
		err = fmt.Errorf("no limit depends on %s", path)
	}
	if err != nil {
		return nil, err
	}
	fset := token.NewFileSet()
	var files []*ast.File
	for _, name := range found.GoFiles {
		file, err := parser.ParseFile(fset, filepath.Join(found.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	config := types.Config{Importer: c, IgnoreFuncBodies: true, Error: func(error) {}}
	c[path], _ = config.Check(path, fset, files, nil) // the packages left out cause errors, but not in constants
	return c[path], nil
}

// importPath returns the path of core, or of the package of that name in it or in one of its folders.
func importPath(name string) string {
	if strings.HasPrefix(name, "commands/") {
		return "hb/" + name
	}
	for _, folder := range []string{"*", "consensus/ledger", "tasks/dispatch"} {
		if found, _ := filepath.Glob("../../core/" + folder + "/" + name); len(found) == 1 {
			return "hb" + strings.TrimPrefix(found[0], "../..")
		}
	}
	return strings.TrimSuffix("hb/core/"+name, "/core")
}

// value returns a constant of a package below core, or of core itself.
func (c constants) value(pkg, name string) (int64, error) {
	p, err := c.Import(importPath(pkg))
	if err != nil {
		return 0, err
	}
	if k, ok := p.Scope().Lookup(name).(*types.Const); ok {
		if v, exact := constant.Int64Val(constant.ToInt(k.Val())); exact {
			return v, nil
		}
	}
	return 0, fmt.Errorf("%s has no integer constant %s", p.Path(), name)
}

func formatLimit(unit string, v int64) string {
	switch unit {
	case "time":
		return core.FormatDuration(time.Duration(v))
	case "bytes":
		for i, name := range []string{"GiB", "MiB", "KiB"} {
			if size := int64(1) << (30 - 10*i); v%size == 0 {
				return fmt.Sprint(v/size, " ", name)
			}
		}
		return formatLimit("count", v) + " bytes"
	}
	digits := strconv.FormatInt(v, 10)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// limitsPage returns hb-limits(7) in md2man's dialect.
func limitsPage() string {
	template, err := os.ReadFile(limitsTemplate)
	if err != nil {
		panic(err)
	}
	c := constants{}
	return placeholder().ReplaceAllStringFunc(string(template), func(found string) string {
		parts := placeholder().FindStringSubmatch(found)
		v, err := c.value(parts[2], parts[3])
		if err != nil {
			panic(fmt.Sprintf("%s: %s: %v", limitsTemplate, found, err))
		}
		return formatLimit(parts[1], v)
	})
}

// Whoever adds a limit to what the cluster stores or accepts adds it to the page.
func TestManLimitsHasEveryExportedLimit(t *testing.T) {
	template, err := os.ReadFile(limitsTemplate)
	if err != nil {
		t.Fatal(err)
	}
	// These apply only to the logs that hb 0.2 has stored.
	obsolete := map[string]bool{"ledger.KeepRecords": true, "ledger.KeepBytes": true}
	c, limit := constants{}, regexp.MustCompile(`^(Max|Keep)[A-Z]`)
	for _, pkg := range []string{"api", "blobs", "events", "history", "items", "ledger", "authority", "directory", "locktable", "valuetable"} {
		p, err := c.Import(importPath(pkg))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range p.Scope().Names() {
			if obsolete[pkg+"."+name] {
				continue
			}
			_, isConst := p.Scope().Lookup(name).(*types.Const)
			if isConst && limit.MatchString(name) && !strings.Contains(string(template), " "+pkg+"."+name+"}}") {
				t.Errorf("%s lacks %s.%s", limitsTemplate, pkg, name)
			}
		}
	}
}
