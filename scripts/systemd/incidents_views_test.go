package systemd

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"hb/core/api"
)

const (
	askNode     = "curl -sS -m 20 --unix-socket /run/hb/hb.sock http://hb"
	readJournal = "journalctl -t hb -o cat"
	// readWeb prints the data of the page of hb web, fetched as a browser does.
	readWeb = `cd $(mktemp -d); mkfifo link; hb web --no-browser >link 2>/dev/null & read url <link
		curl -sS -c jar -d "${url#*=}" "${url%#*}enter"; curl -sS -b jar "${url%#*}data/look" | jq -c .wrong; kill $!`
)

// poll calls try until it succeeds. No attempt but the first begins after the deadline.
func poll(deadline time.Time, try func() error) error {
	for {
		err := try()
		if err == nil || time.Until(deadline) < time.Second {
			return err
		}
		<-time.After(time.Second)
	}
}

// problems returns the list of the machine's node.
func (m *machine) problems() ([]api.Problem, error) {
	out, err := m.try("sh", "-c", askNode+"/v1/problems")
	var list api.Problems
	if err != nil || json.Unmarshal([]byte(out), &list) != nil || list.Schema == "" {
		return nil, fmt.Errorf("no list of problems: %s", out)
	}
	return list.Problems, nil
}

// prints waits until each line of shell prints what matches its regular expression.
func (m *machine) prints(views map[string]string, deadline time.Time) error {
	var all sync.WaitGroup
	var mutex sync.Mutex
	var errs error
	for line, want := range views {
		all.Go(func() {
			err := poll(deadline, func() error {
				if out, _ := m.try("sh", "-c", line); !regexp.MustCompile(want).MatchString(strings.Join(strings.Fields(out), " ")) {
					return fmt.Errorf("%.40q does not match %q:\n%.1500s", line, want, out)
				}
				return nil
			})
			mutex.Lock()
			defer mutex.Unlock()
			errs = errors.Join(errs, err)
		})
	}
	all.Wait()
	return errs
}

// shows waits until every view shows a symptom.
func (m *machine) shows(want symptom, deadline time.Time) error {
	views := map[string]string{"hb doctor --wrong": want.says}
	switch want.code {
	case "":
		return nil
	case doctorOnly:
		return m.prints(views, deadline)
	case noNode:
		for _, line := range []string{"hb status", "hb members", "hb top", "hb web --timeout 1s"} {
			views[line] = want.says
		}
		views["hb check"] = "CRITICAL|UNKNOWN"
		return m.prints(views, deadline)
	}
	var found api.Problem
	err := poll(deadline, func() error {
		list, err := m.problems()
		for _, found = range list {
			if found.Code == want.code && regexp.MustCompile(want.why).MatchString(found.Cause) {
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("want %v, got %+v", want, list))
	})
	if err != nil {
		return err
	}
	for _, line := range []string{"hb status", "hb check -v", "hb top", readWeb} {
		views[line] = want.says
	}
	// hb members leaves out the problems of jobs.
	if !slices.Contains([]string{"task-unplaced", "key-wait", "schedule-overdue", "schedule-failed"}, want.code) {
		views["hb members"] = want.says
	}
	views[askNode+"/metrics | grep '^hb_problems.* [1-9]'"] = `code="` + want.code + `"`
	views[readJournal+" | grep 'problem "+want.code+":'"] = want.says
	if found.Severity != api.Note {
		views["systemctl show -p StatusText hb"] = want.says
		views["hb check"] = "(WARNING|CRITICAL).*(" + want.says + ")"
	}
	return m.prints(views, deadline)
}

// isLoadNote reports whether p only says that processor time is scarce. That is true, since all
// machines share the host.
func isLoadNote(p api.Problem) bool {
	return p.Severity == api.Note && slices.Contains([]string{"stress", "member-stress", "node-starved"}, p.Code)
}

// showsOnly returns an error if the node has a second problem.
func (m *machine) showsOnly(want symptom) error {
	if want.code == noNode {
		return nil
	}
	list, err := m.problems()
	if list = slices.DeleteFunc(list, isLoadNote); len(list) > 1 || len(list) == 1 && list[0].Code != want.code {
		return fmt.Errorf("want no problem but %q, got %+v", want.code, list)
	}
	return err
}

// healed waits until the node has no problem, and its journal has one line each for the beginning
// and the end of the one that it had.
func (m *machine) healed(had symptom, deadline time.Time) error {
	if err := poll(deadline, func() error { return m.showsOnly(symptom{}) }); err != nil {
		return err
	}
	views := map[string]string{"hb check": "^HB OK", "hb probe; echo exit $?": "exit 0$"}
	if had.code != "" {
		views["hb doctor --wrong | grep -P '"+had.says+"'"] = "^$"
	}
	if !slices.Contains([]string{"", noNode, doctorOnly, "config-restart"}, had.code) { // a new process knows no old problem
		views[readJournal+" | grep -oE '(problem|resolved) "+had.code+":'"] = `^problem \S+ resolved \S+$`
	}
	return m.prints(views, time.Now().Add(showLimit))
}
