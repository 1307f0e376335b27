package schedule

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"hb/core/config"
	"hb/core/text/cron"
)

// lineMarker begins the comment before a task that says which line of the crontab it is.
const lineMarker = "# imported job "

// A namer holds the names of a crontab's jobs.
type namer struct {
	given, former nameSet
	kept          map[string][]string // by lineSum: the names that an earlier import gave
}

// newNamer returns a namer that has given no names.
func newNamer() namer {
	return namer{given: nameSet{}, former: nameSet{}, kept: map[string][]string{}}
}

// A nameSet holds names that are taken.
type nameSet map[string]bool

// take returns base, with a number if that is needed to make it new.
func (taken nameSet) take(base string) string {
	name := base
	for n := 2; taken[name]; n++ {
		name = fmt.Sprintf("%s-%d", base, n)
	}
	taken[name] = true
	return name
}

// lineSum identifies a job by its own line, regardless of variables and other lines.
func (conv *conversion) lineSum(e *cron.Entry, more ...string) string {
	return checksum(append([]string{e.When, e.User, conv.user, e.Command, e.Input, conv.on}, more...)...)
}

// keepNames reserves for unchanged lines the names that they have in tasks, the file that an
// earlier import wrote. Numbered names would otherwise shift when a line is added or removed.
func (conv *conversion) keepNames(tasks string, entries []cron.Entry) {
	lines := map[string]int{}
	for i := range entries {
		lines[conv.lineSum(&entries[i])]++
	}
	heading := regexp.MustCompile(`(?m)^` + lineMarker + `(\w+)\n\[tasks\.(` + conv.prefix + `(?:-\d+)?)\]$`)
	for _, m := range heading.FindAllStringSubmatch(tasks, -1) {
		if sum, name := m[1], m[2]; len(conv.names.kept[sum]) < lines[sum] && !conv.names.given[name] {
			conv.names.kept[sum] = append(conv.names.kept[sum], name)
			conv.names.given[name] = true
		}
	}
}

// namesFor returns the name of a job, and the former names of the schedules that it replaces. If the line
// has assignments, each former name is reduced to its checksum, because hb 0.12 may have put a password into the rest.
func (conv *conversion) namesFor(e *cron.Entry) (name string, former []string) {
	name, former = conv.namesOfLine(e)
	public := new(*e)
	public.Command = withoutPasswords(e.Command)
	hasPasswords := public.Command != e.Command
	_, isAssignment := firstWord(e.Command)
	if conv.numbersJobs() || !isAssignment && !hasPasswords {
		return name, former
	}
	former = withoutPrograms(append(former, name))
	if !hasPasswords {
		return name, former
	}
	// A checksum of the whole line would let a reader confirm a guessed password. So the job gets
	// the name of the line without its passwords, and only replaces the schedules with such a checksum.
	if conv.earlierSums != nil {
		former = slices.DeleteFunc(former, func(sum string) bool { return !conv.earlierSums[sum] })
	}
	public.Env = nil
	name, publicFormer := conv.namesOfLine(public)
	return name, append(former, withoutPrograms(append(publicFormer, name))...)
}

// namesOfLine is like nameFor, but adds to former the name that the job would have with conv.other.
func (conv *conversion) namesOfLine(e *cron.Entry) (name string, former []string) {
	name, former = conv.nameFor(e)
	if conv.other != nil {
		otherName, _ := conv.other.nameFor(e)
		former = append(former, otherName)
	}
	return name, former
}

// limitFormerNames records the checksums in the names of existing schedules, and in tasks, the text of the
// file that an earlier import wrote. The output lists a checksum that covers a password only if it is one of these.
func (conv *conversion) limitFormerNames(schedules []string, tasks string) {
	conv.earlierSums = nameSet{}
	for _, name := range schedules {
		conv.earlierSums[withoutProgram(name)] = true
	}
	for _, m := range regexp.MustCompile(`(?m)^\[tasks\.([\w-]+)\]$`).FindAllStringSubmatch(tasks, -1) {
		conv.earlierSums[withoutProgram(m[1])] = true
	}
}

// numbersJobs reports whether the jobs are named after their crontab, with numbers.
func (conv *conversion) numbersJobs() bool { return conv.prefix != "" && !conv.keepUsers }

