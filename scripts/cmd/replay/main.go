// Command replay applies a file of recorded logs to the ledger; see core/sim/replay. The commands
// same and mutants build it in other trees.
//
// Usage:
//
//	replay hashes FILE          prints the seed, the number and the three hashes of each step
//	replay show FILE SEED STEP  prints the result of one step, one field a line
//	replay verify FILE          fails at the first step whose result is not the recorded one
package main

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"

	"hb/core/sim/replay"
)

var errUsage = errors.New("usage: replay hashes FILE | show FILE SEED STEP | verify FILE")

func main() {
	debug.SetGCPercent(400) // almost all of the heap is garbage
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 2 {
		return errUsage
	}
	logs, err := replay.ReadFile(args[1])
	if err != nil {
		return err
	}
	each := replay.Log.Verify
	switch {
	case args[0] == "show" && len(args) == 4:
		return show(logs, args[2], args[3])
	case args[0] == "hashes":
		each = printHashes
	case args[0] != "verify":
		return errUsage
	}
	for _, log := range logs {
		if err := each(log); err != nil {
			return err
		}
	}
	return nil
}

func printHashes(log replay.Log) error {
	return log.Play(func(step int, r replay.Result) error {
		h := r.Hashes()
		_, err := fmt.Printf("%d %d %x %x %x\n", log.Seed, step, h.State, h.Outcomes, h.Wording)
		return err
	})
}

func show(logs []replay.Log, seed, step string) error {
	var lines []string
	for _, log := range logs {
		if fmt.Sprint(log.Seed) != seed {
			continue
		}
		err := log.Play(func(i int, r replay.Result) (err error) {
			if fmt.Sprint(i) == step {
				lines, err = r.Lines()
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	if lines == nil {
		return fmt.Errorf("no log has the seed %s and a step %s", seed, step)
	}
	fmt.Println(strings.Join(lines, "\n"))
	return nil
}
