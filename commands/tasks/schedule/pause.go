package schedule

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"hb/core"
	"hb/core/api"
	"hb/core/text/glob"
)

func isPattern(word string) bool { return strings.ContainsAny(word, "*?[") }

// Pause pauses or resumes, as verb says, the schedules that names and patterns select.
func (c *Command) Pause(words []string, verb string) error {
	if len(words) == 1 && !isPattern(words[0]) {
		return c.pauseOne(words[0], verb)
	}
	list, err := ask(c, c.Client.Schedules)
	if err != nil {
		return err
	}
	selected, err := selectSchedules(list.Schedules, words)
	if err != nil {
		return err
	}
	var faults []error
	for _, sc := range selected {
		named := slices.Contains(words, sc.Name)
		changes := sc.Paused != (verb == "pause")
		confirms := verb == "resume" && sc.ResumedBy != ""
		if !named && !changes && !confirms {
			continue
		}
		err := c.pauseOne(sc.Name, verb)
		fault, _ := errors.AsType[*core.Fault](err)
		switch {
		case fault != nil && (fault.Code == core.CodeDenied || fault.Code == core.CodeUnheard):
			faults = append(faults, err)
		case err != nil: // the others would fail alike
			return c.tellAll(append(faults, err))
		case !named && changes:
			err = c.printName(sc.Name)
			if err != nil {
				return err
			}
		}
	}
	return c.tellAll(faults)
}

// printName prints the name of a schedule as a line, which is a string in JSON.
func (c *Command) printName(name string) error {
	format := "%s\n"
	if c.IsJSON() {
		format = "%q\n"
	}
	_, err := fmt.Fprintf(c.Stdout, format, name)
	return err
}

// selectSchedules returns the schedules that match any word, or an error if a word matches none.
func selectSchedules(all []api.Schedule, words []string) ([]api.Schedule, error) {
	wanted := map[string]bool{}
	for _, word := range words {
		found := false
		for i := range all {
			match, err := glob.Match(word, all[i].Name)
			if err != nil {
				return nil, usage("%q is not a valid pattern", word)
			}
			if match {
				wanted[all[i].Name], found = true, true
			}
		}
		if !found {
			return nil, core.Faultf(core.CodeUnheard, "no schedule matches %q, so nothing was changed", word).
				WithHint("hb schedule list lists them; put a pattern in quotes, or the shell replaces it with file names")
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(sc api.Schedule) bool { return !wanted[sc.Name] }), nil
}