// firstWord returns the first word of a line, or the one after && if the line begins with a test or
// cd. It reports whether that word holds a part of an assignment.
func firstWord(line string) (word string, isAssignment bool) {
	words := strings.Fields(line)
	first := 0
	if i := slices.Index(words, "&&"); i >= 0 && i+1 < len(words) && slices.Contains([]string{"cd", "test", "["}, words[0]) {
		first = i + 1
	}
	end := 0
	for _, word = range words[:first+1] {
		end += strings.Index(line[end:], word) + len(word)
	}
	return word, overlapsAssignment(line, end-len(word), end)
}

// withoutProgram returns an imported name with a star in place of all that stands before its checksum.
func withoutProgram(name string) string { return "*" + name[len(importedProgram(name)):] }

// withoutPrograms applies withoutProgram to each of the names, in place, and returns them.
func withoutPrograms(names []string) []string {
	for i, name := range names {
		names[i] = withoutProgram(name)
	}
	return names
}

// nameFor returns the name of a job: that of its system crontab, or that of its program with a
// checksum, because other crontabs run the same programs. former are the other names that an
// import of the same line may have given: without --group, without trailing blanks, or with the
// variables in the checksum, as hb 0.3 has them.
func (conv *conversion) nameFor(e *cron.Entry) (name string, former []string) {
	sum := conv.lineSum(e)
	if kept := conv.names.kept[sum]; len(kept) > 0 {
		conv.names.kept[sum] = kept[1:]
		return kept[0], nil
	}
	if conv.numbersJobs() { // numbers stay only with a file of tasks
		return conv.names.given.take(conv.prefix), nil
	}
	word, isAssignment := firstWord(e.Command)
	if isAssignment {
		word = programOf(e.Command)
	}
	program := plainName(cmp.Or(e.User, conv.user)+" "+path.Base(word)) + "-"
	if len(e.Env) > 0 {
		former = append(former, conv.names.former.take(program+conv.lineSum(e, e.Env...)))
	}
	if trimmed := withoutBlanks(e); trimmed != nil {
		former = append(former, conv.names.former.take(program+conv.lineSum(trimmed)))
	}
	if conv.prefix != "" {
		return conv.names.given.take(program + checksum(sum, conv.prefix)), nil
	}
	if conv.group != "" {
		former = append(former, conv.names.former.take(program+sum))
		sum = checksum(sum, conv.group)
	}
	return conv.names.given.take(program + sum), former
}

// machineGroup returns the group of a system crontab whose jobs run on the machine on, which may be empty.
func machineGroup(file, on string) string {
	if on == "" {
		return file
	}
	return shortName(file + " " + on)
}

// withoutBlanks returns a copy of e without the blanks at the end of its line, or nil if it has
// none that the shell would ignore.
func withoutBlanks(e *cron.Entry) *cron.Entry {
	trimmed := *e
	trimmed.Command = strings.TrimRight(e.Command, " \t")
	if trimmed.Command == e.Command || e.Input != "" || strings.HasSuffix(trimmed.Command, `\`) {
		return nil
	}
	return &trimmed
}

// importedProgram returns what stands before the checksum in a name that nameFor gave, or "".
func importedProgram(name string) string {
	parts := strings.Split(name, "-")
	for i := len(parts) - 1; i >= max(1, len(parts)-2); i-- {
		if sum, err := hex.DecodeString(parts[i]); err == nil && len(sum) == 3 {
			return strings.Join(parts[:i], "-")
		}
	}
	return ""
}

// checksum returns six hex digits that depend on all words.
func checksum(words ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(words, "\x00")))
	return hex.EncodeToString(sum[:3])
}

// longestName is the length of a plain name, which leaves room for a checksum and a number.
const longestName = 50

// shortName is plainName, but a name that had to be cut ends with a checksum of the text.
func shortName(text string) string {
	if name := plainName(text); len(name) == longestName {
		return name + "-" + checksum(text)
	}
	return plainName(text)
}

// plainName makes of any text a name that schedules, tasks and bare keys of TOML can have.
func plainName(text string) string {
	other := func(r rune) bool {
		return r != '_' && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9')
	}
	name := strings.TrimLeft(strings.Join(strings.FieldsFunc(text, other), "-"), "_-")
	if name = name[:min(len(name), longestName)]; !config.ValidName(name) {
		return "job"
	}
	return name
}
