package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// firstLogs stands in for the logs of a commit that cannot record any. They are those of hb 0.8.
const firstLogs = "testdata/released/24e42925/logs.gob.gz"

// compareLedgers replays the same logs on both builds, and prints the first difference.
func compareLedgers(builds [2]build, seeds int) (same bool, err error) {
	logs, err := builds[0].drawLogs(seeds)
	if err != nil {
		return false, err
	}
	for _, b := range builds {
		if _, err := output("go", "build", "-C", b.source, "-trimpath", "-buildvcs=false", "-o", filepath.Join(b.bin, "replay"), "./scripts/cmd/replay"); err != nil {
			return false, err
		}
	}
	hashes, err := replayBoth(builds, "hashes", logs)
	if err != nil {
		return false, err
	}
	seed, step, same := reportHashes(os.Stdout, hashes[0], hashes[1])
	if same {
		return true, nil
	}
	fields, err := replayBoth(builds, "show", logs, seed, step)
	if err != nil {
		return false, err
	}
	reportFirstField(os.Stdout, fields[0], fields[1])
	return false, nil
}

// drawLogs returns a file of logs. The older build draws them, so that they have only fields that
// it knows. If it is older than the replayer, it gets that of the work tree.
func (b build) drawLogs(seeds int) (string, error) {
	if _, err := os.Stat(filepath.Join(b.source, "scripts/cmd/replay")); err == nil {
		logs := filepath.Join(b.source, "logs.gob.gz")
		_, err := output("go", "test", "-C", b.source, "-trimpath", "-buildvcs=false", "-vet=off", "-timeout=0", "./core/sim/combine",
			"-run", "^TestRecordedLogsReplay$", "-record", logs, "-logs", strconv.Itoa(seeds))
		if _, missing := os.Stat(logs); err != nil && missing == nil {
			fmt.Printf("the commit has faults of its own in these logs, which must replay alike, too:\n%v\n", err)
			return logs, nil
		}
		return logs, err
	}
	fmt.Println("the commit cannot record logs, so both replay", firstLogs)
	for _, dir := range []string{"core/sim/replay", "scripts/cmd/replay"} {
		if err := os.CopyFS(filepath.Join(b.source, dir), os.DirFS(dir)); err != nil {
			return "", err
		}
	}
	return firstLogs, nil
}

// replayBoth returns the lines that the replayer of each build prints.
func replayBoth(builds [2]build, args ...string) (lines [2][]string, err error) {
	for i, b := range builds {
		out, err := output(filepath.Join(b.bin, "replay"), args...)
		if err != nil {
			return lines, err
		}
		lines[i] = strings.Split(strings.TrimSpace(out), "\n")
	}
	return lines, nil
}

// output runs a program, and returns what it prints.
func output(program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, out[max(0, len(out)-4000):])
	}
	return string(out), nil
}

// reportHashes compares two outputs of "replay hashes" for one file, and returns the first step that
// differs. Another wording counts only if nothing else differs, so that it hides nothing worse.
func reportHashes(w io.Writer, before, after []string) (seed, step string, same bool) {
	var reworded []string
	for i := range before {
		if before[i] == after[i] {
			continue
		}
		old := strings.Fields(before[i])
		now := strings.Fields(after[i])
		if old[2] != now[2] || old[3] != now[3] {
			_, _ = fmt.Fprintf(w, "seed %s, step %s: the state or the outcomes differ\n", old[0], old[1])
			return old[0], old[1], false
		}
		if reworded == nil {
			reworded = old
		}
	}
	if reworded != nil {
		_, _ = fmt.Fprintf(w, "only the wording differs, first at seed %s, step %s\n", reworded[0], reworded[1])
		return reworded[0], reworded[1], false
	}
	_, _ = fmt.Fprintf(w, "the ledgers agree after each of %d steps, in state, outcomes and wording\n", len(before))
	return "", "", true
}

// reportFirstField compares two outputs of "replay show". It prints the commands of the step, and
// the first field that differs.
func reportFirstField(w io.Writer, before, after []string) {
	const end = "(no further field)"
	before = append(before, end)
	after = append(after, end)
	for i := range min(len(before), len(after)) {
		if before[i] != after[i] {
			_, _ = fmt.Fprintf(w, "- %s\n+ %s\n", before[i], after[i])
			return
		}
		if strings.HasPrefix(before[i], "command[") {
			_, _ = fmt.Fprintf(w, "  %.200s\n", before[i])
		}
	}
	_, _ = fmt.Fprintln(w, "all fields are equal, but they are encoded differently")
}
