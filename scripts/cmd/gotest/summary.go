package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// event is one line of go test -json (go doc test2json).
type event struct {
	Action     string
	Package    string
	ImportPath string // of a build
	Test       string
	Output     string
}

// who is a test, a package as a whole, or a build.
type who struct{ pkg, test string }

// summary holds what was said until it is known whether anybody wants to read it.
type summary struct {
	packages int // how many will be tested

	mutex   sync.Mutex
	to      io.Writer
	said    map[who][]string
	running []string // packages, oldest first
	done    int      // packages
}

func newSummary(to io.Writer) *summary {
	return &summary{to: to, said: map[who][]string{}}
}

// read processes events until their end. It may be called concurrently.
func (s *summary) read(events io.Reader) error {
	decoder := json.NewDecoder(events)
	for {
		var e event
		switch err := decoder.Decode(&e); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("go test -json: %w", err)
		}
		s.take(e)
	}
}

func (s *summary) take(e event) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	of := who{e.Package, e.Test}
	switch e.Action {
	case "output":
		s.said[of] = append(s.said[of], e.Output)
	case "build-output":
		fmt.Fprint(s.to, e.Output)
	case "skip":
		if e.Test != "" { // a package without tests is skipped, too
			fmt.Fprintf(s.to, "SKIPPED %s.%s: %s\n", e.Package, e.Test, reason(s.said[of]))
		}
		delete(s.said, of)
	case "pass":
		if e.Test != "" {
			fmt.Fprintf(s.to, "PASSED %s.%s\n", e.Package, e.Test)
		}
		delete(s.said, of)
	case "fail":
		if e.Test == "" {
			s.unended(e.Package)
		} else {
			fmt.Fprintf(s.to, "FAILED %s.%s\n", e.Package, e.Test)
		}
		s.tell(of)
	}
	if e.Test == "" {
		s.progress(e)
	}
}

// progress prints a line when the tests of a package start or end.
func (s *summary) progress(e event) {
	name := strings.TrimPrefix(e.Package, "hb/")
	switch e.Action {
	case "start":
		s.running = append(s.running, name)
	case "pass", "fail", "skip":
		s.running = slices.DeleteFunc(s.running, func(other string) bool { return other == name })
		s.done++
	default:
		return
	}
	line := fmt.Sprintf("PROGRESS %d of %d packages done", s.done, s.packages)
	if len(s.running) > 0 {
		line += "; running: " + strings.Join(s.running[:min(3, len(s.running))], " ")
	}
	fmt.Fprintln(s.to, line)
}

// unended tells what those tests of a package said that never ended: it panicked,
// or its time was over.
func (s *summary) unended(pkg string) {
	var tests []string
	for of := range s.said {
		if of.pkg == pkg && of.test != "" {
			tests = append(tests, of.test)
		}
	}
	slices.Sort(tests)
	for _, test := range tests {
		s.tell(who{pkg, test})
	}
}

func (s *summary) tell(of who) {
	fmt.Fprint(s.to, strings.Join(s.said[of], ""))
	delete(s.said, of)
}

// place is where go test says a line was logged.
var place = regexp.MustCompile(`^\s*\S+\.go:\d+: `)

// reason returns why a test was skipped: its last message that begins with SKIPPED, or else
// its last message. (testscript logs the script after the reason.)
func reason(said []string) string {
	why, marked := "without a reason", false
	for _, line := range said {
		at := place.FindString(line)
		if text := line[len(at):]; at != "" && (!marked || strings.HasPrefix(text, "SKIPPED")) {
			why, marked = strings.TrimPrefix(text, "SKIPPED: "), strings.HasPrefix(text, "SKIPPED")
		}
	}
	return strings.TrimSpace(why)
}
