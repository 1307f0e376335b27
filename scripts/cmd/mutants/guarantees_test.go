package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// guarantees maps the first words of each guarantee in hb-guarantees(7) to the first words of
// the planted bugs that break it.
var guarantees = map[string][]string{
	"What hb has acknowledged":             {"the log replies before the sync", "a sync of the log", "a voter forgets its vote"},
	"A repair puts":                        {"after: a leader counts"},
	"One broken link":                      {"after: a voter without", "after: a leader without TCP"},
	"A confirmed read":                     {"a read is answered without a quorum"},
	"Slow disks do not":                    {"without applying ahead", "without waiting for slow votes"},
	"The cluster gets over":                {"failover: a stalled stream", "failover: without breaking", "failover: a relay hides", "detector: the dead wait"},
	"Once a leader reaches":                {"detector: a suspect that sends", "detector: the leader waits for gossip", "detector: a mute node"},
	"No input that hb accepts":             {"input: two hooks", "input: elements take", "input: the leader asks"},
	"A scheduled run that no other":        {"schedule: a pinned run is given up"},
	"Each due time of a job":               {"schedule: a restart drops", "schedule: a full disk goes"},
	"An acknowledged task ends":            {"a result with a stale fence", "a task waits for a member"},
	"A task with --once":                   {"a task that must not run twice", "a task moves as unstarted"},
	"A cancellation, a time limit":         {"a process in another cgroup"},
	"A task that was reported as":          {"a cancelled task starts"},
	"A task or schedule keeps":             {"small files miss the voters", "copies: a slow member holds up the submit", "copies: the caller's copy does not count"},
	"Under hb run, a task starts":          {"copies: hb run submits before the sync", "copies: the safety copy does not yield", "copies: a list takes slots while its files are away"},
	"A task's record":                      {"a result expires early", "a result of a small job", "a key is forgotten", "power cut: "},
	"If hb run or hb logs exits 0":         {"output: an attempt is continued", "output: the memory drops"},
	"Results that were handed over":        {"results: an attempt ends", "results: a restart skips", "results: one member keeps", "results: a damaged copy"},
	"A machine that returns":               {"return: the machine's attempts", "return: a late result never", "return: the machine gets its"},
	"A line's results come":                {"a repetition leaves", "a repetition removes"},
	"A fetch loses no file":                {"a fetch overwrites", "a fetch overlooks", "a fetch takes a partial"},
	"Every replica applies":                {"a state machine stores a batch twice"},
	"The next holder of a lock":            {"holder: it releases before", "holder: the watchdog", "holder: the lease counts", "inherit: ", "after: a verdict"},
	"Two runs of hb exec":                  {"rollout: a second one does not wait"},
	"Except under hb exec, an --exclusive": {"an attempt with a lease has no watchdog"},
	"A shared address":                     {"holder: it takes an address", "holder: it keeps the lock without"},
	"A lock with --ready":                  {"holder: a standby that is not ready"},
	"In a rolling run":                     {"a holder has its turn without its standby"},
	"As long as at least one voter":        {"no relay is tried", "timeouts ignore the round trip"},
	"A leader with a wrong clock":          {"a leader goes by", "a new leader does not wait", "an only voter deletes", "a schedule in the future", "a second rewind"},
	"A --once task that may have run":      {"a restore starts --once", "a disk that was put back"},
	"No lock is granted":                   {"a restore does not wait for leases", "a restore takes no fences"},
	"Only its holder":                      {"a user releases another's lock"},
	"By default, a user cannot":            {"a user's command runs as the shared user", "a variable lets a task read", "an administrator's alert misses"},
	"A worker gets nothing":                {"link: a worker", "link: a renewal makes", "link: a restore makes", "worker: it joins again as a member"},
}

