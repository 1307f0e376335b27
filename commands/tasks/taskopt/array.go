package taskopt

import (
	"strconv"
	"strings"

	"hb/commands/call"
	"hb/core/consensus/ledger"
	"hb/core/text/shellwords"
)

// parseArray reads --array: 1-N.
func parseArray(word string) (uint32, error) {
	if word == "" {
		return 0, nil
	}
	last, is := strings.CutPrefix(word, "1-")
	n, err := strconv.ParseUint(last, 10, 32)
	if err == nil && is && n > 0 {
		return uint32(n), nil
	}
	fault := call.Usagef("--array %s: must be 1-N, like 1-10, with N at most %d", word, ledger.MaxElements)
	if err == nil && n > 0 && n <= ledger.MaxElements {
		return 0, fault.WithHint("did you mean --array 1-%d?", n)
	}
	if _, most, is := strings.Cut(word, "%"); is { // as with sbatch
		return 0, fault.WithHint("--parallel %s runs so many at once; with --max-failures all the others go on after a failure", shellwords.Quote(most))
	}
	return 0, fault.WithHint("for other numbers, --each runs it once for each line: seq 0 5 100 | hb run --each - -- CMD {}")
}

// parseMaxFailures reads --max-failures: a number of one or more, or all.
func parseMaxFailures(word string) (int32, error) {
	switch word {
	case "":
		return 0, nil
	case "all":
		return -1, nil
	}
	n, err := strconv.ParseInt(word, 10, 32)
	if err != nil || n < 1 {
		return 0, call.Usagef("--max-failures %s: a number from 1 on, or all", word)
	}
	return int32(n), nil
}
