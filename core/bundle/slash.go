package bundle

import (
	"archive/tar"
	"fmt"
	"slices"
	"strings"

	"hb/core/text/shellwords"
)

// In rsync and git, a pattern with a final slash matches only directories. In a Filter it also
// matches files and links, and scripts may rely on that. This file warns where the two differ.

// SlashWarning returns a warning about the first file of items that is left out only by a pattern
// with a final slash, or "" if there is none. It reads directories only if there is such a pattern.
func SlashWarning(items []Item) string {
	hasSlash := func(i Item) bool { return i.Filter != nil && slices.ContainsFunc(i.Filter.Exclude, endsInSlash) }
	if !slices.ContainsFunc(items, hasSlash) {
		return ""
	}
	p := packer{}
	_ = p.all(items) // Pack reports the same error
	return p.warning
}

func endsInSlash(pattern string) bool { return strings.HasSuffix(pattern, "/") }

// checkSlash is called for each file or link that the filter leaves out. It records the first
// warning, and writes it into a bundle that may have notes.
func (p *packer) checkSlash(root, name, shown string) error {
	if p.warning != "" {
		return nil
	}
	i := slices.IndexFunc(p.Filter.Exclude, func(s string) bool { return endsInSlash(s) && excludes(s, split(name)) })
	if i < 0 {
		return nil
	}
	others := Filter{Pattern: p.Filter.Pattern, Exclude: slices.DeleteFunc(slices.Clone(p.Filter.Exclude), endsInSlash)}
	if takes, _ := others.Takes(root, name); !takes {
		return nil
	}
	pattern := p.Filter.Exclude[i]
	contents := pattern + "*"
	if !strings.Contains(strings.TrimRight(pattern, "/"), "/") {
		contents = "**/" + contents
	}
	p.warning = strings.ToValidUTF8(fmt.Sprintf("--exclude %s also leaves out %s, which is not a directory; %s matches only what directories contain",
		pattern, shown, shellwords.Quote(contents)), "\uFFFD")
	if p.Results == nil || !p.Results.Skip {
		return nil
	}
	return p.header(&tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{commentKey: warningComment + p.warning}})
}
