package apptest

import (
	"os"
	"regexp"
)

// ExitCodes returns each exit code with its meaning. It reads core/fault.go in the module at root.
func ExitCodes(root string) (codes [][2]string) {
	source, err := os.ReadFile(root + "/core/fault.go")
	if err != nil {
		panic(err)
	}
	for _, m := range regexp.MustCompile(`(?m)^\tCode\w+ +Code = (\d+) +// (.*)$`).FindAllStringSubmatch(string(source), -1) {
		codes = append(codes, [2]string{m[1], m[2]})
	}
	return codes
}