// otherPromises has the same for the promises that other pages of the manual state, by page.
var otherPromises = map[string]map[string][]string{
	"hb-api.7": {
		"A late copy":            {"after: a late copy"},
		"A node that was frozen": {"after: an abandoned change"},
	},
	"hb-alerts.7": {
		"When a schedule has not": {"an overdue schedule"},
	},
	"hb-batch.7": {
		"A task with --need mem":      {"memory: unused"},
		"A task does not start on a":  {"placement: a task takes the fullest", "placement: the wait for"},
		"Small tasks do not starve":   {"placement: later tasks", "placement: a large task waits"},
		"On a node that runs as root": {"tasks share a keyring"},
	},
	"hb-design.7": {
		"One silence gets":                {"after: each outage", "after: each leader"},
		"A node never acknowledges":       {"a sync overlooks a deleted log"},
		"A majority of the voters elects": {"without endorsements"},
		"A crashed member is called":      {"detector: no checkup", "detector: a suspect that sends"},
		"A node calls a member alive":     {"detector: alive needs no", "detector: dead members are dropped"},
		"A new leader takes no task":      {"failover: inherited grants", "failover: late workers"},
		"hb events prints":                {"a lost event leaves no gap"},
		"A node can read every":           {"input: a dense snapshot", "pool: a snapshot"},
		"A node that cannot apply":        {"input: a node goes on"},
		"Transfers keep the queue":        {"window: it never"},
		"A transfer ends only":            {"transfer: a paused reader counts as a stall"},
		"The copies of a result return":   {"copies: a departure", "copies: a failed round", "copies: a silent member", "copies: a stopped worker", "copies: accepted"},
		"No result that was handed over":  {"copies: no audit", "copies: a drain"},
		"If a member's log contradicts":   {"a voter overlooks", "a member overlooks"},
		"hb get --watch":                  {"a watcher takes older values", "a node shows values"},
	},
	"hb-fetch.1": {
		"However many fetches": {"worker: its files land", "worker: its link leads out", "worker: its link leads on"},
	},
	"hb-library.7": {
		"Read sees every command":      {"a node that lags resets a replica"},
		"Read settles":                 {"Read leaves an outcome open"},
		"No replica applies a command": {"an old program's checkpoint"},
		"hb discards a stored command": {"an older checkpoint replaces a newer"},
		"The context of a Go function": {"a function outlives its lease"},
	},
	"hb-limits.7": {
		"a command of hb exec starts": {"exec: it starts", "exec: an outage", "exec: a stop"},
		"An attempt that the cluster": {"return: an attempt under a key", "return: an eviction", "return: a late result overrules", "return: an attempt comes back after"},
	},
	"hb-probe.1": {
		"A broken link between two voters": {"a broken link is kept secret"},
		"hb probe reports":                 {"a probe puts loss"},
	},
	"hb-run.1": {
		"No task waits for a machine": {"input: a task succeeds on no", "input: an element waits", "input: a task with --on"},
		"The output of a task":        {"output: the client ignores"},
		"With --all, one machine":     {"all: a busy machine", "all: a full disk"},
	},
	"hb-security.7": {
		"A worker can upload only":    {"results: a worker uploads", "results: one pool takes"},
		"When hb uses root's rights":  {"a user's hard link"},
		"An upload tells":             {"a delta copies from another user"},
		"A free slot goes":            {"a user's list goes before", "a user's wide task", "a user with more slots"},
		"If several machines":         {"link: a clone", "link: the next leader forgets", "link: a restart is taken"},
		"A pool cannot take":          {"link: one pool keeps", "link: all pools share", "link: a flood of frames", "link: a join waits", "link: a delayed read"},
		"A member that was forgotten": {"link: a forgotten leader", "link: one forgotten voter"},
		"A pool of workers cannot":    {"pool: it takes the whole queue", "pool: its events count", "pool: it takes the places", "pool: its rolling run", "pool: it holds the only"},
		"A worker can add only":       {"pool: it exceeds its budget", "pool: one record grows", "pool: a forgotten worker keeps"},
		"One user cannot use up":      {"a user takes the reserves"},
	},
}

// readPage returns the Markdown of a page of the manual.
func readPage(t *testing.T, name string) string {
	t.Helper()
	page, err := os.ReadFile("../../../man/" + name + ".md")
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// checkPlanted fails the test unless a promise has bugs, and each of them is planted.
func checkPlanted(t *testing.T, promise string, bugs []string) {
	t.Helper()
	if len(bugs) == 0 {
		t.Errorf("%q has no bugs, want at least one", promise)
	}
	for _, name := range bugs {
		if !slices.ContainsFunc(planted(), func(b bug) bool { return strings.HasPrefix(b.name, name) }) {
			t.Errorf("%q: no planted bug begins with %q", promise, name)
		}
	}
}

func TestEachGuaranteeHasAPlantedBug(t *testing.T) {
	page := readPage(t, "hb-guarantees.7")
	// A guarantee is a paragraph that begins in bold.
	var stated []string
	for _, m := range regexp.MustCompile(`\n\n\*\*([^*]+)`).FindAllStringSubmatch(page, -1) {
		stated = append(stated, m[1])
	}
	for words, bugs := range guarantees {
		before := len(stated)
		stated = slices.DeleteFunc(stated, func(s string) bool { return strings.HasPrefix(s, words) })
		if n := before - len(stated); n != 1 {
			t.Errorf("%q begins %d guarantees, want 1", words, n)
		}
		checkPlanted(t, words, bugs)
	}
	for _, s := range stated {
		t.Errorf("no planted bug for %q", s)
	}
}

func TestOtherPromisesAreStatedAndHavePlantedBugs(t *testing.T) {
	for name, promises := range otherPromises {
		text := strings.Join(strings.Fields(readPage(t, name)), " ")
		for words, bugs := range promises {
			if !strings.Contains(text, words) {
				t.Errorf("%s lacks the promise %q", name, words)
			}
			checkPlanted(t, words, bugs)
		}
	}
}
