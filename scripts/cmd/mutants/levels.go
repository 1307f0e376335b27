package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// This file derives a bug from each comparison with a feature level in the ledger: the comparison
// acts as if the level were reached. A member with such a bug would part from the older ones.

// levelSources matches the files that apply the log, below core/consensus.
var levelSources = []string{"ledger/*.go", "ledger/*/*.go", "fsm/*.go", "incident/*.go"}

var levelConstant = regexp.MustCompile(`^(?:uint32\()?core\.(Features[A-Z]\w*)\)?$`)

// A levelBug is one comparison with a level.
type levelBug struct {
	name       string // like "level: ledger/pause.go holdsEvents FeaturesFullPause"
	file       string
	start, end int    // the offsets of the operand that is compared with the constant
	constant   string // the other operand
}

// findLevelBugs returns the comparisons in the module at root. Those of a file are in order.
func findLevelBugs(root string) ([]levelBug, error) {
	base := filepath.Join(root, "core/consensus")
	var bugs []levelBug
	for _, pattern := range levelSources {
		files, err := filepath.Glob(filepath.Join(base, pattern))
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			found, err := levelBugsIn(file, strings.TrimPrefix(file, base+"/"))
			if err != nil {
				return nil, err
			}
			bugs = append(bugs, found...)
		}
	}
	return bugs, nil
}

func levelBugsIn(file, shortName string) ([]levelBug, error) {
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var bugs []levelBug
	function := ""
	seen := map[string]int{}
	add := func(operand, constant ast.Expr) {
		match := levelConstant.FindStringSubmatch(types.ExprString(constant))
		if match == nil {
			return
		}
		name := fmt.Sprintf("level: %s %s %s", shortName, function, match[1])
		if seen[name]++; seen[name] > 1 {
			name += fmt.Sprint("#", seen[name])
		}
		bugs = append(bugs, levelBug{name, file, int(operand.Pos() - f.FileStart), int(operand.End() - f.FileStart), match[0]})
	}
	for node := range ast.Preorder(f) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			function = n.Name.Name
		case *ast.BinaryExpr:
			add(n.X, n.Y)
			add(n.Y, n.X)
		}
	}
	return bugs, nil
}

// levelSwitch is added to each package with a bug. A variable of the environment says which bugs are
// active, so that one build serves for all.
const levelSwitch = `package %s

import (
	"os"
	"strings"
)

var plantedLevels = func() map[string]bool {
	set := map[string]bool{}
	for name := range strings.Lines(os.Getenv("HB_PLANTED")) {
		set[strings.TrimSpace(name)] = true
	}
	return set
}()

func plantedLevel[T ~uint16 | ~uint32](name string, level, needed T) T {
	if level < needed && plantedLevels[name] {
		return needed
	}
	return level
}
`

// A levelBuild is a directory with programs in which any of the bugs can be activated.
type levelBuild string

// plantLevelBugs writes an overlay with the bugs to dir, and builds the replayer with it.
func plantLevelBugs(dir string, bugs []levelBug) (levelBuild, error) {
	sources := map[string][]byte{}
	for _, bug := range slices.Backward(bugs) { // so that the offsets of the others stay true
		if sources[bug.file] == nil {
			original, err := os.ReadFile(bug.file)
			if err != nil {
				return "", err
			}
			sources[bug.file] = original
		}
		text := sources[bug.file]
		call := fmt.Appendf(nil, "plantedLevel(%q, %s, %s)", bug.name, text[bug.start:bug.end], bug.constant)
		sources[bug.file] = slices.Concat(text[:bug.start], call, text[bug.end:])
		pkg := filepath.Dir(bug.file)
		sources[filepath.Join(pkg, "planted.go")] = fmt.Appendf(nil, levelSwitch, filepath.Base(pkg))
	}
	b := levelBuild(dir)
	replacements := map[string]string{}
	for file, text := range sources {
		replacements[file] = b.path(strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(replacements[file], text, 0o644); err != nil {
			return "", err
		}
	}
	overlay, err := json.Marshal(struct{ Replace map[string]string }{replacements})
	if err != nil {
		return "", err
	}
	if err := os.WriteFile(b.path("overlay"), overlay, 0o644); err != nil {
		return "", err
	}
	return b, b.compile("build", "./scripts/cmd/replay")
}

func (b levelBuild) path(name string) string { return filepath.Join(string(b), name) }

// compile runs go build or go test with the overlay, and leaves the programs in the directory.
func (b levelBuild) compile(verb string, args ...string) error {
	cmd := exec.Command("go", append([]string{verb, "-overlay", b.path("overlay"), "-o", string(b) + "/"}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("the ledger does not build with its bugs: %w\n%s", err, out)
	}
	return nil
}

// failureOf runs cmd with active bugs. It returns the first line of its failure, or "" if it succeeds.
func failureOf(cmd *exec.Cmd, active ...levelBug) string {
	variable := "HB_PLANTED="
	for _, bug := range active {
		variable += bug.name + "\n"
	}
	cmd.Env = append(os.Environ(), variable, "RAPID_SEED=1", "RAPID_NOFAILFILE=true")
	out, err := cmd.CombinedOutput()
	if err == nil {
		return ""
	}
	if line, _, _ := bytes.Cut(out, []byte("\n")); len(line) > 0 {
		return string(line)
	}
	return err.Error()
}

// verify replays a file of logs with active bugs, and returns the first difference, or "".
func (b levelBuild) verify(logs string, active ...levelBug) string {
	return failureOf(exec.Command(b.path("replay"), "verify", logs), active...)
}
