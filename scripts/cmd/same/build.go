package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"hb/core/sim"
)

// A build is one side of the comparison.
type build struct {
	source string // the root of the module
	bin    string // the directory of its programs
}

// checkOut unpacks rev below dir, and returns its side and that of the work tree.
func checkOut(rev, dir string) ([2]build, error) {
	builds := [2]build{{filepath.Join(dir, "source"), filepath.Join(dir, "old")}, {".", filepath.Join(dir, "new")}}
	archive := filepath.Join(dir, "source.tar")
	if _, err := output("git", "archive", "--prefix=source/", "-o", archive, rev); err != nil {
		return builds, err
	}
	_, err := output("tar", "-xf", archive, "-C", dir)
	return builds, err
}

// compileSimulator builds the programs that run seeds and scenarios.
func (b build) compileSimulator() error {
	if _, err := output("go", "build", "-C", b.source, "-trimpath", "-buildvcs=false", "-o", filepath.Join(b.bin, "seeds"), "./scripts/cmd/seeds"); err != nil {
		return err
	}
	_, err := output("go", "test", "-C", b.source, "-trimpath", "-buildvcs=false", "-vet=off", "-c", "-o", filepath.Join(b.bin, "scenarios"), "./core/sim")
	return err
}

func (b build) seeds(args ...string) *exec.Cmd {
	return exec.Command(filepath.Join(b.bin, "seeds"), append(args, "--once")...)
}

func (b build) scenarios(pattern string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(b.bin, "scenarios"), "-test.v", "-test.run", pattern)
	cmd.Dir = filepath.Join(b.source, "core", "sim")
	return cmd
}

// runAll runs the scenarios that match pattern, and the first seeds.
func (b build) runAll(seeds int, pattern string) (result, error) {
	r := result{hashes: map[string][]string{}}
	count := strconv.Itoa(seeds)
	for _, cmd := range []*exec.Cmd{b.scenarios(pattern), b.seeds("--seeds", count, "--failures", count)} {
		out, err := cachedHashes(cmd)
		if err != nil {
			return r, err
		}
		r.parse(out)
	}
	if len(r.hashes) == 0 {
		return r, errors.New("a build has recorded no hash: the commit is older than this tool, or nothing was selected")
	}
	return r, nil
}

// cachedHashes returns what cmd prints when it records hashes.
func cachedHashes(cmd *exec.Cmd) (string, error) {
	program, err := os.ReadFile(cmd.Path)
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	name := filepath.Join(cache, "hb-same", fmt.Sprintf("%x", sha256.Sum256(fmt.Append(program, cmd.Args[1:]))))
	if out, err := os.ReadFile(name); err == nil {
		return string(out), nil
	}
	out, passed, err := record(cmd, "hashes")
	if err != nil || !passed {
		return out, err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return "", err
	}
	partial := fmt.Sprintf("%s.%d.%p", name, os.Getpid(), cmd)
	if err := os.WriteFile(partial, []byte(out), 0o644); err != nil {
		return "", err
	}
	return out, os.Rename(partial, name)
}

// record runs cmd and returns all that it prints. Failing tests and seeds, which exit
// with 1, are not an error: the output names them.
func record(cmd *exec.Cmd, what string) (out string, passed bool, err error) {
	cmd.Env = append(os.Environ(), sim.RecordVariable+"="+what, "GOGC=400")
	text, err := cmd.CombinedOutput()
	if err != nil && cmd.ProcessState.ExitCode() != 1 {
		return "", false, fmt.Errorf("%s: %w\n%s", cmd, err, text[max(0, len(text)-4000):])
	}
	return string(text), err == nil, nil
}

// traceOf returns the lines of the traces of cmd, each after its hash.
func traceOf(cmd *exec.Cmd) ([]string, error) {
	out, _, err := record(cmd, "lines")
	if err != nil {
		return nil, err
	}
	var lines []string
	for line := range strings.Lines(out) {
		if line, ok := strings.CutPrefix(line, sim.RecordPrefix); ok {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	if len(lines) == 0 {
		return nil, fmt.Errorf("%s has simulated nothing", strings.Join(cmd.Args[1:], " "))
	}
	return lines, nil
}
