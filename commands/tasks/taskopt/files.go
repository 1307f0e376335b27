package taskopt

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hb/commands/call"
	"hb/commands/tasks/follow"
	"hb/core/bundle"
	"hb/core/fetch"
)

// ParsePlan reads the values of --fetch and --exclude.
func ParsePlan(words, exclude []string) (fetch.Plan, error) {
	plan := fetch.Plan{Exclude: exclude}
	for _, word := range words {
		rule, err := fetch.ParseRule(word)
		if err != nil {
			return plan, err
		}
		plan.Rules = append(plan.Rules, rule)
	}
	return plan, plan.Check(slices.Values([]fetch.Element(nil)), nil)
}

// parseSend parses FILE[:NAME]. FILE may contain colons: it is the longest prefix that exists.
func parseSend(word string) (bundle.Item, error) {
	file, name, named := word, "", false
	for at := len(word); at > 0; at = strings.LastIndexByte(word[:at], ':') {
		if _, err := os.Lstat(word[:at]); err == nil {
			file, named = word[:at], at < len(word)
			name = strings.TrimPrefix(word[at:], ":")
			break
		}
	}
	whole, err := filepath.Abs(file)
	switch {
	case file == "":
		return bundle.Item{}, call.Usagef("--send %q: must be a file or directory", word)
	case err == nil && whole == "/":
		return bundle.Item{}, call.Usagef("--send %s is this whole machine, with its devices", word).WithHint("name a directory in it; a variable in the name may be empty")
	case named && name == "":
		return bundle.Item{}, call.Usagef("--send %s: a name must follow the colon", word)
	case !named:
		name = follow.SentName(file)
	case strings.HasSuffix(name, "/"):
		name = path.Join(name, follow.BaseName(file))
	}
	return bundle.Item{Path: file, Name: name}, nil
}
