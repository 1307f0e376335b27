package cmdline

import (
	"slices"
	"strings"

	"hb/commands/render"
	"hb/core/text/shellwords"
)

// dashed returns the line with "--" in front of the argument that was read last. Flags that limit
// the machines move in front of the "--", or the suggested line would run on too many.
func (a *arranger) dashed() string {
	limits, command := a.cutLimits(a.left)
	own := slices.Concat([]string{"hb"}, a.global, strings.Fields(a.name()), a.local, limits, a.words[:len(a.words)-1])
	mayBeHost := len(command) > 1 && !strings.HasPrefix(command[1], "-") // as with ssh
	if a.name() == "exec" && mayBeHost && !slices.ContainsFunc(own, a.limitsMachines) {
		return shellwords.Join(own...) + " --on NODE -- CMD..."
	}
	return shellwords.Join(own...) + " -- " + render.AsCommand(command)
}

// cutLimits separates the flags that limit the machines, with their values, from the other words.
func (a *arranger) cutLimits(words []string) (limits, others []string) {
	for len(words) > 0 && words[0] != "--" {
		n := 1
		if a.limitsMachines(words[0]) {
			if !strings.Contains(words[0], "=") && len(words) > 1 {
				n = 2
			}
			limits = append(limits, words[:n]...)
		} else {
			others = append(others, words[0])
		}
		words = words[n:]
	}
	return limits, append(others, words...)
}

// limitsMachines reports whether word is a flag of hb that limits where a command runs. Other
// programs also have --where, --pool and --parallel, so those count only for hb exec, which
// by default runs on all members at once.
func (a *arranger) limitsMachines(word string) bool {
	name, _, _ := strings.Cut(word, "=")
	switch name {
	case "--on":
		flag, _ := a.find("on")
		return flag != nil
	case "--where", "--pool", "--parallel":
		return a.name() == "exec"
	}
	return false
}
