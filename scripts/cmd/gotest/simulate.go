package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"hb/scripts/simrun"
)

// simulate runs the tests of packages that make worlds, and reports whether they have passed.
func (s *summary) simulate(packages []string, short bool, niceness int) bool {
	tests := simrun.Tests{Short: short}
	for _, name := range packages {
		tests.Packages = append(tests.Packages, strings.TrimPrefix(name, "hb/"))
	}
	var report simrun.Report
	pool := simrun.Pool{Cache: simrun.OpenCache(), Niceness: niceness}
	err := tests.Run(context.Background(), pool, func(r simrun.Result) {
		report.Add(r)
		if r.Err != nil {
			s.print(r.Failure())
		}
		if report.Units%25 == 0 {
			s.print(fmt.Sprintf("PROGRESS %d units of simulations done\n", report.Units))
		}
	})
	if err != nil {
		s.print(fmt.Sprintln("gotest:", err))
		return false
	}
	for _, v := range report.Verdicts() {
		line := v.Word + " hb/" + v.Name
		if v.Word == simrun.Skipped {
			line += ": " + v.Reason
		}
		s.print(line + "\n")
	}
	s.print(fmt.Sprintln(&report))
	return report.Failed == 0
}

func (s *summary) print(text string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	_, _ = io.WriteString(s.to, text)
}
