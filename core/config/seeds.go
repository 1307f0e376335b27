package config

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"hb/core/linux"
	"hb/core/text/shellwords"
)

// ExecSeed begins a seed that is a command, which prints members to ask: as a cloud's own
// tools list its machines.
const ExecSeed = "exec:"

const (
	// execSeedLimit is how long such a command may take, and execSeedMost how much it may
	// print: others wait for what it says.
	execSeedLimit = 10 * time.Second
	execSeedMost  = 64 << 10
)

// ExpandSeeds puts in the place of each command among seeds what it prints: a HOST or
// HOST:PORT a line. Empty lines, and those that begin with #, are nothing. Of a command that
// fails, or prints none, the reason is among failed.
func ExpandSeeds(ctx context.Context, seeds []string) (hosts []string, failed []error) {
	for _, seed := range seeds {
		command, is := strings.CutPrefix(seed, ExecSeed)
		if !is {
			hosts = append(hosts, seed)
			continue
		}
		printed, err := execSeed(ctx, strings.Fields(command))
		if err == nil && len(printed) == 0 {
			err = fmt.Errorf("it prints no member")
		}
		if err != nil {
			if shellwords.Syntax(strings.Fields(command)) != "" {
				err = fmt.Errorf("%w (no shell reads this line; put it into a script)", err)
			}
			// Without its arguments, which may be secret: this goes to the journal.
			failed = append(failed, fmt.Errorf("%s: %w", strings.Fields(seed)[0], err))
		}
		hosts = append(hosts, printed...)
	}
	return hosts, failed
}

func execSeed(ctx context.Context, argv []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, execSeedLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.WaitDelay = time.Second // for what it may have started itself
	var printed, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &printed, &said
	err := cmd.Start()
	if err == nil {
		if linux.OOMScore(cmd.Process.Pid) < 0 { // the node's protection is not for commands
			linux.SetOOMScore(cmd.Process.Pid, 0)
		}
		err = cmd.Wait()
	}
	out := printed.Bytes()
	switch {
	case ctx.Err() != nil:
		return nil, fmt.Errorf("it took longer than %v", execSeedLimit)
	case err != nil:
		if line, _, _ := strings.Cut(strings.TrimSpace(said.String()), "\n"); line != "" {
			err = fmt.Errorf("%w: %.200s", err, line)
		}
		return nil, err
	case len(out) > execSeedMost:
		return nil, fmt.Errorf("it prints more than %d bytes", execSeedMost)
	}
	var hosts []string
	for line := range strings.Lines(strings.TrimPrefix(string(out), "\uFEFF")) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			hosts = append(hosts, line)
		}
	}
	return hosts, nil
}
